//! The columns of each register by the headings that offices give them, and what their cells mean.

use std::collections::BTreeMap;

use strongroom_client::{Client, ClientError, Failure};
use strongroom_i18n::{chinese, offices};
use strongroom_profile::equipment::DeviceType;
use strongroom_proto::admin::{
    AddDeviceRequest, Device, ListDevicesRequest, ListPrincipalsRequest, ListUnitsRequest, ListedPerson, Principal,
    Unit,
};
use strongroom_proto::case::{Case, OpenCaseRequest, ShowCaseRequest};
use strongroom_types::text::fold_lookalikes;
use strongroom_types::{DeviceId, Joint, Message, PrincipalId, Reason, Role, msg};

use crate::sheet::{Cells, Sheet};
use crate::table::{WordMeanings, numbers};
use crate::{Entry, table};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Register {
    Devices,
    Cases,
    People,
}

pub(crate) const UNIT: &str = "单位|unit|所属单位|所在单位|工作单位|单位名称|部门|所属部门|所在部门|使用部门|使用单位|承办单位|承办部门|办案单位|承办机构|\
    中队|所属中队|所在中队|使用中队|承办中队|办案中队|大队|所属大队|所在大队|科室|所属科室|所在科室";
const CARDS: &str = "执法证号|card|执法证件号|执法证编号";
const COLUMN_COUNT: usize = 8;
/// Synonyms that offices write for a kind of device or a role, beside the glossary's words.
const USUAL_WORDS: [(&str, &str); 11] = [
    ("bwc", "执法仪|记录仪|单警执法记录仪|单警执法视音频记录仪|4G执法记录仪|5G执法记录仪"),
    ("collection_station", "采集站|数据采集站|采集工作站|采集器"),
    ("camera", "数码相机|数码照相机|相机"),
    ("camcorder", "数码摄像机|DV"),
    ("vehicle_camera", "车载视频|车载记录仪|车载摄像头|行车记录仪|车载取证设备"),
    ("drone", "执法无人机|航拍无人机"),
    ("handheld_terminal", "执法终端|移动执法终端|城管通"),
    ("surveillance", "监控|监控摄像头|布控球"),
    ("legal", "法制员|法制人员|法制审核人员"),
    ("archivist", "档案员|档案人员"),
    ("recorder", "城管执法人员|执法人员|行政执法人员|执法队员"),
];
/// The unit of a person whose rights reach the whole agency. An empty cell never means that.
const AGENCY: [&str; 2] = ["全机关", "agency"];

impl Register {
    /// Each column's headings. The first two columns must be there.
    const fn column_headings(self) -> [&'static str; COLUMN_COUNT] {
        match self {
            Self::Devices => [
                "设备编号|device|设备号|记录仪编号|编号",
                "种类|type|类型|设备类型|设备种类|类别|设备名称",
                UNIT,
                "品牌型号|model|型号|规格型号",
                "资产编号|asset|固定资产编号",
                "配件|accessories",
                "品牌|brand",
                "使用人|user",
            ],
            Self::Cases => ["案号|case|案件编号|立案号", "案由|title|案件名称", UNIT, "", "", "", "", ""],
            Self::People => ["姓名|name|人员", "岗位|role|roles|角色|职责", UNIT, CARDS, "", "", "", ""],
        }
    }

    /// The usual headings, for people to read.
    #[must_use]
    pub fn describe_usual_headings(self) -> String {
        let usual = |column: &str| column.split('|').take(2).collect::<Vec<_>>().join("/");
        self.column_headings().into_iter().filter(|column| !column.is_empty()).map(usual).collect::<Vec<_>>().join(", ")
    }
}

/// Where the rows below a row of headings have their columns.
pub(crate) struct Headings {
    register: Register,
    columns: [Option<u32>; COLUMN_COUNT],
    /// Those that mean nothing here.
    pub(crate) unread: Vec<String>,
}

impl Headings {
    /// Those of each row that has one of the needed headings; or which other one it lacks.
    pub(crate) fn find_in_each_row(
        register: Register,
        sheet: &Sheet,
    ) -> Result<BTreeMap<u32, Result<Self, Message>>, Failure> {
        let words = register
            .column_headings()
            .map(|words| words.split_terminator('|').map(fold_lookalikes).collect::<Vec<_>>());
        let mut all = BTreeMap::new();
        for (&row, cells) in sheet.rows.iter().filter(|(_, cells)| cells.len() > 1) {
            let mut found = <[Vec<u32>; COLUMN_COUNT]>::default();
            let mut unread = Vec::new();
            for (column, text) in cells.iter().filter_map(|(column, text)| Some((*column, text.as_text()?))) {
                let bare = table::bare_heading(text);
                match words.iter().position(|words| words.contains(&bare)) {
                    Some(index) => found[index].push(column),
                    None => unread.push(text.clone()),
                }
            }
            if let Some(index) = found[..2].iter().position(Vec::is_empty) {
                let heading = register.column_headings()[index].split('|').take(2).collect::<Vec<_>>().join("/");
                let lacks = msg!("import-heading-missing", row, heading);
                all.extend((!found[1 - index].is_empty()).then_some((row, Err(lacks))));
                continue;
            }
            if let Some(twice) = found.iter().find(|columns| columns.len() > 1) {
                let headings =
                    twice.iter().filter_map(|column| cells[column].as_text().cloned()).collect::<Vec<_>>().join(", ");
                return Err(Failure::failed(msg!("import-headings-ambiguous", headings)));
            }
            all.insert(row, Ok(Self { register, columns: found.map(|columns| columns.first().copied()), unread }));
        }
        Ok(all)
    }

    /// A row's name, and its other cells. `unit` stands for an empty one.
    pub(crate) fn row_name_and_summary(&self, cells: &Cells, unit: &str) -> (String, String) {
        let [name, mut others @ ..] = self.columns.map(|column| cells.get(&column?)?.as_text().cloned());
        others[1] = others[1].take().or_else(|| (!unit.is_empty()).then(|| unit.to_owned()));
        (name.unwrap_or_default(), others.into_iter().flatten().collect::<Vec<_>>().join(" · "))
    }

    pub(crate) fn read_row_values(&self, cells: &Cells) -> Result<[String; COLUMN_COUNT], Message> {
        let mut values = <[String; COLUMN_COUNT]>::default();
        for (index, words) in self.register.column_headings().into_iter().enumerate() {
            let heading = words.split('|').next().unwrap_or(words);
            match self.columns[index].and_then(|column| cells.get(&column)) {
                Some(cell) => values[index] = cell.typed_text(heading)?.replace(['\n', '\t'], " "),
                None if index < 2 => return Err(msg!("import-cell-empty", heading)),
                None => {}
            }
        }
        Ok(values)
    }
}

/// The cluster's current entries, by folded names. Cases are too many, and are looked up one by one.
pub(crate) struct Existing {
    pub(crate) register: Register,
    pub(crate) usual_unit: String,
    meanings: WordMeanings,
    units: Vec<Unit>,
    devices: BTreeMap<String, Device>,
    people: BTreeMap<String, Principal>,
}

/// Words that mean nothing yet, each with the codes that it could mean and their names.
pub type UnknownWords = BTreeMap<String, Vec<(String, String)>>;

impl Existing {
    pub(crate) async fn fetch(
        client: &Client,
        register: Register,
        unit: &str,
        meanings: &WordMeanings,
    ) -> Result<Self, ClientError> {
        let mut units = Box::pin(client.ask(ListUnitsRequest {})).await?.units;
        let mut devices = Vec::new();
        let mut people = Vec::new();
        units.retain(|unit| unit.ended_unix_ms.is_none());
        match register {
            Register::Devices => devices = Box::pin(client.ask(ListDevicesRequest {})).await?.devices,
            Register::People => people = Box::pin(client.ask(ListPrincipalsRequest {})).await?.principals,
            Register::Cases => {}
        }
        let devices = devices.into_iter().map(|one| (fold_lookalikes(&one.device_id), one)).collect();
        let people = people.into_iter().map(|one| (fold_lookalikes(&one.principal_id), one)).collect();
        Ok(Self { register, usual_unit: unit.to_owned(), meanings: meanings.clone(), units, devices, people })
    }

    pub(crate) fn parse_entry(
        &self,
        values: &[String; COLUMN_COUNT],
        unknown: &mut UnknownWords,
    ) -> Result<Entry, Message> {
        let [name, what, unit, model, asset_no, accessories, brand, user] = values.clone();
        // A row may have an unknown unit and an unknown kind, and people are asked for both at once.
        let unit_id = self.resolve_unit(if unit.is_empty() { &self.usual_unit } else { &unit }, unknown);
        Ok(match self.register {
            Register::Devices => {
                let device = Device {
                    device_type: self.resolve_code(&DeviceType::ALL.map(DeviceType::name), &what, unknown)?,
                    device_id: numbers::validate_id::<DeviceId>(name)?,
                    unit_id: unit_id?,
                    brand_model: if model.contains(&brand) {
                        model
                    } else {
                        format!("{brand} {model}").trim().to_owned()
                    },
                    asset_no,
                    accessories,
                    custodian: String::new(),
                };
                let user = Some(user).filter(|user| !table::means_nothing(user)).unwrap_or_default();
                Entry::Device(AddDeviceRequest { device: Some(device), ..Default::default() }, user)
            }
            Register::Cases if table::means_no_case(&name) => {
                let cause = msg!("matter-case-no-number", case = Message::quoted(&name));
                return Err(Joint::Semicolon.join([cause, msg!("hint-import-case-needed")]));
            }
            Register::Cases => Entry::Case(OpenCaseRequest {
                case_id: numbers::validate_case_id(numbers::strip_export_guard(&name))?,
                unit_id: unit_id?,
                title: what,
                ..Default::default()
            }),
            Register::People => {
                let of_people: Vec<_> = Role::ALL.into_iter().filter(|role| role.is_person()).map(Role::name).collect();
                let said = what.split(['、', '，', ',', '；', ';', '/', ' ']).filter(|said| !said.is_empty());
                let roles: Vec<_> = said.map(|said| self.resolve_code(&of_people, said, unknown)).collect();
                let mut roles = roles.into_iter().collect::<Result<Vec<_>, _>>()?;
                roles.sort();
                roles.dedup();
                let principal_id = numbers::validate_id::<PrincipalId>(name)?;
                Entry::Person(ListedPerson {
                    principal_id,
                    roles,
                    unit_id: unit_id?,
                    officer_number: numbers::parse_card(&model)?,
                })
            }
        })
    }

    /// None if the register lacks its name; else whether it says the same.
    pub(crate) async fn matches_existing_entry(
        &self,
        client: &Client,
        entry: &Entry,
    ) -> Result<Option<bool>, ClientError> {
        Ok(match entry {
            Entry::Device(AddDeviceRequest { device, .. }, _) => {
                let new = device.clone().unwrap_or_default();
                let old = self.devices.get(&fold_lookalikes(&new.device_id));
                old.map(|old| {
                    *old == Device { device_id: old.device_id.clone(), custodian: old.custodian.clone(), ..new }
                })
            }
            Entry::Case(new) => find_case(client, &new.case_id)
                .await?
                .map(|old| (&old.title, &old.unit_id) == (&new.title, &new.unit_id)),
            Entry::Person(new) => self.people.get(&fold_lookalikes(&new.principal_id)).map(|old| {
                let has_roles =
                    old.roles.len() == new.roles.len() && old.roles.iter().all(|role| new.roles.contains(role));
                let cards = [old.officer_number(), &new.officer_number].map(fold_lookalikes);
                let may_have_card = cards[0] == cards[1] || cards.iter().any(String::is_empty);
                has_roles && may_have_card && !old.revoked && old.unit_id == new.unit_id
            }),
        })
    }

    /// Whether the entry has a card for somebody who is registered without one.
    pub(crate) fn adds_card_to_cardless_person(&self, entry: &Entry) -> bool {
        let Entry::Person(new) = entry else { return false };
        let old = self.people.get(&fold_lookalikes(&new.principal_id)).and_then(|old| old.officer_number.as_deref());
        old == Some("") && !new.officer_number.is_empty()
    }

    /// The code that has just this word. A part of one is not enough: it would grant an office by a guess.
    fn resolve_code(&self, known: &[&str], said: &str, unknown: &mut UnknownWords) -> Result<String, Message> {
        let meant = &*self.meanings.get(said).map_or(said, String::as_str).replace(char::is_whitespace, "");
        let is_usual = |code: &str| {
            USUAL_WORDS.iter().any(|(of, words)| *of == code && words.split('|').any(|word| word == meant))
        };
        let is_it = |code: &&&str| {
            **code == meant
                || chinese::word_for_option_value(code) == meant
                || offices::OFFICES.contains(&(meant, **code))
                || is_usual(code)
        };
        known.iter().find(is_it).map(|code| (*code).to_owned()).ok_or_else(|| {
            let choices: Vec<_> = known
                .iter()
                .map(|code| ((*code).to_owned(), chinese::word_for_option_value(code).to_owned()))
                .collect();
            let known = choices.iter().map(|(_, word)| word.as_str()).collect::<Vec<_>>().join("、");
            unknown.insert(said.to_owned(), choices);
            msg!("import-word-unknown", word = said, known)
        })
    }

    pub(crate) fn resolve_unit(&self, word: &str, unknown: &mut UnknownWords) -> Result<String, Message> {
        let said = self.meanings.get(word).map_or(word, String::as_str);
        if self.register == Register::People && AGENCY.contains(&said) {
            return Ok(String::new());
        }
        let mut named = self.units.iter().filter(|unit| {
            [&unit.unit_id, &unit.full_name].iter().any(|name| fold_lookalikes(name) == fold_lookalikes(said))
        });
        match named.next() {
            _ if said.is_empty() => Err(msg!("import-cell-empty", heading = "单位")),
            Some(unit) if named.next().is_none() => Ok(unit.unit_id.clone()),
            _ => {
                let choices = self.units.iter().map(|unit| (unit.unit_id.clone(), unit.full_name.clone()));
                unknown.entry(word.to_owned()).or_insert_with(|| choices.collect());
                Err(msg!("import-unit-unknown", unit = said))
            }
        }
    }
}

/// The case with this number in any spelling. The cluster's refusal names the one that it has.
pub(crate) async fn find_case(client: &Client, number: &str) -> Result<Option<Case>, ClientError> {
    let show = |number: &str| Box::pin(client.ask(ShowCaseRequest { case_id: number.to_owned() }));
    match show(number).await {
        Err(error) if error.is_refused_for(Reason::NotFound) => {
            match Failure::from(error).given_and_registered_spelling() {
                Some((_, registered)) => Ok(show(registered).await?.case),
                None => Ok(None),
            }
        }
        shown => Ok(shown?.case),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan_from_text(register: Register, file: &str) -> Result<crate::Plan, Failure> {
        let units = ["U1", "U2"].map(|id| Unit { unit_id: id.to_owned(), ..Unit::default() }).into();
        let (devices, people) = Default::default();
        let meanings =
            [("二中队", "U2"), ("协管", "recorder")].map(|(word, code)| (word.to_owned(), code.to_owned())).into();
        crate::parse_file_to_plan(
            &Existing { register, usual_unit: "U1".to_owned(), meanings, units, devices, people },
            file.as_bytes(),
        )
    }

    #[test]
    fn a_brand_joins_its_model_and_a_missing_heading_is_named() {
        let plan = plan_from_text(Register::Devices, "编号,种类,品牌,型号,所在中队\nD1,bwc,警翼,G7,U2").expect("reads");
        let crate::State::New(Entry::Device(added, _)) = &plan.rows[0].state else { panic!("it is new") };
        assert!(added.device.as_ref().is_some_and(|one| one.brand_model == "警翼 G7" && one.unit_id == "U2"));
        let refused = plan_from_text(Register::People, "姓名,职务,所属部门\n刘洋,队长,U1").err().expect("is refused");
        assert!(refused.render(strongroom_i18n::Lang::Zh).contains("缺少“岗位/role”"));
    }

    #[test]
    fn usual_words_are_known_and_others_are_asked_for_once() {
        let kinds = "执法仪 采集站 数码相机 车载视频 无人机".split(' ').enumerate();
        let file: String = kinds.map(|(index, kind)| format!("\nD{index},{kind}")).collect();
        let plan = plan_from_text(Register::Devices, &format!("编号,种类{file}")).expect("reads");
        assert!(plan.rows.iter().all(|row| row.state.name() == "new") && plan.rows.len() == 5);
        let cards = plan_from_text(
            Register::People,
            "姓名,岗位,执法证号\n甲,法制员,7\n乙,档案员,7\n丙,法制员,无\n丁,法制员,无",
        )
        .expect("reads");
        assert_eq!(cards.rows.iter().map(|row| row.state.name()).collect::<Vec<_>>(), ["new", "bad", "new", "new"]);
        let file = "姓名,岗位,单位\n甲,城管执法人员,二中队\n乙,协管,\n丙,内勤,三中队\n丁,内勤、司机,";
        let plan = plan_from_text(Register::People, file).expect("reads");
        assert_eq!(plan.rows.iter().map(|row| row.state.name()).collect::<Vec<_>>(), ["new", "new", "bad", "bad"]);
        assert_eq!(plan.unknown.keys().collect::<Vec<_>>(), ["三中队", "内勤", "司机"]);
    }

    #[test]
    fn a_title_that_a_comma_has_split_is_not_cut() {
        let rows = plan_from_text(Register::Cases, "案号,案由\nC1,占道,经营\nC2,占道").expect("reads").rows;
        assert_eq!(rows.iter().map(|row| row.state.name()).collect::<Vec<_>>(), ["bad", "new"]);
    }

    #[test]
    fn a_second_person_of_one_name_is_not_taken_for_the_first() {
        let file = "姓名,岗位,执法证号\n刘洋,recorder,1\n刘洋,recorder,2\n刘洋2,recorder,2";
        let rows = plan_from_text(Register::People, file).expect("reads").rows;
        assert_eq!(rows.iter().map(|row| row.state.name()).collect::<Vec<_>>(), ["new", "bad", "new"]);
    }

    #[test]
    fn each_row_is_read_by_the_headings_above_it_and_shows_its_unit() {
        let file = "案号,案由,归口\nC1,甲,U2\n所在单位,案由,案号\nU2,乙,C2\n案件号,案由\nC3,丙\n";
        let plan = plan_from_text(Register::Cases, file).expect("reads");
        let rows =
            plan.rows.iter().map(|row| format!("{} {} {} {}", row.place, row.name, row.details, row.state.name()));
        assert_eq!(rows.collect::<Vec<_>>(), ["2 C1 甲 · U1 new", "4 C2 乙 · U2 new", "5   bad", "6   bad"]);
        assert!(strongroom_i18n::Lang::En.render(&plan.note.expect("a note")).ends_with("归口"));
    }
}
