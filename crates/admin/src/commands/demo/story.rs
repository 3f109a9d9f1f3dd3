//! The life of one film, from its camera to the certificate of its disposal. A line is told only after its call was answered
//! and the answer checked.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use strongroom_bootstrap::clock;
use strongroom_client::copy_out::DigestsToCompare;
use strongroom_client::ingest::find_receipt_by_digest;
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
use strongroom_types::states::ErasureState;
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

pub(super) async fn run_all_chapters(stage: &Stage, narrator: &Narrator) -> Result<(), Failure> {
    let story = Box::pin(Story::start_demo_cluster(stage, narrator)).await?;
    let [film, other] = Box::pin(story.show_camera_ingest()).await?;
    let early = story.connect_auditor()?.fetch_verified_checkpoint().await?.1.head();
    Box::pin(story.show_hold_placement(&film)).await?;
    Box::pin(story.show_early_disposal_refused(&film, &other)).await?;
    Box::pin(story.show_transfer_to_court(&film)).await?;
    Box::pin(story.show_district_failure(&film)).await?;
    Box::pin(story.show_tampered_shard_repair(&film)).await?;
    Box::pin(story.show_disposal_years_later(&film)).await?;
    Box::pin(story.show_ledger_audit(early)).await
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
    async fn start_demo_cluster(stage: &'a Stage, narrator: &'a Narrator) -> Result<Self, Failure> {
        narrator.print_chapter_heading(&msg!("demo-step-cluster"))?;
        let profiles = showroom::profiles();
        let regulation = profiles.iter().find_map(|(profile, _)| Some(profile.regulation.as_ref()?.title.clone()));
        let plan = Plan::new(NODES, DISTRICTS, ErasureScheme::new(4, 2).expect("within bounds"), profiles)?;
        let cluster = create::create(&stage.cluster_path(), &plan, &clock::clock_and_random()?)?;
        start::start_and_wait(&cluster, &narrator.output()).await?;
        narrator.print_success(&msg!("demo-cluster-in-service", nodes = NODES, districts = DISTRICTS))?;
        narrator.print_line(&msg!("demo-regulation", title = regulation.unwrap_or_default()))?;
        let context = cluster.load_context()?;
        let policy = receipts::read_policy_text(&cluster.policy_file())?;
        Ok(Self { stage, narrator, cluster, context, policy })
    }

    async fn show_camera_ingest(&self) -> Result<[Film; 2], Failure> {
        self.narrator.print_chapter_heading(&msg!("demo-step-ingest"))?;
        StationFolder::for_cluster(&self.cluster).create_and_start().await?;
        let films = self.record_and_dock_films(1, &[(1, Subject::Stall), (2, Subject::Lorry)]).await?;
        let [film, other] = <[Film; 2]>::try_from(films).ok().expect("a film for each scene");
        self.narrator.print_success(&msg!("demo-card-cleared", first = film.name, second = other.name))?;
        let receipt = receipts::receipt_path_for(&film.path);
        let verify = |file: &Path| {
            receipts::verify_receipt_and_original(&CustodyRecordParser, &receipt, Some(file), Some(&self.policy))
        };
        verify(&film.path)?;
        self.narrator.print_success(&msg!("demo-file-genuine", film = film.name))?;
        let mut bytes = read_file(&film.path)?;
        let middle = bytes.len() / 2;
        bytes[middle] ^= 1;
        let forged = verify(&self.stage.write_file("forged.mp4", &bytes)?);
        if forged.is_ok() {
            return Err(Failure::failed(msg!("demo-action-not-refused", action = msg!("demo-try-flipped-bit"))));
        }
        self.narrator.print_failed_attempt(&msg!("demo-try-flipped-bit"))?;
        Ok([film, other])
    }

    async fn show_hold_placement(&self, film: &Film) -> Result<(), Failure> {
        self.narrator.print_chapter_heading(&msg!("demo-step-hold"))?;
        let legal = self.connect_as(Role::Legal)?;
        let authority = self.render_message(&msg!("demo-hold-authority"));
        let reason = self.render_message(&msg!("demo-hold-reason"));
        let scope = request!(Scope { item_ids: vec![film.item] });
        legal.ask(request!(PlaceHoldRequest { hold_id: HOLD, authority, reason, scope })).await?;
        self.narrator.print_success(&msg!("demo-hold-placed", hold = HOLD, film = film.name))?;
        for reason in legal.ask(request!(ExplainItemRequest { item_id: film.item })).await?.reasons {
            let why =
                cell::message_from_wire(&reason.text_en, &reason.text_en_typed).render(self.narrator.output().lang);
            self.narrator.print_indented(format_args!("· {why}"))?;
        }
        Ok(())
    }

    async fn show_early_disposal_refused(&self, held: &Film, other: &Film) -> Result<(), Failure> {
        self.narrator.print_chapter_heading(&msg!("demo-step-early-disposal"))?;
        let attempt = msg!("demo-try-dispose-held", film = held.name);
        self.narrator.expect_and_print_refusal(&attempt, self.propose_disposal(held).await, Reason::HoldActive)?;
        let attempt = msg!("demo-try-dispose-early", film = other.name);
        self.narrator.expect_and_print_refusal(
            &attempt,
            self.propose_disposal(other).await,
            Reason::RetentionActive,
        )?;
        let refused =
            delete::request_delete_for_refusal(&self.context, Some(Role::Security.name()), other.item).await?;
        if refused.reason() != Some(Reason::NoSuchAct) {
            return Err(refused);
        }
        self.narrator.print_failed_attempt(&msg!("demo-try-delete"))
    }

    async fn show_transfer_to_court(&self, film: &Film) -> Result<(), Failure> {
        self.narrator.print_chapter_heading(&msg!("demo-step-court"))?;
        let court = self.render_message(&msg!("demo-court"));
        let fields =
            [(RECIPIENT_KIND, RecipientKind::Court.name()), (RECIPIENT, &court), ("letter_no", "9"), ("agent_id", "3")];
        let request = self.submit_request(Act::Transfer, film, &fields).await?;
        self.narrator.print_success(&msg!("demo-transfer-asked", film = film.name))?;
        let archivist = self.connect_as(Role::Archivist)?;
        let output = self.narrator.output();
        let order = PackageOrder::without_extras(request, self.stage.path("package"));
        let slip = retrieval_slip_fields(&self.render_message(&msg!("demo-receiver")), &court);
        let make =
            || Box::pin(order.make_bags(&archivist, &output, &CustodyRecordParser, Some(&self.policy), slip.clone()));
        self.narrator.expect_and_print_refusal(
            &msg!("demo-try-copy-unapproved"),
            make().await,
            Reason::ApprovalMissing,
        )?;
        self.connect_as(Role::Head)?.approve_request(request).await?;
        let bags = make().await?;
        self.narrator.print_success(&msg!("demo-package-made"))?;
        let folder = bags.into_iter().next().map(|bag| bag.folder).unwrap_or_default();
        match self.verify_offline(&folder)? {
            VerifiedThing::Package(report) if report.facts.items.contains(&film.item) => {
                self.narrator.print_success(&msg!("demo-package-verified"))
            }
            _ => Err(not_proved_failure(&folder)),
        }
    }

    async fn show_district_failure(&self, film: &Film) -> Result<(), Failure> {
        self.narrator.print_chapter_heading(&msg!("demo-step-district"))?;
        let lost: Vec<_> = self.cluster.nodes().filter(|node| node.node.district == LOST_DISTRICT).collect();
        let names: Vec<_> = lost.iter().map(|node| node.node.name.clone()).collect();
        for node in &lost {
            process::stop_and_wait(node, Signal::Kill, TIMEOUT).await?;
        }
        self.narrator
            .print_line(&msg!("demo-district-killed", nodes = Joint::Comma.join(names.iter().map(Message::text))))?;
        self.copy_out_and_compare(film, "copy-old-item").await?;
        self.narrator.print_success(&msg!("demo-old-film-whole", film = film.name))?;
        for new in self.record_and_dock_films(2, &[(3, Subject::Scaffold)]).await? {
            self.copy_out_and_compare(&new, "copy-new-item").await?;
            self.narrator.print_success(&msg!("demo-new-film-whole", film = new.name))?;
        }
        for node in &lost {
            process::start(node)?;
        }
        health::wait_until_healthy(&self.cluster, &names, TIMEOUT).await?;
        self.narrator.print_success(&msg!("demo-district-back"))
    }

    async fn show_tampered_shard_repair(&self, film: &Film) -> Result<(), Failure> {
        self.narrator.print_chapter_heading(&msg!("demo-step-tamper"))?;
        let flip = |node: NodeFolder<'_>| {
            tamper::flip_shard_bit(&node.disk_folder(), film.item, 0).ok()?.map(|_| node.node.name.clone())
        };
        let node = self.cluster.nodes().find_map(flip).ok_or_else(|| Failure::failed(msg!("demo-shard-not-found")))?;
        self.narrator.print_line(&msg!("demo-bit-flipped", node, film = film.name))?;
        self.copy_out_and_compare(film, "copy-after-tampering").await?;
        self.narrator.print_success(&msg!("demo-shard-read-around"))?;
        // A read need not touch the damaged part, which the next scrub then finds.
        if self.await_item_record(film, "shard.mend").await? {
            self.narrator.print_success(&msg!("demo-shard-repaired"))?;
        }
        Ok(())
    }

    async fn show_disposal_years_later(&self, film: &Film) -> Result<(), Failure> {
        self.narrator.print_chapter_heading(&msg!("demo-step-disposal"))?;
        self.advance_clock_days(YEARS_LATER * 365).await?;
        self.narrator.print_line(&msg!("demo-clock-set", years = YEARS_LATER))?;
        let attempt = msg!("demo-try-dispose-still-held", film = film.name);
        self.narrator.expect_and_print_refusal(&attempt, self.propose_disposal(film).await, Reason::HoldActive)?;
        for role in [Role::Legal, Role::Head] {
            let reason = self.render_message(&msg!("demo-release-reason"));
            self.connect_as(role)?.sign_and_ask(request!(ReleaseHoldRequest { hold_id: HOLD, reason })).await?;
        }
        let batch = self.propose_disposal(film).await?;
        self.narrator.print_success(&msg!("demo-hold-released"))?;
        self.advance_clock_days(DAYS_OF_WAITING).await?;
        for role in [Role::Legal, Role::Head] {
            self.connect_as(role)?.approve_disposal(batch).await?;
        }
        self.narrator.print_success(&msg!("demo-disposal-approved", days = DAYS_OF_WAITING))?;
        let path = self
            .stage
            .write_file(format!("{batch}.certificate"), &Box::pin(self.execute_and_certify_disposal(batch)).await?)?;
        let verdict = match self.verify_offline(&path)? {
            VerifiedThing::Certificate(proved) if proved.verdict.items == [film.item] => proved.verdict,
            _ => return Err(not_proved_failure(&path)),
        };
        self.narrator.print_success(&msg!("demo-erased", film = film.name))?;
        let disks = verdict.disks_erased;
        let nodes = verdict.replicas_clean;
        self.narrator.print_success(&msg!("demo-certificate-verified", disks, nodes))?;
        let shown = self.connect_as(Role::Legal)?.ask(request!(ShowItemRequest { item_id: film.item })).await;
        self.narrator.expect_and_print_refusal(
            &msg!("demo-try-show-disposed", film = film.name),
            shown,
            Reason::Disposed,
        )
    }

    async fn show_ledger_audit(&self, early: TreeHead) -> Result<(), Failure> {
        self.narrator.print_chapter_heading(&msg!("demo-step-ledger"))?;
        let auditor = self.connect_auditor()?;
        let mut records = 0;
        let mut refusals = 0;
        loop {
            let page = auditor.client.ask(ListRecordsRequest { from_seq: records, page_size: 500 }).await?.records;
            let Some(last) = page.last() else { break };
            records = last.seq + 1;
            refusals += page.iter().filter(|record| !record.was_carried_out()).count();
        }
        if refusals == 0 {
            return Err(Failure::failed(msg!("demo-refusals-not-recorded")));
        }
        self.narrator.print_success(&msg!("demo-ledger-counted", records, refusals))?;
        auditor.fetch_and_verify_consistency(early, auditor.fetch_verified_checkpoint().await?.1.head()).await?;
        self.narrator.print_success(&msg!("demo-ledger-consistent"))
    }

    /// Docks a card with a film of each numbered scene, and returns when the station has cleared it.
    async fn record_and_dock_films(&self, bay: u32, scenes: &[(u32, Subject)]) -> Result<Vec<Film>, Failure> {
        let station = StationFolder::for_cluster(&self.cluster);
        let system = clock::clock_and_random()?;
        let mut files = Vec::new();
        for &(number, subject) in scenes {
            // Each is a visit of its own, of the last hours.
            let start = system.clock.wall().plus_ms((i64::from(number) - 4) * 30 * MINUTE_MS);
            let shot = Shot { camera: create::DEVICE, subject, angle: Angle::Wide, start, seconds: FILM_SECONDS };
            let footage = shot.render_footage(&system);
            if number == 1 && !footage.is_video {
                self.narrator.print_line(&msg!("demo-without-ffmpeg"))?;
            }
            files.push((station::film_path_on_card(create::DEVICE, start, number, false), footage.bytes));
        }
        let tile = station.dock_card_and_wait(bay, &files).await?;
        if let Some(trouble) = tile.troubles.first() {
            let told = msg!("demo-bay", bay, state = tile.describe_state(), progress = tile.describe_progress());
            return Err(
                Failure::failed(told).or_hint(Message::english_prose(format!("{}: {}", trouble.cause, trouble.detail)))
            );
        }
        let films = scenes.iter().zip(&files);
        films
            .map(|((number, _), (_, bytes))| self.save_film_with_receipt(format!("film-{number}.mp4"), bytes, &station))
            .collect()
    }

    /// Puts a docked film on the stage, with the receipt that the station got for it.
    fn save_film_with_receipt(&self, name: String, bytes: &[u8], station: &StationFolder) -> Result<Film, Failure> {
        let folder = station.receipts_folder();
        let found = find_receipt_by_digest(&folder, &ItemDigest::new(blake3::hash(bytes).into()));
        let receipt = found.and_then(|path| fs::read(path.ok_or(io::ErrorKind::NotFound)?));
        let receipt = receipt.map_err(Failure::file_error_mapper("read", &folder))?;
        let verify = receipts::build_receipt_verifier(CustodyRecordParser, Some(self.policy.clone()));
        let item = verify(&receipt).map_err(Failure::failed)?.item;
        let path = self.stage.write_file(&name, bytes)?;
        self.stage.write_file(receipts::receipt_path_for(&path), &receipt)?;
        self.narrator.register_item_name(item, &name);
        Ok(Film { name, path, item })
    }

    async fn submit_request(&self, act: Act, film: &Film, fields: &[(&str, &str)]) -> Result<RequestId, Failure> {
        let mut fields: BTreeMap<_, _> = fields.iter().map(|&(name, value)| (name.into(), value.into())).collect();
        fields.insert("reason".to_owned(), self.render_message(&msg!("demo-hold-reason")));
        let asked = request!(SubmitRequestRequest { act: i32::from(act), item_ids: vec![film.item], fields });
        let submitted = self.connect_as(Role::Legal)?.ask(asked).await?.request.unwrap_or_default();
        Ok(convert::parse_text("request_id", &submitted.request_id)?)
    }

    /// Has a copy asked for, approved and handed out, and compares it with what was docked, byte by byte.
    async fn copy_out_and_compare(&self, film: &Film, folder: &str) -> Result<(), Failure> {
        let request = self.submit_request(Act::Copy, film, &[]).await?;
        self.connect_as(Role::Approver)?.approve_request(request).await?;
        let archivist = self.connect_as(Role::Archivist)?;
        let folder = self.stage.path(folder);
        let slip = retrieval_slip_fields(Role::Legal.name(), create::UNIT);
        let copied = Box::pin(archivist.copy_out(request, &slip, DigestsToCompare::Both, &folder, |_| {})).await?;
        let [copy] = copied.items.as_slice() else {
            return Err(Failure::failed(msg!("demo-copy-count-mismatch", request, count = copied.items.len())));
        };
        if read_file(&film.path)? != read_file(&copy.path)? {
            return Err(Failure::failed(msg!("demo-copy-differs", path = copy.path.display())));
        }
        Ok(())
    }

    async fn await_item_record(&self, film: &Film, act: &str) -> Result<bool, Failure> {
        let legal = self.connect_as(Role::Legal)?;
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
    async fn advance_clock_days(&self, days: i64) -> Result<(), Failure> {
        let asked = request!(AdvanceClockRequest {
            advance_ms: days * DAY_MS,
            reason: self.render_message(&msg!("demo-clock-reason"))
        });
        Ok(self.connect_as(Role::Ops)?.ask(asked).await.map(drop)?)
    }

    async fn propose_disposal(&self, film: &Film) -> Result<BatchId, Failure> {
        let items = vec![request!(ProposedItem { item_id: film.item })];
        let asked =
            request!(ProposeDisposalRequest { items, basis: self.render_message(&msg!("demo-disposal-basis")) });
        let proposed = self.connect_as(Role::Archivist)?.ask(asked).await?.disposal.unwrap_or_default();
        Ok(convert::parse_text("disposal_id", &proposed.disposal_id)?)
    }

    /// Has an approved batch erased and attested, and answers with its certificate.
    async fn execute_and_certify_disposal(&self, batch: BatchId) -> Result<Vec<u8>, Failure> {
        let custodian = self.connect_as(Role::Custodian)?;
        let watching = [Role::Inspector, Role::UnitHead];
        let supervisors = watching.map(|role| role.name().to_owned()).to_vec();
        custodian.sign_and_ask(request!(ExecuteDisposalRequest { disposal_id: batch, supervisors })).await?;
        // A signature before the end would be one more refusal in the ledger.
        let deadline = Instant::now() + TIMEOUT;
        while Instant::now() < deadline {
            let parts = custodian.ask(request!(ShowDisposalRequest { disposal_id: batch })).await?.parts;
            if parts.iter().all(|part| part.state() != Some(ErasureState::Pending)) {
                break;
            }
            sleep(POLL_INTERVAL).await;
        }
        for role in watching {
            self.connect_as(role)?.sign_and_ask(request!(SignDisposalRequest { disposal_id: batch })).await?;
        }
        loop {
            match custodian.fetch_disposal_certificate(&batch.to_string()).await.map_err(Failure::from) {
                Err(early) if early.reason() == Some(Reason::ReceiptPending) && Instant::now() < deadline => {}
                fetched => return fetched,
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// As `strongroom verify` does it: with the public keys, and without the cluster.
    fn verify_offline(&self, path: &Path) -> Result<VerifiedThing, Failure> {
        let asked =
            VerifyRequest { paths: vec![path.to_owned()], policy: Some(self.policy.clone()), ..Default::default() };
        asked
            .verify_all(&self.narrator.output(), &CustodyRecordParser)?
            .pop()
            .ok_or_else(|| not_proved_failure(path))?
            .outcome
    }

    /// What somebody in the story types.
    fn render_message(&self, message: &Message) -> String {
        self.narrator.output().lang.render(message)
    }

    fn connect_as(&self, role: Role) -> Result<Client, Failure> {
        Ok(Client::connect(&self.context, Some(role.name()))?)
    }

    fn connect_auditor(&self) -> Result<Auditor, Failure> {
        Auditor::connect(&self.context, Some(Role::Auditor.name()))
    }
}

/// The regulation's slip for each use names who receives the copy.
fn retrieval_slip_fields(person: &str, office: &str) -> BTreeMap<String, String> {
    [("applicant", person), ("applicant_unit", office)].map(|(name, value)| (name.to_owned(), value.to_owned())).into()
}

fn not_proved_failure(path: &Path) -> Failure {
    Failure::failed(msg!("demo-not-proved", path = path.display()))
}

fn read_file(path: &Path) -> Result<Vec<u8>, Failure> {
    fs::read(path).map_err(Failure::file_error_mapper("read", path))
}
