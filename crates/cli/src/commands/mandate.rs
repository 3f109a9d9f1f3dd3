//! `strongroom mandate`: deputies who are appointed to preside, and rights that were lent.

use clap::{Args, Subcommand};
use strongroom_client::Failure;
use strongroom_proto::mandate::{
    AppointDeputyRequest, ConfirmAppointmentRequest, DelegateRightRequest, ListMandatesRequest, RevokeMandateRequest,
    Scope,
};
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, Usual};
use strongroom_terminal::shown::{self, done, or_empty};
use strongroom_types::{PrincipalId, ProfileName, Role, UnitId, UnixMillis};

use crate::act::Act;

/// What can be done with mandates.
#[derive(Debug, Subcommand)]
pub(crate) enum Mandate {
    /// Appoints a deputy as acting head 主持工作的副职 on the basis of a document (role: security); takes effect once
    /// legal or the head confirms it
    ///
    /// Example: strongroom mandate appoint li --until 2026-12-31T00:00:00 --document 任字〔2026〕7号
    Appoint {
        /// Person who receives the mandate
        holder: PrincipalId,
        /// Number of the document 文号
        #[arg(long, value_name = "TEXT")]
        document: String,
        #[command(flatten)]
        term: Term,
    },
    /// Confirms, as a second person, that an appointment matches its document
    ///
    /// Example: strongroom --as legal mandate confirm li --record 57
    Confirm {
        /// Holder of the mandate
        holder: PrincipalId,
        /// Its number
        #[arg(long, value_name = "RECORD")]
        record: u64,
    },
    /// Delegates your right to decide 授权 for the given acts
    ///
    /// It applies only where the article says 或经授权的负责人, and cannot be delegated further.
    /// Example: strongroom --as head mandate delegate zhang --act view --unit U1 --until 2026-04-01T00:00:00
    Delegate {
        /// Person who receives the mandate
        holder: PrincipalId,
        /// Act to delegate (repeatable)
        #[arg(long = "act", value_enum, required = true)]
        acts: Vec<Act>,
        /// Role whose right is delegated
        #[arg(long, default_value = "head")]
        role: Role,
        /// Document number, if there is one
        #[arg(long, default_value = "", value_name = "TEXT")]
        document: String,
        #[command(flatten)]
        term: Term,
    },
    /// Ends a mandate early; allowed for its grantor, legal, the head and security
    ///
    /// Example: strongroom --as head mandate revoke zhang --record 57 --reason 回任
    Revoke {
        /// Holder of the mandate
        holder: PrincipalId,
        /// Its number
        #[arg(long, value_name = "RECORD")]
        record: u64,
        /// Reason
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Mandates, by holder
    List {
        /// Only those of this person
        #[arg(long, value_name = "NAME")]
        holder: Option<PrincipalId>,
        /// Maximum number of rows
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
    },
}

/// From when until when, and for which footage.
#[derive(Debug, Args)]
pub(crate) struct Term {
    /// Start time (default: now)
    #[arg(long, value_name = "TIME")]
    from: Option<UnixMillis>,
    /// End time, at most a year
    #[arg(long, value_parser = parse::end, value_name = "TIME")]
    until: UnixMillis,
    /// Only footage of this unit
    #[arg(long)]
    unit: Option<UnitId>,
    /// Only footage of the agency with this profile
    #[arg(long)]
    profile: Option<ProfileName>,
}

impl Term {
    fn scope(&self, acts: &[Act]) -> Scope {
        Scope {
            acts: acts.iter().map(|act| act.name()).collect(),
            unit_id: or_empty(self.unit.as_ref()),
            profile: or_empty(self.profile.as_ref()),
        }
    }
}

impl Mandate {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let usual = match &self {
            Self::Appoint { .. } => Usual::Security,
            Self::Confirm { .. } | Self::Delegate { .. } | Self::Revoke { .. } | Self::List { .. } => Usual::Legal,
        };
        let client = globals.client(usual)?;
        match self {
            Self::Appoint { holder, document, term } => {
                let request = AppointDeputyRequest {
                    holder: holder.to_string(),
                    scope: Some(term.scope(&[])),
                    from_unix_ms: term.from.map(|from| from.0),
                    until_unix_ms: term.until.0,
                    document,
                    ..Default::default()
                };
                done(globals, "mandate.holder", holder, client.decide(request).await?.record_seq)
            }
            Self::Confirm { holder, record } => {
                let request = ConfirmAppointmentRequest {
                    holder: holder.to_string(),
                    mandate_record_seq: record,
                    ..Default::default()
                };
                done(globals, "mandate.holder", holder, client.decide(request).await?.record_seq)
            }
            Self::Delegate { holder, acts, role, document, term } => {
                let request = DelegateRightRequest {
                    holder: holder.to_string(),
                    role: role.to_string(),
                    scope: Some(term.scope(&acts)),
                    from_unix_ms: term.from.map(|from| from.0),
                    until_unix_ms: term.until.0,
                    document,
                    ..Default::default()
                };
                done(globals, "mandate.holder", holder, client.decide(request).await?.record_seq)
            }
            Self::Revoke { holder, record, reason } => {
                let request = RevokeMandateRequest {
                    holder: holder.to_string(),
                    mandate_record_seq: record,
                    reason,
                    ..Default::default()
                };
                done(globals, "mandate.holder", holder, client.ask(request).await?.record_seq)
            }
            Self::List { holder, limit } => {
                let request = ListMandatesRequest { holder: or_empty(holder), ..Default::default() };
                let columns = [
                    "number=record",
                    "mandate.holder",
                    "mandate.kind",
                    "office=role",
                    "covers=acts",
                    "unit",
                    "profile",
                    "from",
                    "good until=until",
                    "state",
                    "given by",
                    "mandate.document",
                ];
                shown::list(globals, &client, request, limit, &columns).await
            }
        }
    }
}
