//! The state that a running station's threads and tasks share, and its regular contact with the cluster.

use std::fs::{DirBuilder, File, TryLockError};
use std::os::unix::fs::DirBuilderExt as _;
use std::sync::Arc;
use std::time::{Duration, Instant};

use strongroom_client::Failure;
use strongroom_files::file;
use strongroom_i18n::Lang;
use strongroom_proto::request;
use strongroom_proto::station::{BayTrouble, ReportStationRequest, StationReport};
use strongroom_types::msg;
use tokio::runtime::Handle;

use crate::board::{Board, Status};
use crate::config::Config;
use crate::connection::ClusterConnection;
use crate::link::Link;
use crate::orders::Orders;
use crate::spool::Spool;

const TICK: Duration = Duration::from_secs(1);
/// The roster is asked for this often: while the cluster answers, while it does not, and while it refuses.
const ROSTER_PERIODS: [Duration; 3] = [Duration::from_secs(60), Duration::from_secs(3), Duration::from_secs(300)];
const REPORT_PERIOD: Duration = Duration::from_secs(300);
/// A change is reported no sooner than this after the report before.
const REPORT_PAUSE: Duration = Duration::from_secs(3);

pub(crate) struct Service {
    pub(crate) config: Config,
    pub(crate) spool: Spool,
    pub(crate) link: Link,
    pub(crate) orders: Orders,
    pub(crate) board: Board,
    /// For the threads that call the cluster.
    pub(crate) runtime: Handle,
    /// Keeps a second service off the state folder.
    _lock: File,
}

impl Service {
    pub(crate) fn open(config: Config, cluster: ClusterConnection) -> Result<Self, Failure> {
        let state = config.state.clone();
        let failed = || Failure::file_error_mapper("open", &state);
        DirBuilder::new()
            .recursive(true)
            .mode(0o700)
            .create(&state)
            .and_then(|()| file::create_folder_durably(&state))
            .map_err(failed())?;
        let lock = File::options().append(true).create(true).open(state.join("lock")).map_err(failed())?;
        lock.try_lock().map_err(|error| match error {
            TryLockError::WouldBlock => Failure::failed(msg!("station-runs-already", path = state.display())),
            TryLockError::Error(error) => failed()(error),
        })?;
        let spool = Spool::open(&config).map_err(failed())?;
        let link = Link::open(&config, cluster).map_err(failed())?;
        let orders = Orders::open(&state).map_err(failed())?;
        Ok(Self { config, spool, link, orders, board: Board::default(), runtime: Handle::current(), _lock: lock })
    }

    pub(crate) fn status(&self, lang: Lang) -> Status {
        self.board.status(&self.config, &self.spool, &self.link, lang)
    }

    /// Fetches the roster, finishes dockings, and reports: regularly, and when trouble or a backlog begins or ends.
    pub(crate) async fn keep_syncing_with_cluster(self: Arc<Self>) {
        let mut reported: Option<(Instant, StationReport)> = None;
        loop {
            let contact = self.link.contact_state();
            let period = ROSTER_PERIODS[usize::from(!contact.is_online) + usize::from(contact.is_refused)];
            if contact.asked_at.is_none_or(|at| at.elapsed() >= period) {
                self.link.refresh_roster_and_contact().await;
                self.spool.bell.notify_one();
            }
            if self.link.is_online() {
                let is_reached =
                    self.report_finished_dockings().await.is_ok() && self.report_if_due(&mut reported).await;
                if !is_reached {
                    self.link.mark_contact_check_due();
                }
            }
            tokio::time::sleep(TICK).await;
        }
    }

    pub(crate) async fn report_finished_dockings(&self) -> Result<(), crate::link::Missed> {
        let unsent = |roster: &crate::roster::Roster| {
            self.spool.cameras_with_unsent_files().iter().map(|claims| roster.identify_camera(claims).device).collect()
        };
        self.link.report_finished_dockings(unsent).await
    }

    /// Reports, if that is due. Returns false where the cluster was not reached.
    async fn report_if_due(&self, reported: &mut Option<(Instant, StationReport)>) -> bool {
        let load = self.spool.measure_backlog_and_room(self.link.client().now());
        let Status { bays, departed, .. } = self.status(Lang::En);
        let red =
            bays.iter().chain(&departed).flat_map(|tile| tile.troubles.iter().map(|told| (&tile.bay, &told.trouble)));
        let report = StationReport {
            unit_id: self.config.unit.to_string(),
            equipment: self.config.equipment.as_ref().map(|id| id.to_string()).unwrap_or_default(),
            version: self.link.cluster.version.clone(),
            clock_offset_ms: self.link.contact_state().clock_offset_ms,
            room_bytes: load.room_bytes,
            room_hours: load.room_hours,
            backlog_files: load.backlog_files,
            backlog_bytes: load.backlog_bytes,
            backlog_age_ms: load.backlog_age_ms,
            troubles: red
                .take(strongroom_types::station::TROUBLES_MAX)
                .map(|(bay, trouble)| BayTrouble { bay: bay.clone(), trouble: trouble.clone() })
                .collect(),
        };
        let is_due = |(at, before): &(Instant, StationReport)| {
            let is_news =
                before.troubles != report.troubles || (before.backlog_files > 0) != (report.backlog_files > 0);
            at.elapsed() >= if is_news { REPORT_PAUSE } else { REPORT_PERIOD }
        };
        if !reported.as_ref().is_none_or(is_due) {
            return true;
        }
        let answer = self.link.client().ask(request!(ReportStationRequest { report: report.clone() })).await;
        if let Err(error) = &answer {
            tracing::warn!(%error, "the report was not taken");
        }
        if answer.as_ref().err().is_none_or(|error| !error.is_outage()) {
            *reported = Some((Instant::now(), report));
        }
        answer.is_ok()
    }
}
