//! [`Catalog`] over Raft: proposes the engine's commands and reads its rows. `checkpoints` and `keys` do the work that
//! needs a voter's keys.

mod checkpoints;
mod keys;

use std::{sync::Arc, time::Duration};

use async_trait::async_trait;
use bytes::Bytes;
use self_cell::self_cell;
use strongroom_codec::{seal::ItemKey, wrap::WrappedKey};
use strongroom_custody::{Actor, base::clock};
use strongroom_engine::{CallerCommand, Catalog, ClockAndRandom, Snapshot};
use strongroom_ledger::{CosignerKey, LogKey};
use strongroom_machine::{
    Answer, Command, CommandEnvelope, Idempotency, Machine, Outcome, error::internal_refusal, key_ring::KeyRing,
    policies,
};
use strongroom_proto::{
    peer::{
        NewItemKeyRequest, UnwrapSessionKeyRequest, UnwrapUploadKeyRequest, meta_service_client::MetaServiceClient,
    },
    status,
};
use strongroom_types::{
    Cite, CommandDigest, ErrorKind, ItemId, Message, NodeId, Reason, Refusal, SessionId, UnixMillis, UploadEpoch,
    argument, msg,
    rows::{RowError, Rows, StoredRow, TableId, encode},
};
use tokio::{sync::watch, time::Instant};
use tonic::Request;
use tracing::warn;

use crate::{
    Applier, EntryPosition, Metastore, PeerChannels, ProposeError, ReadRows, StateView,
    backup::{self, Backup},
    network,
};

/// How long an idempotent command with an unknown outcome is retried.
const SUBMIT_DEADLINE: Duration = Duration::from_secs(30);
/// Timeout for writing a backup's snapshot and having it signed.
const BACKUP_TIMEOUT: Duration = Duration::from_secs(60);
const BACKUP_CHECKPOINT_TIMEOUT_MS: u64 = 20_000;
/// How long a command waits for a confirmed time: enough for a round of pings and a tick.
const TIME_TIMEOUT: Duration = Duration::from_secs(2);
const TIME_INTERVAL: Duration = Duration::from_millis(50);
/// Timeout of one call to another node.
const CALL_DEADLINE: Duration = Duration::from_secs(3);

/// The [`Applier`] that runs the state machine.
#[derive(Clone, Copy, Debug, Default)]
pub struct MachineApplier;

impl Applier for MachineApplier {
    fn apply(&self, rows: &mut dyn Rows, _: EntryPosition, commands: &[Bytes]) -> Result<Vec<Vec<u8>>, RowError> {
        commands.iter().map(|command| Machine.apply_bytes(rows, command)).collect()
    }

    fn check_readable(&self, command: &Bytes) -> Result<(), String> {
        decode_envelope(command).map(|_| ())
    }

    fn admit(&self, from: NodeId, command: &Bytes) -> Result<(), String> {
        let envelope = decode_envelope(command)?;
        // A restore only begins a new group, whose first node writes it to the log before it starts.
        if let Command::Custody(strongroom_custody::Command::RestoreCluster(_)) | Command::Restore(..) =
            envelope.command
        {
            return Err(msg!("restore-refused-cluster-running").render_english());
        }
        match envelope.actor {
            Actor::Node(node) if node != from => Err(format!("it is in the name of {node}")),
            Actor::Node(_) | Actor::Client(_) => Ok(()),
        }
    }
}

fn decode_envelope(command: &[u8]) -> Result<CommandEnvelope, String> {
    minicbor::decode(command).map_err(|error| format!("it is no command: {error}"))
}

/// The keys that a voter holds in memory.
pub struct VoterSecrets {
    /// Wraps item keys.
    pub ring: KeyRing,
    /// Signs checkpoints until the keys are rotated; the same key on every voter.
    pub log: LogKey,
    /// Cosigns checkpoints; this voter's own.
    pub cosigner: CosignerKey,
}

/// The catalog of one node.
pub struct RaftCatalog {
    node: NodeId,
    metastore: Arc<Metastore>,
    system: ClockAndRandom,
    secrets: Option<Arc<VoterSecrets>>,
    channels: Arc<dyn PeerChannels>,
    /// Size of the newest published checkpoint that this node has applied.
    checkpoint: watch::Receiver<u64>,
}

impl RaftCatalog {
    /// The catalog over `metastore`; `secrets` on voters only.
    #[must_use]
    pub fn new(
        node: NodeId,
        metastore: Arc<Metastore>,
        system: ClockAndRandom,
        secrets: Option<Arc<VoterSecrets>>,
        channels: Arc<dyn PeerChannels>,
    ) -> Arc<Self> {
        let (sender, checkpoint) = watch::channel(0);
        tokio::spawn(checkpoints::announce_applied_checkpoints(Arc::clone(&metastore), sender));
        Arc::new(Self { node, metastore, system, secrets, channels, checkpoint })
    }

    /// Checks that a command from this node would be recorded with the correct time. `NO_LEADER` says what the node is
    /// waiting for.
    pub fn check_last_tick_recent(&self) -> Result<(), Refusal> {
        let clock = clock::read(&*self.read_here()?).map_err(internal_refusal)?;
        if clock.is_last_tick_near(self.wall_time_if_confirmed()?) {
            return Ok(());
        }
        Err(no_leader_refusal(msg!("clock-awaits-tick", time = clock.wall)))
    }

    fn wall_time_if_confirmed(&self) -> Result<UnixMillis, Refusal> {
        let unknown = || no_leader_refusal(msg!("node-time-unknown", node = self.node));
        self.system.clock.is_confirmed().then(|| self.system.clock.wall()).ok_or_else(unknown)
    }

    async fn wait_for_recent_tick(&self) -> Result<(), Refusal> {
        let deadline = Instant::now() + TIME_TIMEOUT;
        while let Err(refusal) = self.check_last_tick_recent() {
            if Instant::now() >= deadline {
                return Err(refusal);
            }
            tokio::time::sleep(TIME_INTERVAL).await;
        }
        Ok(())
    }

    /// Makes a backup that holds at least `records` ledger records and that a cluster can be restored from. Refused
    /// while the voters or keys are changing.
    pub async fn make_backup(&self, records: u64) -> Result<Backup, Refusal> {
        let key = self.backup_key()?;
        let kek = key.kek_id();
        // The backup must hold a checkpoint of the current voters: a restore uses it to prove who may sign the order.
        self.checkpoint_covers(records, BACKUP_CHECKPOINT_TIMEOUT_MS).await;
        let count = |rows: &dyn Rows| policies::effective_change_count(rows).map_err(internal_refusal);
        let changes = {
            let rows = self.read().await?;
            strongroom_machine::restore::prove_signer_registrations(&*rows)
                .map_err(|refusal| backup::backup_unavailable_refusal(refusal.message))?;
            count(&*rows)?
        };
        let taken = self
            .metastore
            .make_backup(key, BACKUP_TIMEOUT)
            .await
            .map_err(|error| backup::backup_unavailable_refusal(argument!(error)))?;
        if count(&*self.read().await?)? != changes || self.backup_key()?.kek_id() != kek {
            return Err(backup::backup_unavailable_refusal(msg!("current-voters-without-checkpoint")));
        }
        Ok(taken)
    }

    /// Signs a statement with this node's cosigner key; `None` if it has none. The statement must begin with its own
    /// domain separator.
    #[must_use]
    pub fn sign_as_cosigner(&self, statement: &[u8]) -> Option<[u8; 64]> {
        self.secrets.as_ref().map(|secrets| secrets.cosigner.sign_statement(statement))
    }

    /// The voter's keys that this node holds, whether or not it votes.
    pub fn secrets(&self) -> Result<&VoterSecrets, Refusal> {
        self.secrets.as_deref().ok_or_else(|| no_leader_refusal(msg!("node-holds-no-voter-keys", node = self.node)))
    }

    fn peer_client(&self, node: NodeId, address: &str) -> Result<MetaServiceClient, Refusal> {
        network::meta_service_client(&*self.channels, node, address)
            .map_err(|error| no_leader_refusal(argument!(error)))
    }

    /// The voters that can be asked for keys, the leader first.
    fn other_voters_leader_first(&self) -> Vec<(NodeId, String)> {
        let metrics = self.metastore.metrics();
        let mut voters: Vec<_> = metrics
            .members
            .voters
            .iter()
            .filter(|voter| **voter != self.node)
            .filter_map(|voter| Some((*voter, metrics.members.addresses.get(voter)?.clone())))
            .collect();
        voters.sort_by_key(|(voter, _)| Some(*voter) != metrics.leader);
        voters
    }

    async fn ask_voters_until_answered<T, F>(&self, ask: impl FnMut(MetaServiceClient) -> F) -> Result<T, Refusal>
    where
        F: Future<Output = Result<tonic::Response<T>, tonic::Status>>,
    {
        let voters = self
            .other_voters_leader_first()
            .into_iter()
            .map(|(voter, address)| self.peer_client(voter, &address))
            .collect();
        ask_in_turn(voters, ask).await
    }

    /// Commits commands in one entry, in order, and returns the answer to each.
    async fn commit_commands(&self, asked: Vec<CallerCommand>) -> Result<Vec<Result<Answer, Refusal>>, Refusal> {
        // Only clients' commands are refused when the wait times out. A tick may depend on a node's own commands, which
        // create the cluster and bring voters back.
        if asked.iter().any(|asked| !matches!(asked.command, Command::Tick(_) | Command::PublishCheckpoint(_)))
            && let Err(refusal) = self.wait_for_recent_tick().await
            && asked.iter().any(|asked| matches!(asked.actor, Actor::Client(_)))
        {
            return Err(refusal);
        }
        let envelopes: Vec<_> = asked.into_iter().map(|asked| self.build_envelope(asked)).collect();
        let may_repeat = envelopes.iter().all(|envelope| envelope.idempotency.is_some());
        let envelopes: Vec<_> = envelopes.into_iter().map(|envelope| Bytes::from(encode(&envelope))).collect();
        let deadline = Instant::now() + SUBMIT_DEADLINE;
        loop {
            let error = match self.metastore.propose_in_one_entry(envelopes.clone()).await {
                Ok(committed) => {
                    return Ok(committed.iter().map(|committed| decode_answer(&committed.outcome)).collect());
                }
                Err(error) => error,
            };
            match &error {
                ProposeError::Unknown { .. } if may_repeat && Instant::now() < deadline => {
                    warn!(%error, "a command is proposed again under its idempotency key");
                }
                // This node may have stopped while another can still take the command, so the client should retry.
                ProposeError::Unknown { .. } | ProposeError::NoLeader { .. } | ProposeError::Stopped { .. } => {
                    return Err(no_leader_refusal(argument!(error)));
                }
                ProposeError::Overloaded => {
                    return Err(Refusal::new(
                        Reason::Overloaded,
                        Cite::NONE,
                        argument!(error),
                        msg!("hint-retry-shortly"),
                    ));
                }
                ProposeError::TooLarge { .. } => return Err(Refusal::invalid(argument!(error))),
            }
        }
    }
}

#[async_trait]
impl Catalog for RaftCatalog {
    async fn submit(
        &self,
        actor: Actor,
        command: Command,
        idempotency: Option<Idempotency>,
    ) -> Result<Answer, Refusal> {
        self.commit_commands(vec![CallerCommand { actor, command, idempotency }]).await?.remove(0)
    }

    async fn submit_both(&self, first: CallerCommand, then: CallerCommand) -> [Result<Answer, Refusal>; 2] {
        let answers = self.commit_commands(vec![first, then]).await.unwrap_or_else(|refusal| vec![Err(refusal); 2]);
        answers.try_into().expect("each command has an answer")
    }

    async fn submit_all(&self, all: Vec<CallerCommand>) -> Vec<Result<Answer, Refusal>> {
        if all.len() > 1 {
            match self.commit_commands(all.clone()).await {
                Ok(answers) => return answers,
                Err(refusal) if refusal.reason.kind() == ErrorKind::TryAgain => return vec![Err(refusal); all.len()],
                // Nothing was proposed: the commands are too long for one entry.
                Err(_) => {}
            }
        }
        futures::future::join_all(all.into_iter().map(|one| self.submit(one.actor, one.command, one.idempotency))).await
    }

    async fn read(&self) -> Result<Snapshot, Refusal> {
        match self.metastore.view_linearizable().await {
            Ok(view) => Ok(snapshot_from_view(view)),
            Err(error) => Err(no_leader_refusal(argument!(error))),
        }
    }

    fn read_here(&self) -> Result<Snapshot, Refusal> {
        Ok(snapshot_from_view(self.metastore.local_view()))
    }

    async fn new_item_key(&self, item: ItemId) -> Result<(ItemKey, WrappedKey), Refusal> {
        Ok(self.new_item_keys(&[item]).await?.remove(0))
    }

    async fn new_item_keys(&self, items: &[ItemId]) -> Result<Vec<(ItemKey, WrappedKey)>, Refusal> {
        if self.has_key_in_force() {
            return self.generate_item_keys_locally(items);
        }
        let mut keys = Vec::new();
        // A voter answers for a limited number of items.
        while let [first, more @ ..] = &items[keys.len()..] {
            let more_item_ids = more.iter().copied().map(Into::into).collect();
            let request = NewItemKeyRequest { item_id: (*first).into(), more_item_ids };
            let answer = self
                .ask_voters_until_answered(|mut client| {
                    let request = request_with_timeout(request.clone());
                    async move { client.new_item_key(request).await }
                })
                .await?;
            for one in std::iter::once(&answer).chain(answer.more.iter().take(more.len())) {
                keys.push((
                    item_key_from_bytes(&one.key)?,
                    minicbor::decode(&one.wrapped_key).map_err(internal_refusal)?,
                ));
            }
        }
        Ok(keys)
    }

    async fn upload_key(&self, item: ItemId, epoch: UploadEpoch) -> Result<ItemKey, Refusal> {
        if self.has_key_in_force() {
            return self.unwrap_upload_key_locally(self.node, item, epoch).await;
        }
        let request =
            UnwrapUploadKeyRequest { item_id: Bytes::copy_from_slice(item.as_bytes()), upload_epoch: epoch.0 };
        let answer = self
            .ask_voters_until_answered(|mut client| {
                let request = request_with_timeout(request.clone());
                async move { client.unwrap_upload_key(request).await }
            })
            .await?;
        item_key_from_bytes(&answer.key)
    }

    async fn session_key(&self, session: SessionId, item: ItemId) -> Result<ItemKey, Refusal> {
        if self.has_key_in_force() {
            return self.unwrap_session_key_locally(session, item).await;
        }
        let request = UnwrapSessionKeyRequest {
            session_id: Bytes::copy_from_slice(session.as_bytes()),
            item_id: Bytes::copy_from_slice(item.as_bytes()),
        };
        let answer = self
            .ask_voters_until_answered(|mut client| {
                let request = request_with_timeout(request.clone());
                async move { client.unwrap_session_key(request).await }
            })
            .await?;
        item_key_from_bytes(&answer.key)
    }

    async fn checkpoint_covers(&self, size: u64, wait_ms: u64) -> bool {
        let mut checkpoint = self.checkpoint.clone();
        let covered = checkpoint.wait_for(|published| *published >= size);
        matches!(tokio::time::timeout(Duration::from_millis(wait_ms), covered).await, Ok(Ok(_)))
    }
}

impl RaftCatalog {
    /// A command as it goes into the log, with this node's time and randomness.
    #[must_use]
    pub fn build_envelope(&self, CallerCommand { actor, command, idempotency }: CallerCommand) -> CommandEnvelope {
        // A command without an idempotency key gets a random one, so that it can be retried. Ticks and checkpoints get
        // none: they are not retried and need not be.
        let once = matches!(command, Command::Tick(_) | Command::PublishCheckpoint(_));
        let idempotency = idempotency.or_else(|| (!once).then(|| self.random_idempotency()));
        CommandEnvelope {
            command,
            actor,
            wall: self.system.clock.wall(),
            seed: self.system.random_bytes(),
            idempotency,
        }
    }

    fn random_idempotency(&self) -> Idempotency {
        let drawn: [u8; 16] = self.system.random_bytes();
        let text: String = drawn.iter().map(|byte| format!("{byte:02x}")).collect();
        let key = text.parse().expect("hexadecimal digits are a name");
        Idempotency { key, request: CommandDigest::new([0; 32]), assent: None, source: None }
    }
}

self_cell! {
    /// A consistent view of the rows, together with the database that it borrows from.
    struct HeldRows {
        owner: StateView,
        #[covariant]
        dependent: ReadRows,
    }
}

/// Only ever handed out as a [`Snapshot`], behind a shared reference: its writing methods cannot be reached.
struct SnapshotRows(HeldRows);

impl Rows for SnapshotRows {
    fn read(&self, table: TableId, key: &[u8]) -> Result<Option<Vec<u8>>, RowError> {
        self.0.borrow_dependent().read(table, key)
    }

    fn scan(
        &self,
        table: TableId,
        from: &[u8],
        to: std::ops::Bound<&[u8]>,
        limit: usize,
    ) -> Result<Vec<StoredRow>, RowError> {
        self.0.borrow_dependent().scan(table, from, to, limit)
    }

    fn write(&mut self, _: TableId, _: &[u8], _: Vec<u8>) {
        unreachable!("a snapshot is never held mutably");
    }

    fn remove(&mut self, _: TableId, _: &[u8]) {
        unreachable!("a snapshot is never held mutably");
    }
}

fn snapshot_from_view(view: StateView) -> Snapshot {
    Snapshot::new(SnapshotRows(HeldRows::new(view, |view| view.rows())))
}

fn decode_answer(outcome: &[u8]) -> Result<Answer, Refusal> {
    minicbor::decode::<Outcome>(outcome).map_err(internal_refusal)?.into_result()
}

fn item_key_from_bytes(bytes: &[u8]) -> Result<ItemKey, Refusal> {
    <[u8; 32]>::try_from(bytes)
        .map(ItemKey::from_bytes)
        .map_err(|_| Refusal::new(Reason::Internal, Cite::NONE, msg!("voter-key-wrong-length"), Message::none()))
}

/// Tries each voter in turn until one answers. A refusal that is not retryable counts as an answer.
async fn ask_in_turn<T, F>(
    voters: Vec<Result<MetaServiceClient, Refusal>>,
    mut ask: impl FnMut(MetaServiceClient) -> F,
) -> Result<T, Refusal>
where
    F: Future<Output = Result<tonic::Response<T>, tonic::Status>>,
{
    let mut last = no_leader_refusal(msg!("voters-unknown"));
    for voter in voters {
        last = match voter {
            Ok(client) => match ask(client).await {
                Ok(answer) => return Ok(answer.into_inner()),
                Err(status) if status::may_retry(&status) => status::to_refusal(&status),
                Err(status) => return Err(status::to_refusal(&status)),
            },
            Err(refusal) => refusal,
        };
    }
    Err(last)
}

fn request_with_timeout<T>(message: T) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(CALL_DEADLINE);
    request
}

fn no_leader_refusal(why: Message) -> Refusal {
    Refusal::new(Reason::NoLeader, Cite::NONE, why, msg!("hint-retry-after-election"))
}

#[cfg(test)]
mod tests {
    use strongroom_types::KeyHash;
    use tokio::{io::AsyncReadExt, net::TcpListener};
    use tonic::transport::Endpoint;

    use super::*;

    fn check_peer_command_with_actor(from: u64, actor: Actor) -> Result<(), String> {
        let command = Command::PublishCheckpoint(Vec::new().into());
        let wall = strongroom_types::UnixMillis(0);
        let envelope = CommandEnvelope { command, actor, wall, seed: [0; 32], idempotency: None };
        MachineApplier.admit(NodeId(from), &encode(&envelope).into())
    }

    const ITEM: &[u8] = b"the item's id...";

    /// A voter that reads a request and then closes the connection.
    async fn client_of_disconnecting_voter() -> MetaServiceClient {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = Endpoint::from_shared(format!("http://{}", listener.local_addr().unwrap())).unwrap();
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await.unwrap();
            let mut read = Vec::new();
            while !read.ends_with(ITEM) {
                read.push(stream.read_u8().await.unwrap());
            }
        });
        MetaServiceClient::new(endpoint.connect_lazy())
    }

    #[tokio::test]
    async fn voters_that_die_in_the_middle_of_a_call_have_refused_nothing() {
        let voters = vec![
            Ok(client_of_disconnecting_voter().await),
            Err(no_leader_refusal(Message::text("no channel"))),
            Ok(client_of_disconnecting_voter().await),
        ];
        let mut asked = 0;
        let answer = ask_in_turn(voters, |mut client| {
            asked += 1;
            async move {
                client
                    .new_item_key(NewItemKeyRequest { item_id: Bytes::from_static(ITEM), more_item_ids: Vec::new() })
                    .await
            }
        })
        .await;
        assert_eq!((asked, answer.err().map(|refusal| refusal.reason)), (2, Some(Reason::NoLeader)));
    }

    #[test]
    fn a_node_brings_its_own_commands_and_those_of_its_clients() {
        assert_eq!(check_peer_command_with_actor(2, Actor::Node(NodeId(2))), Ok(()));
        assert_eq!(check_peer_command_with_actor(2, Actor::Client(KeyHash::new([7; 32]))), Ok(()));
        let refused = check_peer_command_with_actor(2, Actor::Node(NodeId(1))).expect_err("in another's name");
        assert!(refused.contains("n1"), "{refused}");
        let nonsense = Bytes::from_static(b"nonsense");
        assert!(MachineApplier.admit(NodeId(2), &nonsense).is_err());
        assert!(MachineApplier.check_readable(&nonsense).is_err());
    }
}
