//! `strongroom mandate`: deputies who are appointed to preside, and rights that were lent.

use clap::{Args, Subcommand};
use strongroom_client::Failure;
use strongroom_i18n::cell::{self, Cell, Columns};
use strongroom_i18n::columns;
use strongroom_proto::mandate::{
    AppointDeputyRequest, ConfirmAppointmentRequest, DelegateRightRequest, ListMandatesRequest, Mandate as WireMandate,
    RevokeMandateRequest, Scope,
};
use strongroom_proto::request;
use strongroom_terminal::parse;
use strongroom_terminal::session::{Globals, UsualRole};
use strongroom_terminal::shown::{self, print_change_and_record};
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
        #[arg(long, value_name = "RECORD", value_parser = parse::parse_record_number)]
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
        #[arg(long, value_name = "RECORD", value_parser = parse::parse_record_number)]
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
    #[arg(long, value_parser = parse::parse_period_end, value_name = "TIME")]
    until: UnixMillis,
    #[arg(long)]
    unit: Option<UnitId>,
    #[arg(long)]
    profile: Option<ProfileName>,
}

impl Term {
    fn to_scope(&self, acts: &[Act]) -> Scope {
        let acts: Vec<_> = acts.iter().map(|act| act.name()).collect();
        request!(Scope { acts, unit_id: self.unit.clone(), profile: self.profile.clone() })
    }
}

impl Mandate {
    pub(crate) async fn run(self, globals: &Globals) -> Result<(), Failure> {
        let usual = match &self {
            Self::Appoint { .. } => UsualRole::Security,
            Self::Confirm { .. } | Self::Delegate { .. } | Self::Revoke { .. } | Self::List { .. } => UsualRole::Legal,
        };
        let client = globals.connect_client(usual)?;
        let (holder, record_seq) = match self {
            Self::Appoint { holder, document, term } => {
                let request = request!(AppointDeputyRequest {
                    holder: &holder,
                    scope: term.to_scope(&[]),
                    from_unix_ms: term.from,
                    until_unix_ms: term.until,
                    document
                });
                (holder, client.sign_and_ask(request).await?.record_seq)
            }
            Self::Confirm { holder, record } => {
                let request = request!(ConfirmAppointmentRequest { holder: &holder, mandate_record_seq: record });
                (holder, client.sign_and_ask(request).await?.record_seq)
            }
            Self::Delegate { holder, acts, role, document, term } => {
                let request = request!(DelegateRightRequest {
                    holder: &holder,
                    role,
                    scope: term.to_scope(&acts),
                    from_unix_ms: term.from,
                    until_unix_ms: term.until,
                    document
                });
                (holder, client.sign_and_ask(request).await?.record_seq)
            }
            Self::Revoke { holder, record, reason } => {
                let request = request!(RevokeMandateRequest { holder: &holder, mandate_record_seq: record, reason });
                (holder, client.ask(request).await?.record_seq)
            }
            Self::List { holder, limit } => {
                let request = request!(ListMandatesRequest { holder });
                return shown::fetch_and_print_rows(globals, &client, request, limit, &columns()).await;
            }
        };
        print_change_and_record(globals, "mandate.holder", holder, record_seq)
    }
}

fn columns() -> Columns<'static, WireMandate> {
    fn covered_acts_cell(scope: &Scope) -> Cell {
        if scope.acts.is_empty() { cell::code("covers", "every act") } else { cell::codes("covers", &scope.acts) }
    }
    columns![it: WireMandate;
        number: it.record_seq, mandate_holder: it.holder, kind: cell::code("mandate_kind", &it.kind),
        office: cell::code("role", &it.role), covers: it.scope.as_ref().map(covered_acts_cell),
        unit: it.scope.as_ref().map(|scope| &scope.unit_id), profile: it.scope.as_ref().map(|scope| &scope.profile),
        from: cell::time(it.from_unix_ms), good_until: cell::period_end(it.until_unix_ms),
        state: cell::code("state", &it.state), given_by, mandate_document: it.document,
    ]
}
