//! Writes one bag (`docs/formats.md`). An item is hashed once, as it arrives; nothing large is held in memory.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use sha2::{Digest, Sha256};
use strongroom_client::copy_out::outgoing::OutgoingFolder;
use strongroom_client::report::Reporter;
use strongroom_client::{Client, Failure};
use strongroom_i18n::text_file;
use strongroom_ledger::{Policy, PolicyFingerprint};
use strongroom_package::bag::{self, BagProof, Contents, ContentsItem, History};
use strongroom_package::check::{self, BagRecordParser, Fault, Folder, ReaderInputs};
use strongroom_package::{FileDigests, Receipt, agency, page, stamp, verify_receipt};
use strongroom_proto::access::GrantedItem;
use strongroom_proto::package::{FetchItemProofsRequest, OpenPackageResponse, RecordPackageRequest};
use strongroom_proto::request;
use strongroom_types::{CHINA, RequestId, SessionId, Sha256Digest, UnixMillis, limits, msg, with_causes};

use crate::carrier;
use crate::part::{FinishedBag, Part};
use crate::plan::Plan;
use crate::playable;

/// The inputs that all bags of a package share.
pub(crate) struct Assembly<'a, R> {
    pub(crate) client: &'a Client,
    pub(crate) reporter: &'a dyn Reporter,
    pub(crate) records: &'a R,
    pub(crate) outgoing: &'a OutgoingFolder<'a>,
    pub(crate) request: RequestId,
    pub(crate) session: SessionId,
    pub(crate) opened: OpenPackageResponse,
    pub(crate) plan: Plan,
    pub(crate) templates: Option<&'a Path>,
    /// The policy that this machine trusts.
    pub(crate) policy: Option<&'a str>,
}

impl<R: BagRecordParser> Assembly<'_, R> {
    pub(crate) async fn write_bag(&self, part: &Part, folder: PathBuf) -> Result<FinishedBag, Failure> {
        // The policy of the receipts: a later one could not vouch for them.
        let policy = Policy::parse_canonical(&self.opened.policy).map_err(invalid_proof_failure)?.fingerprint();
        if let Some(digest) = self.digest_of_finished_bag(part, &folder, policy)? {
            let record = self.record_digest(part, digest).await?.evidence.leaf.seq;
            return Ok(FinishedBag { folder, digest, policy, record, beside: Vec::new() });
        }
        let mut files = Files { folder, listed: BTreeMap::new() };
        let mut shared = BTreeSet::new();
        for item in &part.items {
            self.write_proofs(&mut files, item, &mut shared).await?;
        }
        let forms = async {
            match &self.plan.papers {
                Some(papers) => papers.render_files_inside_bag(self.templates, part).await,
                None => Ok(Vec::new()),
            }
        };
        let (forms, ()) =
            futures::future::try_join(Box::pin(forms), Box::pin(self.write_items(&mut files, part))).await?;
        for (name, bytes) in forms {
            files.write_and_list_file(&format!("data/forms/{name}"), &bytes)?;
        }
        Box::pin(self.write_playable_copies(&mut files, part)).await?;
        files.write_and_list_file(bag::CONTENTS, &bag::to_pretty_json(&self.contents(part)))?;
        self.write_tag_files(&mut files, part)?;
        let digest =
            files.write_and_list_file(bag::TAG_MANIFEST, files.render_manifest(|path| !is_payload(path)).as_bytes())?;
        files.refuse_foreign_files()?;
        let proof = self.record_digest(part, digest).await?;
        files.write_and_list_file(bag::TLOG_PROOF, proof.evidence.proof.to_string().as_bytes())?;
        files.write_and_list_file(bag::PROOF, &proof.to_bytes())?;
        verify_bag_as_receiver(self.records, &files.folder, part)?;
        let record = proof.evidence.leaf.seq;
        Ok(FinishedBag { folder: files.folder, digest, policy, record, beside: Vec::new() })
    }

    /// The digest of this bag, if an earlier run has finished it. It may be stamped, signed or burnt, and another release or
    /// template would give it another digest.
    fn digest_of_finished_bag(
        &self,
        part: &Part,
        top: &Path,
        policy: PolicyFingerprint,
    ) -> Result<Option<Sha256Digest>, Failure> {
        if !top.join(bag::PROOF).exists() {
            return Ok(None);
        }
        let folder = Folder::scan_files(top).map_err(Failure::file_error_mapper("read", top))?;
        let bar = self.reporter.bytes(&part.name, folder.total_size_bytes());
        let given = ReaderInputs { policy: Some(policy), ..ReaderInputs::default() };
        let was_added =
            |(path, fault): (&String, &Fault)| matches!(fault, Fault::Unlisted) || is_stamp_or_signature(path);
        let facts = match check::verify_package(&folder, given, self.records, &|bytes| bar.advance(bytes)) {
            Ok(report) => report.facts,
            // Only a damaged bag is written again.
            Err(faults) => match faults.keys().next() {
                Some(path) if faults.iter().all(was_added) => return Err(foreign_file_failure(&top.join(path))),
                _ => return Ok(None),
            },
        };
        let items: BTreeSet<_> = part.items.iter().map(|item| item.item).collect();
        let wanted = (self.request, u64::from(part.number), u64::from(part.count), items);
        Ok(((facts.request, facts.bag, facts.bags, facts.items) == wanted).then_some(facts.digest))
    }

    /// Time of the first assembly.
    pub(crate) fn made_at(&self) -> jiff::Timestamp {
        jiff::Timestamp::from_millisecond(self.opened.made_at_unix_ms).unwrap_or_default()
    }

    /// `shared` are the records that have a file of their own in this bag.
    async fn write_proofs(
        &self,
        files: &mut Files,
        item: &ContentsItem,
        shared: &mut BTreeSet<u64>,
    ) -> Result<(), Failure> {
        let mut history = History { format: History::FORMAT.to_owned(), item: item.item, records: Vec::new() };
        let mut asked = FetchItemProofsRequest {
            session_id: self.session.into(),
            item_id: item.item.into(),
            from_record_seq: 0,
            known_record_seqs: shared.iter().rev().take(limits::PAGE_ROWS_MAX).copied().collect(),
        };
        let mut history_bytes = 0;
        let bytes = loop {
            let page = self.client.ask(asked.clone()).await?;
            history_bytes += page.history.len() as u64;
            if history_bytes > check::TEXT_BYTES_MAX {
                return Err(Failure::failed(msg!("node-proof-invalid")));
            }
            history
                .records
                .extend(serde_json::from_slice::<History>(&page.history).map_err(invalid_proof_failure)?.records);
            if page.next_record_seq <= asked.from_record_seq {
                break page.receipt;
            }
            asked.from_record_seq = page.next_record_seq;
        };
        let sealed = verify_receipt(&bytes, None, None, self.records).map_err(invalid_proof_failure)?.facts;
        let receipt = Receipt::parse_canonical(&bytes, self.records).map_err(invalid_proof_failure)?;
        if (sealed.item, sealed.sha256) != (item.item, item.sha256)
            || receipt.seal_record().policy.to_string() != self.opened.policy
        {
            return Err(Failure::failed(msg!("node-proof-invalid")));
        }
        for record in history.records.iter_mut().filter(|record| record.is_large()) {
            if shared.insert(record.seq) {
                files.write_and_list_file(&bag::shared_record_path(record.seq), &bag::to_pretty_json(record))?;
            }
            *record = record.clone().into_shared_reference();
        }
        files.write_and_list_file(&bag::receipt_path(item.item), &bytes)?;
        files.write_and_list_file(
            &bag::tlog_proof_path(item.item),
            receipt.seal_record().proof.to_string().as_bytes(),
        )?;
        files.write_and_list_file(&bag::history_path(item.item), &bag::to_pretty_json(&history)).map(drop)
    }

    async fn write_items(&self, files: &mut Files, part: &Part) -> Result<(), Failure> {
        let bar = self.reporter.bytes(&part.name, part.items.iter().map(|item| item.size_bytes).sum());
        let mut before = 0;
        for item in &part.items {
            let &ContentsItem { size_bytes, blake3, sha256, .. } = item;
            let granted = request!(GrantedItem { item_id: item.item, size_bytes, blake3, sha256 });
            let path = files.folder.join(&item.path);
            self.outgoing
                .download_item(self.session, &granted, &path, &mut |done| bar.set_position(before + done))
                .await?;
            files.listed.insert(item.path.clone(), (item.sha256, item.size_bytes));
            before += item.size_bytes;
        }
        Ok(())
    }

    /// A copy that cannot be made keeps no original from its court.
    async fn write_playable_copies(&self, files: &mut Files, part: &Part) -> Result<(), Failure> {
        let note = |message| self.reporter.note(&self.reporter.render(&message));
        for item in part.items.iter().filter(|item| playable::copy_size_limit(item) > 0) {
            note(msg!("package-making-playable-copy", path = item.path));
            match playable::make_copy(&files.folder, item).await {
                Ok((path, left_out)) => {
                    left_out.into_iter().for_each(note);
                    let file = files.folder.join(&path);
                    let read = std::fs::File::open(&file).and_then(|mut file| FileDigests::from_reader(&mut file));
                    let found = read.map_err(Failure::file_error_mapper("read", &file))?;
                    files.listed.insert(path, (found.sha256, found.size_bytes));
                }
                Err(failure) => {
                    note(msg!("package-without-playable-copy", path = item.path, error = failure.message()))
                }
            }
        }
        Ok(())
    }

    fn contents(&self, part: &Part) -> Contents {
        Contents {
            format: Contents::FORMAT.to_owned(),
            cluster: self.client.cluster(),
            request: self.request,
            receiver: self.opened.receiver.clone(),
            cases: self.plan.cases.clone(),
            made_at: UnixMillis(self.opened.made_at_unix_ms).to_string(),
            bag: part.number,
            bags: part.count,
            items: part.items.clone(),
        }
    }

    fn write_tag_files(&self, files: &mut Files, part: &Part) -> Result<(), Failure> {
        let sizes: Vec<_> =
            files.listed.iter().filter(|(path, _)| is_payload(path)).map(|(_, (_, size))| *size).collect();
        let group = if self.plan.cases.is_empty() { self.request.to_string() } else { self.plan.cases.join(", ") };
        let info = [
            ("External-Identifier", self.request.to_string()),
            ("Bag-Group-Identifier", group),
            ("Bag-Count", [part.number.to_string(), part.count.to_string()].join(" of ")),
            ("Bagging-Date", CHINA.to_datetime(self.made_at()).date().to_string()),
            ("Payload-Oxum", format!("{}.{}", sizes.iter().sum::<u64>(), sizes.len())),
        ];
        let sm3 = part.items.iter().filter_map(|item| Some(manifest_line(item.about.get("sm3")?, &item.path)));
        let texts = [
            (
                bag::DECLARATION,
                render_tag_lines(&[
                    ("BagIt-Version", "1.0".to_owned()),
                    ("Tag-File-Character-Encoding", "UTF-8".to_owned()),
                ]),
            ),
            (bag::INFO, render_tag_lines(&info)),
            (bag::MANIFEST, files.render_manifest(is_payload)),
            (bag::POLICY, self.opened.policy.clone()),
            ("B3SUMS", part.items.iter().map(|item| manifest_line(&item.blake3, &item.path)).collect()),
            ("SM3SUMS", sm3.collect()),
        ];
        for (path, text) in texts.iter().filter(|(_, text)| !text.is_empty()) {
            files.write_and_list_file(path, text.as_bytes())?;
        }
        for (path, bytes) in page::verifier_files() {
            files.write_and_list_file(&path, &bytes)?;
        }
        files.write_and_list_file(bag::CHECKPOINT, &self.opened.checkpoint).map(drop)
    }

    /// Has the digest recorded, and believes the proof only after checking it.
    async fn record_digest(&self, part: &Part, digest: Sha256Digest) -> Result<BagProof, Failure> {
        let item_ids = part.items.iter().map(|item| item.item).collect::<Vec<_>>();
        let bag = part.number;
        let bags = part.count;
        let asked = request!(RecordPackageRequest { session_id: self.session, digest, item_ids, bag, bags });
        let proof = BagProof::parse_canonical(&self.client.ask(asked).await?.proof).map_err(invalid_proof_failure)?;
        proof.verify(self.records).map_err(invalid_proof_failure)?;
        let is_in_chain = |text: &str| proof.policies().any(|policy| policy.to_string() == text);
        let recorded = self.records.bag(&proof.evidence.record).map_err(invalid_proof_failure)?;
        let holds = recorded.digest == digest && is_in_chain(&self.opened.policy);
        if !holds {
            return Err(Failure::failed(msg!("node-proof-invalid")));
        }
        // No failure: a package that is made again keeps its policy, and this machine may have a later one.
        if !self.policy.is_none_or(is_in_chain) {
            self.reporter.note(&self.reporter.render(&msg!("package-under-other-policy")));
        }
        Ok(proof)
    }
}

/// The files of a bag, each with SHA-256 and size.
struct Files {
    folder: PathBuf,
    listed: BTreeMap<String, (Sha256Digest, u64)>,
}

impl Files {
    fn write_and_list_file(&mut self, path: &str, bytes: &[u8]) -> Result<Sha256Digest, Failure> {
        OutgoingFolder::put_file(&self.folder.join(path), bytes)?;
        let digest = Sha256Digest::new(Sha256::digest(bytes).into());
        self.listed.insert(path.to_owned(), (digest, bytes.len() as u64));
        Ok(digest)
    }

    fn render_manifest(&self, lists: fn(&str) -> bool) -> String {
        self.listed
            .iter()
            .filter(|(path, _)| lists(path))
            .map(|(path, (digest, _))| manifest_line(digest, path))
            .collect()
    }

    /// A file that somebody put there, or that a run with other options left, would go out with the package.
    fn refuse_foreign_files(&self) -> Result<(), Failure> {
        let manifest = crate::added::read_tag_manifest(&self.folder)?;
        let is_of_it = |path: &str, bytes: Vec<u8>| match path.starts_with(check::STAMPS) {
            true => stamp::verify(&bytes, stamp::Imprint::by_hashing_bytes(&manifest), None, None).is_ok(),
            false => agency::verify_signature_file(&bytes, &manifest, None).is_ok(),
        };
        let comes_later = |path: &str| match is_stamp_or_signature(path) {
            true => text_file::read_bytes(self.folder.join(path)).is_ok_and(|bytes| is_of_it(path, bytes)),
            false => [bag::PROOF, bag::TLOG_PROOF].iter().any(|own| path.starts_with(own)),
        };
        match carrier::list_files(&self.folder)?
            .keys()
            .find(|path| !self.listed.contains_key(*path) && !comes_later(path))
        {
            None => Ok(()),
            Some(path) => Err(foreign_file_failure(&self.folder.join(path))),
        }
    }
}

/// Histories and checkpoint are one node's word. If the bag fails, that is to be known here, while the use is not spent.
fn verify_bag_as_receiver(records: &impl BagRecordParser, top: &Path, part: &Part) -> Result<(), Failure> {
    let hashed = |item: &ContentsItem| {
        (item.path.clone(), FileDigests { size_bytes: item.size_bytes, blake3: item.blake3, sha256: item.sha256 })
    };
    let folder = Folder::scan_files(top)
        .map_err(Failure::file_error_mapper("read", top))?
        .with_known_digests(part.items.iter().map(hashed).collect());
    match check::verify_package(&folder, ReaderInputs::default(), records, &|_| {})
        .err()
        .and_then(|mut all| all.pop_first())
    {
        Some((path, fault)) => Err(Failure::from_operation_and_cause(
            msg!("path-verification-failed", path = top.join(path)),
            with_causes!(fault),
        )),
        None => Ok(()),
    }
}

fn foreign_file_failure(path: &Path) -> Failure {
    Failure::failed(msg!("package-foreign-file", path = path.display())).or_hint(msg!("hint-move-foreign-file"))
}

fn is_stamp_or_signature(path: &str) -> bool {
    path.starts_with(check::STAMPS) || path.starts_with(agency::SIGNATURES)
}

fn invalid_proof_failure(error: impl std::error::Error) -> Failure {
    Failure::from_operation_and_cause(msg!("node-proof-invalid"), with_causes!(error))
}

fn is_payload(path: &str) -> bool {
    path.starts_with("data/")
}

fn manifest_line(digest: &dyn std::fmt::Display, path: &str) -> String {
    format!("{digest}  {path}\n")
}

fn render_tag_lines(tags: &[(&str, String)]) -> String {
    tags.iter().map(|(name, text)| format!("{name}: {text}\n")).collect()
}
