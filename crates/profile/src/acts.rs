//! The five acts, what each needs, and who may view without asking.

use strongroom_types::Role;
use strongroom_types::named;

use crate::{Source, chain::Chain, code::CodeWithWords};

named! {
    /// The five acts (G8): none implies another.
    pub enum RequestAct {
        /// 查阅.
        0 View = "view",
        /// 复制调取.
        1 Copy = "copy",
        /// 移送.
        2 Transfer = "transfer",
        /// 对外提供.
        3 Provide = "provide",
        /// 公开.
        4 Publish = "publish",
    }
}

/// The requirements of one act, for one purpose.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct ActRule {
    #[n(0)]
    pub requesters: Vec<Role>,
    /// The approvals that it needs, each from another person.
    #[n(1)]
    pub approvers: Chain,
    #[n(2)]
    pub executors: Vec<Role>,
    /// Fields that the form must hold.
    #[n(3)]
    pub fields: Vec<String>,
    /// How long a grant is good for, in days.
    #[n(4)]
    pub valid_days: u32,
    /// Sessions that a grant allows.
    #[n(5)]
    pub uses: u32,
    #[n(6)]
    pub source: Source,
    /// For which purpose; none where the text tells no purposes apart.
    #[n(7)]
    pub purpose: Option<CodeWithWords>,
    /// Register that is filled in before the first byte, by its name in `forms`.
    #[n(8)]
    pub register: Option<String>,
    /// Fields of that register.
    #[n(9)]
    pub registered: Vec<String>,
    /// To whom it may go; none named means anybody whom the approvers accept.
    #[n(10)]
    pub recipients: Vec<RecipientKind>,
    /// Footage that was handed out is put under a hold 复制留存.
    #[n(11)]
    pub keep_copy: bool,
    /// An approver may have delegated the right 经授权的负责人.
    #[n(12)]
    pub delegation: bool,
    /// A deputy who is appointed to preside 主持工作的副职 counts as the approver. This is so wherever a text names an
    /// office and no person.
    #[n(13)]
    pub appointment: bool,
    /// A signed form, attested by a second person, is an approval.
    #[n(14)]
    pub paper: bool,
    /// An approval may be given orally in urgent cases.
    #[n(15)]
    pub urgent_oral: bool,
    /// The executor belongs to the unit that owns the footage 使用部门.
    #[n(16)]
    pub owning_unit: bool,
    /// Papers that go with what is handed out 文字说明材料, by their names in `forms`. Their fields are among `registered`.
    #[n(17)]
    #[cbor(default, skip_if = "strongroom_types::is_default")]
    pub papers: Vec<String>,
}

named! {
    /// To whom footage may go.
    pub enum RecipientKind {
        /// 公安机关.
        0 Police = "police",
        /// 人民检察院.
        1 Procuratorate = "procuratorate",
        /// 人民法院.
        2 Court = "court",
        /// Another department of the agency 局各部门.
        3 Department = "department",
        /// 上级机关.
        4 Superior = "superior",
        /// 行政复议机关.
        5 Reconsideration = "reconsideration",
        /// 监察委员会.
        6 Supervision = "supervision",
        /// 当事人.
        7 Party = "party",
        /// 代理人.
        8 Lawyer = "lawyer",
        /// 社会公众.
        9 Society = "society",
        /// Another authority that handles a case 其他办案机关: the texts end their lists with 等部门.
        10 Authority = "authority",
    }
}

/// A standing view: roles that may view without a request, and what they may view (rule C5).
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct StandingView {
    #[n(0)]
    pub roles: Vec<Role>,
    /// The recordings that they may view.
    #[n(1)]
    pub over: Over,
    #[n(2)]
    pub source: Source,
}

named! {
    /// The scope of a standing view.
    pub enum Over {
        /// Recordings of one's own activity.
        0 OwnActivity = "own-activity",
        /// Recordings of one's own case.
        1 OwnCase = "own-case",
        /// Recordings of one's unit.
        2 Unit = "unit",
        /// Items of a recorded draw or a named complaint.
        3 Draw = "draw",
        /// Items of a list that was handed over for review.
        4 HandedOver = "handed-over",
        /// All recordings of the agency.
        5 Agency = "agency",
    }
}

named! {
    /// A task for which people may view what it is about, unless the profile forbids that.
    pub enum Duty {
        /// One's own recording or upload, while it lacks a label.
        0 Labelling = "labelling",
        /// The items of a request that waits for this person's approval.
        1 Approving = "approving",
        /// The scan of a signed paper, while it waits to be attested.
        2 Attesting = "attesting",
    }
}

/// Duties for which nobody views without a request.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct DutyViews {
    #[n(0)]
    pub forbidden: Vec<Duty>,
    #[n(1)]
    pub source: Source,
}

/// Why there is no rule for an act.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MissingActRule {
    /// The text, which says this, leaves it open.
    Open(Source),
    /// The text tells these purposes apart, and none of them was named.
    Purpose(Vec<String>),
}
