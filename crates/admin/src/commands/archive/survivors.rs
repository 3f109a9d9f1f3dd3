//! Archives in a restore onto surviving machines: the plan compares them, and `strongroom archive load` takes a newer state.

use std::path::PathBuf;

use clap::Args;
use strongroom_archive::compare::{self, NewerState};
use strongroom_archive::history::StatePosition;
use strongroom_archive::targets;
use strongroom_bootstrap::clock;
use strongroom_bootstrap::home::{HOME, NodeHome, offline_node_failure, read_kek};
use strongroom_client::Failure;
use strongroom_codec::backup::BackupKey;
use strongroom_codec::wrap::KeyEncryptionKey;
use strongroom_i18n::cell::{self, Cell};
use strongroom_i18n::{fields, keys};
use strongroom_node::key_files;
use strongroom_node::offline::{self, PlannedRestore};
use strongroom_terminal::session::Globals;
use strongroom_types::{Message, msg};

use super::Place;
use super::states::States;
use crate::commands::cluster::create::create_draft_folder;
use crate::show;

#[derive(Debug, Args)]
pub(crate) struct Load {
    #[command(flatten)]
    place: Place,
    #[arg(long, value_name = "FILE")]
    key_encryption_key: Option<PathBuf>,
    #[arg(long, value_name = "NAME")]
    head: Option<String>,
    #[arg(long, value_name = "DIR", env = "STRONGROOM_HOME", default_value = HOME)]
    home: PathBuf,
}

/// How the archives compare with a plan.
#[derive(Default)]
pub(in crate::commands) struct Compared {
    pub(in crate::commands) keys: Vec<Cell>,
    pub(in crate::commands) told: Vec<Message>,
}

impl Load {
    pub(super) async fn load_archive_state_onto_node(self, globals: &Globals) -> Result<(), Failure> {
        let output = globals.output();
        let config = NodeHome::at(&self.home).load_config()?;
        let kek = match (&self.key_encryption_key, &config.keys.voter) {
            (Some(path), _) => read_kek(path)?,
            (None, Some(keys)) => key_files::read_key_in_force(&config, &keys.kek).map_err(offline_node_failure)?,
            (None, None) => {
                let lacking = Failure::usage(msg!("restore-node-lacks-key", node = config.node));
                return Err(lacking.or_hint(msg!("hint-use-voter-or-key")));
            }
        };
        let states = States::find(vec![self.place.into_settings()?], self.head, &kek, output).await?;
        // The file system of the node's metadata has room for a copy of it.
        let draft =
            create_draft_folder(config.meta_dir.ancestors().skip(1).find(|path| path.is_dir()).unwrap_or(&self.home))?;
        let chosen = states.run_on_chosen_state(draft.path(), |_, _, _| Ok(())).await?;
        let source = offline::archive::open_backup_folder(chosen.metadata.path(), &kek);
        let records = source.and_then(|source| source.load_onto_node(&config)).map_err(offline_node_failure)?;
        let fields = fields![node: config.node, taken_at: chosen.state.position.at, records];
        let behind = chosen.leaves_behind.then(|| msg!("archive-restore-leaves-behind"));
        show::print_with_notes(
            output,
            &fields.to_json(),
            fields,
            behind.into_iter().chain([msg!("hint-survey-after-backup-staged")]),
        )
    }
}

/// Looks for newer states in the archives. Their records count as missing in the plan, where the signers read of them.
pub(in crate::commands) async fn compare_plan_with_archives(
    planned: &mut PlannedRestore,
    kek: &KeyEncryptionKey,
) -> Result<Compared, Failure> {
    let key = BackupKey::derive(kek);
    let own = planned.lineage.own_history();
    let mut compared = Compared::default();
    for row in &planned.archives {
        let archive = &row.name;
        let place = &row.settings.place;
        let found = match targets::open(&row.settings, clock::clock_and_random()?.clock).await {
            Ok(source) => compare::newer_states(&*source, (planned.cluster, row), &planned.lineage, &key).await,
            Err(refusal) => Err(refusal),
        };
        let newer = found.as_deref().unwrap_or_default();
        for NewerState { position: StatePosition { history, records, at }, is_proven } in newer {
            if *is_proven && own.matches(history) {
                planned.order.plan.known = planned.order.plan.known.max(*records);
            }
            compared.told.push(msg!("archive-newer-than-plan", archive, place, records = *records, time = *at));
        }
        match &found {
            Ok(_) => compared.told.extend(newer.is_empty().then(|| msg!("archive-not-newer-than-plan", archive))),
            Err(refusal) => compared.told.push(msg!("archive-unread-by-plan", archive, error = refusal.message)),
        }
        let newer = cell::list(newer, |NewerState { position, .. }| {
            Cell::Named(
                keys![history: cell::text(&position.history), written_at: position.at, records: position.records],
            )
        });
        compared.keys.push(Cell::Named(keys![name: archive, compared: found.is_ok(), newer]));
    }
    Ok(compared)
}
