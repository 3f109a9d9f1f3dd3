//! The figures of a monthly report.

use strongroom_types::{Message, Refusal, UnixMillis, msg, named, time::TypedTime};

/// A calendar month in Beijing, by its first instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Month(UnixMillis);

impl Month {
    /// Reads a month such as `2026-12`.
    pub fn parse(text: &str) -> Result<Self, Refusal> {
        match TypedTime::parse(text, None) {
            Ok(TypedTime::Month(start)) => Ok(Self(start)),
            Ok(TypedTime::Day(_) | TypedTime::Instant(_)) | Err(_) => {
                Err(Refusal::invalid(msg!("activity-month-invalid", month = Message::quoted(text))))
            }
        }
    }

    /// The month of an instant. Refuses one that is outside the calendar.
    pub fn containing(at: UnixMillis) -> Result<Self, Refusal> {
        Self::parse(&Self::name_at(at))
    }

    /// The name of an instant's month, such as `2026-12`.
    #[must_use]
    pub fn name_at(at: UnixMillis) -> String {
        at.to_string().chars().take("2026-12".len()).collect()
    }

    pub fn previous(self) -> Result<Self, Refusal> {
        Self::containing(self.0.plus_ms(-1))
    }

    #[must_use]
    pub fn name(self) -> String {
        Self::name_at(self.0)
    }

    #[must_use]
    pub const fn start(self) -> UnixMillis {
        self.0
    }

    /// The first instant after it.
    #[must_use]
    pub fn end(self) -> UnixMillis {
        self.0.plus_months_rounded_up(1)
    }
}

named! {
    /// The things that are counted. The messages `figure-counts-…` define them.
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
        /// 中断已登记.
        24 Interruptions = "interruptions",
        /// 逾期入库，但设备已按时接入采集站.
        25 DockedInTime = "docked-in-time",
        /// 疑似事后补录.
        26 Backfilled = "backfilled",
        /// 未经批准的查阅、复制，已被拒绝.
        27 Unapproved = "unapproved",
        /// 是否有录像不明的时段.
        28 CoverageUnknown = "coverage-unknown",
    }
}

impl Figure {
    /// Whether each one has a period of its own as its detail, which only the list of them tells.
    #[must_use]
    pub const fn has_period_per_entry(self) -> bool {
        matches!(self, Self::Gaps | Self::CoverageUnknown)
    }

    /// Whether it is known without reading each record of the period.
    #[must_use]
    pub const fn is_known_without_ledger_scan(self) -> bool {
        !matches!(
            self,
            Self::Requests
                | Self::Rejected
                | Self::Views
                | Self::HandedOut
                | Self::Refusals
                | Self::Unapproved
                | Self::Draws
                | Self::Met
                | Self::NotMet
        )
    }

    /// Whether it says of an activity that something was late or stands open.
    #[must_use]
    pub const fn is_activity_shortcoming(self) -> bool {
        matches!(
            self,
            Self::NotRecorded
                | Self::Late
                | Self::NotBroughtIn
                | Self::LabelledLate
                | Self::Unlabelled
                | Self::CoverageUnknown
                | Self::Gaps
                | Self::Unassigned
                | Self::Undated
        )
    }
}
