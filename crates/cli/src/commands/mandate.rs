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

#[derive(Debug, Subcommand)]
pub(crate) enum Mandate {
    Appoint {
        holder: PrincipalId,
        #[arg(long, value_name = "TEXT")]
        document: String,
        #[command(flatten)]
        term: Term,
    },
    Confirm {
        holder: PrincipalId,
        #[arg(long, value_name = "RECORD")]
        record: u64,
    },
    Delegate {
        holder: PrincipalId,
        #[arg(long = "act", value_enum, required = true)]
        acts: Vec<Act>,
        #[arg(long, default_value = "head")]
        role: Role,
        #[arg(long, default_value = "", value_name = "TEXT")]
        document: String,
        #[command(flatten)]
        term: Term,
    },
    Revoke {
        holder: PrincipalId,
        #[arg(long, value_name = "RECORD")]
        record: u64,
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    List {
        #[arg(long, value_name = "NAME")]
        holder: Option<PrincipalId>,
        #[arg(long, default_value_t = 100, value_name = "COUNT")]
        limit: usize,
    },
}

/// From when until when, and for which footage.
#[derive(Debug, Args)]
pub(crate) struct Term {
    #[arg(long, value_name = "TIME")]
    from: Option<UnixMillis>,
    #[arg(long, value_parser = parse::end, value_name = "TIME")]
    until: UnixMillis,
    #[arg(long)]
    unit: Option<UnitId>,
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
