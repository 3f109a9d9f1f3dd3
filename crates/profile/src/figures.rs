//! The figures of a monthly report.

use strongroom_types::named;

named! {
    /// The things that are counted. The first ones are of activities that began in the period, the others of records
    /// that were written in it.
    pub enum Figure {
        /// 应当记录的执法活动.
        0 Activities = "activities",
        /// 已记录.
        1 Recorded = "recorded",
        /// 免录.
        2 Exempt = "exempt",
        /// 设备涉密封存，未上传.
        3 DeviceSealed = "device-sealed",
        /// 应录未录，没有说明.
        4 NotRecorded = "not-recorded",
        /// 尚无录像，活动没有登记结束.
        5 NotEnded = "not-ended",
        /// 按时入库.
        6 OnTime = "on-time",
        /// 逾期入库.
        7 Late = "late",
        /// 逾期未入库.
        8 NotBroughtIn = "not-brought-in",
        /// 逾期标注.
        9 LabelledLate = "labelled-late",
        /// 逾期未标注.
        10 Unlabelled = "unlabelled",
        /// 间断没有说明.
        11 Gaps = "gaps",
        /// 申请.
        12 Requests = "requests",
        /// 驳回的申请.
        13 Rejected = "rejected",
        /// 查阅.
        14 Views = "views",
        /// 复制、移送、提供.
        15 HandedOut = "handed-out",
        /// 系统拒绝的操作.
        16 Refusals = "refusals",
        /// 设备故障.
        17 Faults = "faults",
        /// 设备遗失.
        18 Losses = "losses",
        /// 抽查.
        19 Draws = "draws",
        /// 抽查符合.
        20 Met = "met",
        /// 抽查不符合.
        21 NotMet = "not-met",
        /// 未归入执法活动的资料.
        22 Unassigned = "unassigned",
        /// 录制时间不明: of those, the ones whose times are too uncertain to tell lateness.
        23 Undated = "undated",
    }
}

impl Figure {
    /// Whether it says of an activity that something was late or stands open.
    #[must_use]
    pub const fn stands_open(self) -> bool {
        matches!(
            self,
            Self::NotRecorded
                | Self::Late
                | Self::NotBroughtIn
                | Self::LabelledLate
                | Self::Unlabelled
                | Self::Gaps
                | Self::Unassigned
                | Self::Undated
        )
    }
}
