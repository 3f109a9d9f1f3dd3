//! How many devices a text asks for 配备比例. It is told beside what the registers hold, and nothing follows from it.

use strongroom_types::{msg, named};

use crate::{Source, reader::Section};

named! {
    /// Kinds of device that the texts name (R-000-2, R-001-2).
    pub enum DeviceType {
        /// 照相机.
        0 Camera = "camera",
        /// 摄像机.
        1 Camcorder = "camcorder",
        /// 录音笔.
        2 VoiceRecorder = "voice_recorder",
        /// 执法记录仪.
        3 Bwc = "bwc",
        /// 手持执法终端.
        4 HandheldTerminal = "handheld_terminal",
        /// 视频监控.
        5 Surveillance = "surveillance",
        /// 录音机.
        6 AudioRecorder = "audio_recorder",
        /// 数据采集工作站: collects what others recorded (R-001-2).
        7 CollectionStation = "collection_station",
        /// 存储节点: keeps what others recorded (R-001-2).
        8 StorageNode = "storage_node",
        /// 车载视频设备.
        9 VehicleCamera = "vehicle_camera",
        /// 无人机.
        10 Drone = "drone",
    }
}

impl DeviceType {
    /// Every node reads a profile, so it names only the kinds that the first release knew.
    const IN_PROFILES: [Self; 9] = *Self::ALL.first_chunk().expect("there are more");

    /// Whether it records. A device that only collects or stores is equipment too, but makes no original.
    #[must_use]
    pub const fn is_recording_device(self) -> bool {
        !matches!(self, Self::CollectionStation | Self::StorageNode)
    }
}

/// So many devices for so many officers, or for each unit.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Ratio {
    /// Kinds of device that count together.
    #[n(0)]
    pub kinds: Vec<DeviceType>,
    /// One device is for so many officers.
    #[n(1)]
    pub officers: Option<u32>,
    /// Each unit has at least so many.
    #[n(2)]
    pub each_unit: Option<u32>,
    #[n(3)]
    pub source: Source,
}

pub(super) fn read_equipment_ratios(root: &Section<'_>) -> Vec<Ratio> {
    let ratio = |section: Section<'_>| {
        let ratio = Ratio {
            kinds: section.read_choices("kinds", &DeviceType::IN_PROFILES, DeviceType::name),
            officers: section.read_optional_number("officers", &(1..=1000), "officers"),
            each_unit: section.read_optional_number("each-unit", &(1..=1000), "devices"),
            source: section.read_source_citation(),
        };
        if ratio.kinds.is_empty() {
            section.note_mistake("kinds", msg!("profile-device-kinds-empty"));
        }
        if section.has_key("officers") == section.has_key("each-unit") {
            section.note_section_mistake(msg!("profile-equipment-ratio-basis"));
        }
        section.note_unread_keys();
        ratio
    };
    root.read_subsection_list("equipment").into_iter().map(ratio).collect()
}
