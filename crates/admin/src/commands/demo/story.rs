//! The life of one film, from its camera to the certificate of its disposal. A line is told only after its call was answered
//! and the answer checked.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use strongroom_bootstrap::clock;
use strongroom_client::copy_out::DigestsToCompare;
use strongroom_client::ingest::receipt_in;
use strongroom_client::{Client, Context, Failure, delete};
use strongroom_devcluster::create::{self, Plan};
use strongroom_devcluster::folder::{DevFolder, NodeFolder};
use strongroom_devcluster::footage::{Angle, Shot, Subject};
use strongroom_devcluster::process::{self, Signal};
use strongroom_devcluster::station::{self, StationFolder};
use strongroom_devcluster::{health, showroom, start, tamper};
use strongroom_engine::receipt::CustodyRecordParser;
use strongroom_export::PackageOrder;
use strongroom_i18n::cell;
use strongroom_ledger::TreeHead;
use strongroom_profile::acts::RecipientKind;
use strongroom_profile::fields::{RECIPIENT, RECIPIENT_KIND};
use strongroom_proto::catalog::{ExplainItemRequest, ListItemRecordsRequest, ShowItemRequest};
use strongroom_proto::cluster::AdvanceClockRequest;
use strongroom_proto::disposal::{
    ExecuteDisposalRequest, ProposeDisposalRequest, ProposedItem, ShowDisposalRequest, SignDisposalRequest,
};
use strongroom_proto::hold::{PlaceHoldRequest, ReleaseHoldRequest, Scope};
use strongroom_proto::ledger::ListRecordsRequest;
use strongroom_proto::request::{Act, SubmitRequestRequest};
use strongroom_proto::{convert, request};
use strongroom_types::time::{DAY_MS, MINUTE_MS};
use strongroom_types::{BatchId, ErasureScheme, ItemDigest, ItemId, Joint, Message, Reason, RequestId, Role, msg};
use strongroom_verify::auditor::Auditor;
use strongroom_verify::paths::{VerifiedThing, VerifyRequest};
use strongroom_verify::receipts;
use tokio::time::{Instant, sleep};

use super::narrator::Narrator;
use super::stage::Stage;

const NODES: u64 = 6;
const DISTRICTS: u64 = 3;
const LOST_DISTRICT: &str = "d3";
const FILM_SECONDS: u8 = 6;
const HOLD: &str = "C-17";
const YEARS_LATER: i64 = 3;
/// A day more than a disposal waits for objections.
const DAYS_OF_WAITING: i64 = 8;
/// For what the cluster does in the background.
const TIMEOUT: Duration = Duration::from_secs(90);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

pub(super) async fn tell(stage: &Stage, narrator: &Narrator) -> Result<(), Failure> {
    let story = Box::pin(Story::begin(stage, narrator)).await?;
    let [film, other] = Box::pin(story.a_camera_is_docked()).await?;
    let early = story.auditor()?.newest().await?.1.head();
    Box::pin(story.a_complaint_brings_a_hold(&film)).await?;
    Box::pin(story.an_early_disposal_is_refused(&film, &other)).await?;
    Box::pin(story.a_court_gets_a_copy(&film)).await?;
    Box::pin(story.a_district_fails(&film)).await?;
    Box::pin(story.a_disk_is_tampered_with(&film)).await?;
    Box::pin(story.years_later(&film)).await?;
    Box::pin(story.the_auditor_checks(early)).await
}

struct Story<'a> {
    stage: &'a Stage,
    narrator: &'a Narrator,
    cluster: DevFolder,
    context: Context,
    /// The cluster's public keys, as an outsider has them.
    policy: String,
}

/// A recording that is stored. The stage keeps its bytes and its receipt, to compare copies with.
struct Film {
    name: String,
    path: PathBuf,
    item: ItemId,
}

impl<'a> Story<'a> {
    async fn begin(stage: &'a Stage, narrator: &'a Narrator) -> Result<Self, Failure> {
        narrator.chapter(&msg!("demo-step-cluster"))?;
        let profiles = showroom::profiles();
        let regulation = profiles.iter().find_map(|(profile, _)| Some(profile.regulation.as_ref()?.title.clone()));
        let plan = Plan::new(NODES, DISTRICTS, ErasureScheme::new(4, 2).expect("within bounds"), profiles)?;
        let cluster = create::create(&stage.cluster(), &plan, &clock::system()?)?;
        start::bring_up(&cluster, &narrator.output()).await?;
        narrator.done(&msg!("demo-cluster-in-service", nodes = NODES, districts = DISTRICTS))?;
        narrator.say(&msg!("demo-regulation", title = regulation.unwrap_or_default()))?;
        let (context, policy) = (cluster.context()?, receipts::read_policy(&cluster.policy_file())?);
        Ok(Self { stage, narrator, cluster, context, policy })
    }

    async fn a_camera_is_docked(&self) -> Result<[Film; 2], Failure> {
        self.narrator.chapter(&msg!("demo-step-ingest"))?;
        StationFolder::of(&self.cluster).bring_up().await?;
        let films = self.dock(1, &[(1, Subject::Stall), (2, Subject::Lorry)]).await?;
        let [film, other] = <[Film; 2]>::try_from(films).ok().expect("a film for each scene");
        self.narrator.done(&msg!("demo-card-cleared", first = film.name, second = other.name))?;
        let receipt = receipts::path_of(&film.path);
        let verify =
            |file: &Path| receipts::verify_files(&CustodyRecordParser, &receipt, Some(file), Some(&self.policy));
        verify(&film.path)?;
        self.narrator.done(&msg!("demo-file-genuine", film = film.name))?;
        let mut bytes = read(&film.path)?;
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        let forged = verify(&self.stage.write("forged.mp4", &bytes)?);
        if forged.is_ok() {
            return Err(Failure::failed(msg!("demo-action-not-refused", action = msg!("demo-try-flipped-bit"))));
        }
        self.narrator.failed(&msg!("demo-try-flipped-bit"))?;
        Ok([film, other])
    }

    async fn a_complaint_brings_a_hold(&self, film: &Film) -> Result<(), Failure> {
        self.narrator.chapter(&msg!("demo-step-hold"))?;
        let legal = self.client(Role::Legal)?;
        let (authority, reason) = (self.words(&msg!("demo-hold-authority")), self.words(&msg!("demo-hold-reason")));
        let scope = request!(Scope { item_ids: vec![film.item] });
        legal.ask(request!(PlaceHoldRequest { hold_id: HOLD, authority, reason, scope })).await?;
        self.narrator.done(&msg!("demo-hold-placed", hold = HOLD, film = film.name))?;
        for reason in legal.ask(request!(ExplainItemRequest { item_id: film.item })).await?.reasons {
            let why = cell::sentence(&reason.text_en, &reason.text_en_typed).render(self.narrator.output().lang);
            self.narrator.quote(format_args!("· {why}"))?;
        }
        Ok(())
    }

    async fn an_early_disposal_is_refused(&self, held: &Film, other: &Film) -> Result<(), Failure> {
        self.narrator.chapter(&msg!("demo-step-early-disposal"))?;
        let attempt = msg!("demo-try-dispose-held", film = held.name);
        self.narrator.refused(&attempt, self.propose_disposal(held).await, Reason::HoldActive)?;
        let attempt = msg!("demo-try-dispose-early", film = other.name);
        self.narrator.refused(&attempt, self.propose_disposal(other).await, Reason::RetentionActive)?;
        let refused = delete::attempt(&self.context, Some(Role::Security.name()), other.item).await?;
        if refused.reason() != Some(Reason::NoSuchAct) {
            return Err(refused);
        }
        self.narrator.failed(&msg!("demo-try-delete"))
    }

    async fn a_court_gets_a_copy(&self, film: &Film) -> Result<(), Failure> {
        self.narrator.chapter(&msg!("demo-step-court"))?;
        let court = self.words(&msg!("demo-court"));
        let fields =
            [(RECIPIENT_KIND, RecipientKind::Court.name()), (RECIPIENT, &court), ("letter_no", "9"), ("agent_id", "3")];
        let request = self.submit(Act::Transfer, film, &fields).await?;
        self.narrator.done(&msg!("demo-transfer-asked", film = film.name))?;
        let (archivist, output) = (self.client(Role::Archivist)?, self.narrator.output());
        let order = PackageOrder::plain(request, self.stage.path("package"));
        let slip = slip(&self.words(&msg!("demo-receiver")), &court);
        let make = || Box::pin(order.make(&archivist, &output, &CustodyRecordParser, Some(&self.policy), slip.clone()));
        self.narrator.refused(&msg!("demo-try-copy-unapproved"), make().await, Reason::ApprovalMissing)?;
        self.client(Role::Head)?.approve_request(request).await?;
        let bags = make().await?;
        self.narrator.done(&msg!("demo-package-made"))?;
        let folder = bags.into_iter().next().map(|bag| bag.folder).unwrap_or_default();
        match self.verify(&folder)? {
            VerifiedThing::Package(report) if report.facts.items.contains(&film.item) => {
                self.narrator.done(&msg!("demo-package-verified"))
            }
            _ => Err(not_proved(&folder)),
        }
    }

    async fn a_district_fails(&self, film: &Film) -> Result<(), Failure> {
        self.narrator.chapter(&msg!("demo-step-district"))?;
        let lost: Vec<_> = self.cluster.nodes().filter(|node| node.node.district == LOST_DISTRICT).collect();
        let names: Vec<_> = lost.iter().map(|node| node.node.name.clone()).collect();
        for node in &lost {
            process::end(node, Signal::Kill, TIMEOUT).await?;
        }
        self.narrator.say(&msg!("demo-district-killed", nodes = Joint::Comma.of(names.iter().map(Message::text))))?;
        self.copy_and_compare(film, "copy-old-item").await?;
        self.narrator.done(&msg!("demo-old-film-whole", film = film.name))?;
        for new in self.dock(2, &[(3, Subject::Scaffold)]).await? {
            self.copy_and_compare(&new, "copy-new-item").await?;
            self.narrator.done(&msg!("demo-new-film-whole", film = new.name))?;
        }
        for node in &lost {
            process::start(node)?;
        }
        health::wait(&self.cluster, &names, TIMEOUT).await?;
        self.narrator.done(&msg!("demo-district-back"))
    }

    async fn a_disk_is_tampered_with(&self, film: &Film) -> Result<(), Failure> {
        self.narrator.chapter(&msg!("demo-step-tamper"))?;
        let flip =
            |node: NodeFolder<'_>| tamper::flip(&node.disk(), film.item, 0).ok()?.map(|_| node.node.name.clone());
        let node = self.cluster.nodes().find_map(flip).ok_or_else(|| Failure::failed(msg!("demo-shard-not-found")))?;
        self.narrator.say(&msg!("demo-bit-flipped", node, film = film.name))?;
        self.copy_and_compare(film, "copy-after-tampering").await?;
        self.narrator.done(&msg!("demo-shard-read-around"))?;
        // A read need not touch the damaged part, which the next scrub then finds.
        if self.is_recorded_soon(film, "shard.mend").await? {
            self.narrator.done(&msg!("demo-shard-repaired"))?;
        }
        Ok(())
    }

    async fn years_later(&self, film: &Film) -> Result<(), Failure> {
        self.narrator.chapter(&msg!("demo-step-disposal"))?;
        self.let_pass(YEARS_LATER * 365).await?;
        self.narrator.say(&msg!("demo-clock-set", years = YEARS_LATER))?;
        let attempt = msg!("demo-try-dispose-still-held", film = film.name);
        self.narrator.refused(&attempt, self.propose_disposal(film).await, Reason::HoldActive)?;
        for role in [Role::Legal, Role::Head] {
            let reason = self.words(&msg!("demo-release-reason"));
            self.client(role)?.decide(request!(ReleaseHoldRequest { hold_id: HOLD, reason })).await?;
        }
        let batch = self.propose_disposal(film).await?;
        self.narrator.done(&msg!("demo-hold-released"))?;
        self.let_pass(DAYS_OF_WAITING).await?;
        for role in [Role::Legal, Role::Head] {
            self.client(role)?.approve_disposal(batch).await?;
        }
        self.narrator.done(&msg!("demo-disposal-approved", days = DAYS_OF_WAITING))?;
        let path = self.stage.write(format!("{batch}.certificate"), &Box::pin(self.execute(batch)).await?)?;
        let verdict = match self.verify(&path)? {
            VerifiedThing::Certificate(proved) if proved.verdict.items == [film.item] => proved.verdict,
            _ => return Err(not_proved(&path)),
        };
        self.narrator.done(&msg!("demo-erased", film = film.name))?;
        let (disks, nodes) = (verdict.disks_erased, verdict.replicas_clean);
        self.narrator.done(&msg!("demo-certificate-verified", disks, nodes))?;
        let shown = self.client(Role::Legal)?.ask(request!(ShowItemRequest { item_id: film.item })).await;
        self.narrator.refused(&msg!("demo-try-show-disposed", film = film.name), shown, Reason::Disposed)
    }

    async fn the_auditor_checks(&self, early: TreeHead) -> Result<(), Failure> {
        self.narrator.chapter(&msg!("demo-step-ledger"))?;
        let auditor = self.auditor()?;
        let (mut records, mut refusals) = (0, 0);
        loop {
            let page = auditor.client.ask(ListRecordsRequest { from_seq: records, page_size: 500 }).await?.records;
            let Some(last) = page.last() else { break };
            records = last.seq + 1;
            refusals += page.iter().filter(|record| record.result != "done").count();
        }
        if refusals == 0 {
            return Err(Failure::failed(msg!("demo-refusals-not-recorded")));
        }
        self.narrator.done(&msg!("demo-ledger-counted", records, refusals))?;
        auditor.prove_consistency(early, auditor.newest().await?.1.head()).await?;
        self.narrator.done(&msg!("demo-ledger-consistent"))
    }

    /// Docks a card with a film of each numbered scene, and returns when the station has cleared it.
    async fn dock(&self, bay: u32, scenes: &[(u32, Subject)]) -> Result<Vec<Film>, Failure> {
        let (station, system, mut files) = (StationFolder::of(&self.cluster), clock::system()?, Vec::new());
        for &(number, subject) in scenes {
            // Each is a visit of its own, of the last hours.
            let start = system.clock.wall().plus_ms((i64::from(number) - 4) * 30 * MINUTE_MS);
            let shot = Shot { camera: create::DEVICE, subject, angle: Angle::Wide, start, seconds: FILM_SECONDS };
            let footage = shot.record(&system);
            if number == 1 && !footage.is_video {
                self.narrator.say(&msg!("demo-without-ffmpeg"))?;
            }
            files.push((station::film_name(create::DEVICE, start, number, false), footage.bytes));
        }
        let tile = station.dock(bay, &files).await?;
        if let Some(trouble) = tile.troubles.first() {
            let told = msg!("demo-bay", bay, state = tile.words(), progress = tile.progress());
            return Err(Failure::failed(told).hint(Message::prose(format!("{}: {}", trouble.cause, trouble.detail))));
        }
        let films = scenes.iter().zip(&files);
        films.map(|((number, _), (_, bytes))| self.keep(format!("film-{number}.mp4"), bytes, &station)).collect()
    }

    /// Puts a docked film on the stage, with the receipt that the station got for it.
    fn keep(&self, name: String, bytes: &[u8], station: &StationFolder) -> Result<Film, Failure> {
        let folder = station.receipts();
        let found = receipt_in(&folder, &ItemDigest::new(blake3::hash(bytes).into()));
        let receipt = found.and_then(|path| fs::read(path.ok_or(io::ErrorKind::NotFound)?));
        let receipt = receipt.map_err(Failure::file("read", &folder))?;
        let verify = receipts::verifier(CustodyRecordParser, Some(self.policy.clone()));
        let (item, path) = (verify(&receipt).map_err(Failure::failed)?.item, self.stage.write(&name, bytes)?);
        self.stage.write(receipts::path_of(&path), &receipt)?;
        self.narrator.introduce(item, &name);
        Ok(Film { name, path, item })
    }

    async fn submit(&self, act: Act, film: &Film, fields: &[(&str, &str)]) -> Result<RequestId, Failure> {
        let mut fields: BTreeMap<_, _> = fields.iter().map(|&(name, value)| (name.into(), value.into())).collect();
        fields.insert("reason".to_owned(), self.words(&msg!("demo-hold-reason")));
        let asked = request!(SubmitRequestRequest { act: i32::from(act), item_ids: vec![film.item], fields });
        let submitted = self.client(Role::Legal)?.ask(asked).await?.request.unwrap_or_default();
        Ok(convert::parsed("request_id", &submitted.request_id)?)
    }

    /// Has a copy asked for, approved and handed out, and compares it with what was docked, byte by byte.
    async fn copy_and_compare(&self, film: &Film, folder: &str) -> Result<(), Failure> {
        let request = self.submit(Act::Copy, film, &[]).await?;
        self.client(Role::Approver)?.approve_request(request).await?;
        let (archivist, folder) = (self.client(Role::Archivist)?, self.stage.path(folder));
        let slip = slip(Role::Legal.name(), create::UNIT);
        let copied = Box::pin(archivist.copy_out(request, &slip, DigestsToCompare::Both, &folder, |_| {})).await?;
        let [copy] = copied.items.as_slice() else {
            return Err(Failure::failed(msg!("demo-copy-count-mismatch", request, count = copied.items.len())));
        };
        if read(&film.path)? != read(&copy.path)? {
            return Err(Failure::failed(msg!("demo-copy-differs", path = copy.path.display())));
        }
        Ok(())
    }

    async fn is_recorded_soon(&self, film: &Film, act: &str) -> Result<bool, Failure> {
        let legal = self.client(Role::Legal)?;
        for _ in 0..25 {
            let records = legal.ask(request!(ListItemRecordsRequest { item_id: film.item })).await?.records;
            if records.iter().any(|record| record.act == act) {
                return Ok(true);
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(false)
    }

    /// Only a trial cluster takes this call.
    async fn let_pass(&self, days: i64) -> Result<(), Failure> {
        let asked =
            request!(AdvanceClockRequest { advance_ms: days * DAY_MS, reason: self.words(&msg!("demo-clock-reason")) });
        Ok(self.client(Role::Ops)?.ask(asked).await.map(drop)?)
    }

    async fn propose_disposal(&self, film: &Film) -> Result<BatchId, Failure> {
        let items = vec![request!(ProposedItem { item_id: film.item })];
        let asked = request!(ProposeDisposalRequest { items, basis: self.words(&msg!("demo-disposal-basis")) });
        let proposed = self.client(Role::Archivist)?.ask(asked).await?.disposal.unwrap_or_default();
        Ok(convert::parsed("disposal_id", &proposed.disposal_id)?)
    }

    /// Has an approved batch erased and attested, and answers with its certificate.
    async fn execute(&self, batch: BatchId) -> Result<Vec<u8>, Failure> {
        let (custodian, watching) = (self.client(Role::Custodian)?, [Role::Inspector, Role::UnitHead]);
        let supervisors = watching.map(|role| role.name().to_owned()).to_vec();
        custodian.decide(request!(ExecuteDisposalRequest { disposal_id: batch, supervisors })).await?;
        // A signature before the end would be one more refusal in the ledger.
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            let parts = custodian.ask(request!(ShowDisposalRequest { disposal_id: batch })).await?.parts;
            if parts.iter().all(|part| part.state != "pending") {
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
        for role in watching {
            self.client(role)?.decide(request!(SignDisposalRequest { disposal_id: batch })).await?;
        }
        loop {
            match custodian.disposal_certificate(&batch.to_string()).await.map_err(Failure::from) {
                Err(early) if early.reason() == Some(Reason::ReceiptPending) && Instant::now() < deadline => {}
                fetched => return fetched,
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// As `strongroom verify` does it: with the public keys, and without the cluster.
    fn verify(&self, path: &Path) -> Result<VerifiedThing, Failure> {
        let asked =
            VerifyRequest { paths: vec![path.to_owned()], policy: Some(self.policy.clone()), ..Default::default() };
        asked.run(&self.narrator.output(), &CustodyRecordParser)?.pop().ok_or_else(|| not_proved(path))?.outcome
    }

    /// What somebody in the story types.
    fn words(&self, message: &Message) -> String {
        self.narrator.output().lang.render(message)
    }

    fn client(&self, role: Role) -> Result<Client, Failure> {
        Ok(Client::connect(&self.context, Some(role.name()))?)
    }

    fn auditor(&self) -> Result<Auditor, Failure> {
        Auditor::connect(&self.context, Some(Role::Auditor.name()))
    }
}

/// The regulation's slip for each use names who receives the copy.
fn slip(person: &str, office: &str) -> BTreeMap<String, String> {
    [("applicant", person), ("applicant_unit", office)].map(|(name, value)| (name.to_owned(), value.to_owned())).into()
}

fn not_proved(path: &Path) -> Failure {
    Failure::failed(msg!("demo-not-proved", path = path.display()))
}

fn read(path: &Path) -> Result<Vec<u8>, Failure> {
    fs::read(path).map_err(Failure::file("read", path))
}
