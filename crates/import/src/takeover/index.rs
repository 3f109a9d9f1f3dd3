//! The index of an old store: what that system claims of each file.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use serde::{Deserialize, Serialize};
use strongroom_client::Failure;
use strongroom_profile::words::check_label_name;
use strongroom_types::{DeviceId, Message, msg, takeover};

use super::digest;
use crate::register::{self, Existing, UnknownWords};
use crate::sheet::Limits;
use crate::table::{self, Column, ColumnChoices, Layout, Values, numbers};

const FILE_BYTES_MAX: u64 = 512 << 20;
/// The device of a row that names none.
const NO_DEVICE: &str = "unknown";

/// The headings of the digest that counts where an index has several.
const PREFERRED_DIGESTS: &str = "校验值|校验码|哈希值|摘要值|MD5|MD5值|md5|SHA256|SHA-256|sha256|SM3|sm3|hash|checksum";

const COLUMNS: [Column; 14] = [
    Column { field: "folder", headings: "文件夹|目录|所在目录|存储目录", is_needed: false },
    Column {
        field: "path",
        headings: "文件路径|路径|存储路径|文件地址|文件名|文件名称|文件|file|file name|file path",
        is_needed: true,
    },
    Column {
        field: "number", headings: "资料编号|文件编号|记录编号|媒体编号|编号|ID|id", is_needed: false
    },
    Column {
        field: "officer", headings: "执法人员|摄录人|拍摄人|使用人|警员|民警|警员姓名|姓名", is_needed: false
    },
    Column {
        field: "device",
        headings: "设备编号|设备号|记录仪编号|执法仪编号|产品序号|camera|device id",
        is_needed: false,
    },
    Column {
        field: "start",
        headings: "开始时间|摄录时间|拍摄时间|录制时间|摄录开始时间|start time",
        is_needed: false,
    },
    Column { field: "end", headings: "结束时间|摄录结束时间|end time", is_needed: false },
    table::DAY,
    table::END_DAY,
    table::LENGTH,
    Column { field: "case", headings: "案号|案件编号|立案号|case number", is_needed: false },
    Column { field: "case-title", headings: "案由|案件名称", is_needed: false },
    Column {
        field: "digest",
        headings: "校验值|校验码|哈希值|摘要值|MD5|MD5值|md5|文件MD5|SHA1|SHA-1|SHA512|SHA-512|SHA256|SHA-256|sha256|SM3|sm3|hash|checksum",
        is_needed: false,
    },
    Column { field: "unit", headings: register::UNIT, is_needed: false },
];

/// One row.
#[derive(Default, Serialize, Deserialize)]
pub(super) struct Claims {
    #[serde(rename = "p")]
    pub(super) path: String,
    /// The file's name, where the disk shows that garbled.
    #[serde(rename = "n", skip_serializing_if = "Option::is_none")]
    pub(super) name: Option<String>,
    #[serde(rename = "u")]
    pub(super) unit: String,
    #[serde(rename = "d")]
    pub(super) device: String,
    /// Start and end, in milliseconds since 1970.
    #[serde(rename = "t")]
    pub(super) times: [Option<i64>; 2],
    /// In small hex digits.
    #[serde(rename = "h")]
    pub(super) digest: String,
    #[serde(rename = "l")]
    pub(super) labels: BTreeMap<String, String>,
}

pub(super) fn read_file_bytes(path: &Path) -> Result<Vec<u8>, Failure> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes));
    if read.map_err(Failure::file_error_mapper("read", path))? as u64 > FILE_BYTES_MAX {
        return Err(Failure::failed(msg!("takeover-index-too-large", mib = FILE_BYTES_MAX >> 20)));
    }
    Ok(bytes)
}

pub(super) fn for_each_row(
    file: &[u8],
    mapping: &ColumnChoices,
    each: &mut dyn FnMut(String, Result<Values<'_>, Message>),
) -> Result<Layout, Failure> {
    for name in mapping.labels.keys() {
        let is_ours = name == takeover::NAME || name.starts_with("old_");
        if is_ours || check_label_name(name).is_err() {
            return Err(Failure::usage(msg!("matter-label-refused", label = Message::quoted(name))));
        }
    }
    // A film knows its own length, while a spreadsheet makes hours of 5:30. So that column is read only if people map it.
    let mut mapping = mapping.clone();
    let mut has_rows = false;
    mapping.columns.entry(table::LENGTH.field.to_owned()).or_default();
    let read = table::for_each_row((file, Limits::INDEX), (&COLUMNS, &mapping), &mut |place, values| {
        has_rows = true;
        each(place, values);
    });
    if read.is_ok() || has_rows {
        return read;
    }
    let columns =
        COLUMNS.map(|it| if it.field == "digest" { Column { headings: PREFERRED_DIGESTS, ..it } } else { it });
    table::for_each_row((file, Limits::INDEX), (&columns, &mapping), each)
}

/// Some systems have the folder and the name in two columns.
pub(super) fn file_path_of_row(values: &Values<'_>) -> Result<String, Message> {
    Ok(match (values.text_or_empty("folder")?, values.required_text("path")?) {
        ("", path) => path.to_owned(),
        (folder, name) => format!("{folder}/{name}"),
    })
}

impl Claims {
    pub(super) fn from_values(
        values: &Values<'_>,
        units: &Existing,
        unknown: &mut UnknownWords,
    ) -> Result<Self, Message> {
        let path = file_path_of_row(values)?;
        let given = |field| values.text_or_empty(field).map(|text| Some(text).filter(|text| !text.is_empty()));
        let unit = units.resolve_unit(given("unit")?.unwrap_or(&units.usual_unit), unknown)?;
        let device = numbers::validate_id::<DeviceId>(given("device")?.unwrap_or(NO_DEVICE).to_owned());
        let case = values.parse_case_number("case")?;
        let times = values.parse_period()?;
        let digest = digest::parse_claimed(values.text_or_empty("digest")?)
            .map_err(|problem| values.problem_in_column("digest", problem))?;
        let mut labels = values.labels()?;
        labels.extend(case.map(|case| (takeover::CASE.to_owned(), case)));
        let claims =
            [("number", takeover::NUMBER), ("officer", takeover::OFFICER), ("case-title", takeover::CASE_TITLE)];
        for (field, label) in claims {
            labels.extend(given(field)?.map(|text| (label.to_owned(), text.to_owned())));
        }
        Ok(Self {
            path,
            device: device.map_err(|problem| values.problem_in_column("device", problem))?,
            name: None,
            times: times.map(|time| time.map(|at| at.0)),
            unit,
            digest,
            labels,
        })
    }

    /// As JSON, which takes a third of the memory.
    pub(super) fn to_packed_json(&self) -> Box<str> {
        serde_json::to_string(self).expect("texts and numbers are JSON").as_str().into()
    }

    pub(super) fn label_value(&self, name: &str) -> &str {
        self.labels.get(name).map_or("", String::as_str)
    }
}
