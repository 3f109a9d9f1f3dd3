//! Makes the package of an approved request.
//!
//! ```text
//!  fields, tools, discs, free space ─ a use is spent ─ the plan is fixed ─ each bag: files, manifests, record, carriers ─ end
//! ```
//! Every step can be done again, so a run that broke off is simply repeated.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use strongroom_client::copy_out::outgoing::OutgoingFolder;
use strongroom_client::report::Reporter;
use strongroom_client::{Client, Failure};
use strongroom_i18n::units::format_short_size;
use strongroom_package::check::BagRecordParser;
use strongroom_proto::package::OpenPackageRequest;
use strongroom_types::{Reason, RequestId, SessionId, msg};

use crate::bag::Assembly;
use crate::carrier::{self, BagFile};
use crate::papers::Papers;
use crate::part::{FinishedBag, Part};
use crate::plan::{self, Plan};
use crate::signature::AgencySigner;
use crate::stamp;

/// Which package to make, and on what.
#[derive(Debug)]
pub struct PackageOrder {
    pub request: RequestId,
    /// Folder to write to.
    pub to: PathBuf,
    /// Bytes of a disc, where it is cut into discs.
    pub disc: Option<u64>,
    /// Archives to write beside each bag.
    pub archives: Vec<BagFile>,
    pub no_forms: bool,
    pub no_playable: bool,
    /// Folder with the agency's own templates of forms.
    pub templates: Option<PathBuf>,
    /// Has each bag signed, before it is put on carriers.
    pub signing: Option<AgencySigner>,
}

impl PackageOrder {
    /// One folder without forms, which needs no other program.
    pub const fn without_extras(request: RequestId, to: PathBuf) -> Self {
        Self {
            request,
            to,
            disc: None,
            archives: Vec::new(),
            no_forms: true,
            no_playable: true,
            templates: None,
            signing: None,
        }
    }

    /// Makes every bag of the package. `policy` is the one that this machine trusts, `said` the fields that no record fills.
    pub async fn make_bags(
        &self,
        client: &Client,
        reporter: &dyn Reporter,
        records: &impl BagRecordParser,
        policy: Option<&str>,
        said: BTreeMap<String, String>,
    ) -> Result<Vec<FinishedBag>, Failure> {
        self.refuse_finished_package()?;
        let preview = plan::fetch_preview(client, reporter, self.request).await?;
        let is_first = preview.plan.is_empty();
        let mut plan = Plan::stored_or_new(&preview, !self.no_playable)?;
        if is_first && !self.no_forms {
            plan.papers = Some(Papers::fetch_and_check(client, self.request, said.clone()).await?);
        } else if !is_first {
            reporter.note(&reporter.render(&msg!("package-keeps-first-contents")));
        }
        if plan.papers.is_none() && !self.no_forms {
            reporter.note(&reporter.render(&msg!("package-begun-without-forms")));
        }
        let registered = match &plan.papers {
            Some(papers) => papers.register_fields(&said),
            None => said.clone(),
        };
        plan.to_bytes()?;
        self.check_tools(&plan)?;
        let parts = plan.cut_into_discs(self.request, self.disc)?;
        let mut outgoing = OutgoingFolder::open(client, self.request, &self.to)?;
        if let Err(failure) = self.check_space(&parts) {
            outgoing.release_if_unused()?;
            return Err(failure);
        }

        let mut may_begin_again = true;
        loop {
            let session = outgoing.begin_session(&registered).await?;
            let attempt = async {
                if is_first && !self.no_forms {
                    // Only now does the register say who hands out, and when.
                    let papers = Papers::fetch_and_check(client, self.request, said.clone()).await?;
                    plan.cut_into_discs(self.request, self.disc)?
                        .iter()
                        .try_for_each(|part| papers.final_forms(part).map(drop))?;
                    plan.papers = Some(papers);
                }
                let opened = client.ask(open_package_request(session, &plan)?).await?;
                let mut plan = Plan::from_bytes(&opened.plan)?;
                if let Some(papers) = &mut plan.papers {
                    papers.fill_new_fields(&said);
                }
                let request = self.request;
                let templates = self.templates.as_deref();
                let outgoing = &outgoing;
                let assembly =
                    Assembly { client, reporter, records, outgoing, request, session, opened, plan, templates, policy };
                self.write_bags_discs_and_archives(&assembly).await
            };
            let outcome = Box::pin(attempt).await;
            match outcome {
                // A session lasts a day.
                Err(failure) if may_begin_again && failure.reason() == Some(Reason::GrantEnded) => {
                    may_begin_again = false;
                    outgoing.abandon_session(session).await?;
                }
                Err(failure) => return Err(failure.or_hint(msg!("hint-rerun-to-resume-export"))),
                Ok(made) => {
                    outgoing.complete_session(session).await?;
                    return Ok(made);
                }
            }
        }
    }

    async fn write_bags_discs_and_archives(
        &self,
        assembly: &Assembly<'_, impl BagRecordParser>,
    ) -> Result<Vec<FinishedBag>, Failure> {
        let &Assembly { reporter, templates, ref opened, ref plan, .. } = assembly;
        let mut all = Vec::new();
        for part in plan.cut_into_discs(self.request, self.disc)? {
            let mut made = assembly.write_bag(&part, self.to.join(&part.name)).await?;
            if let Some(signing) = &self.signing {
                signing.sign_package(&made.folder).await?;
            }
            if !opened.time_authority_url.is_empty() {
                let certificate = opened.time_authority_certificate.as_bytes();
                if let Err(failure) = stamp::add_time_stamp(&made.folder, &opened.time_authority_url, certificate).await
                {
                    reporter.note(&reporter.render(&msg!("package-left-without-timestamp", error = failure.message())));
                }
            }
            if let Some(papers) = &plan.papers {
                for (name, pdf) in
                    papers.render_papers_beside_bag(templates, &opened.receiver, &part, &made, self.disc).await?
                {
                    let path = self.to.join(name);
                    OutgoingFolder::put_file(&path, &pdf)?;
                    made.beside.push(path);
                }
            }
            for archive in &self.archives {
                made.beside.push(archive.write_archive(reporter, &made.folder, assembly.made_at())?);
            }
            if let Some(disc_bytes) = self.disc {
                made.beside.push(carrier::write_disc_image(reporter, &made.folder, disc_bytes)?);
            }
            all.push(made);
        }
        Ok(all)
    }

    /// Typing the command once too often must not spend a use.
    pub fn refuse_finished_package(&self) -> Result<(), Failure> {
        let request = self.request.to_string();
        let is_there = self.request_paths_in_destination().next().is_some();
        if is_there && !OutgoingFolder::has_interrupted_run(&self.to) {
            let message = msg!("package-already-in-folder", path = self.to.display(), request);
            return Err(Failure::usage(message).or_hint(msg!("hint-choose-empty-folder")));
        }
        Ok(())
    }

    /// The folder's entries that belong to this request.
    fn request_paths_in_destination(&self) -> impl Iterator<Item = PathBuf> {
        let request = self.request.to_string();
        let is_own = move |entry: &fs::DirEntry| {
            let name = entry.file_name().to_string_lossy().into_owned();
            name.strip_prefix(&request).is_some_and(|rest| !rest.starts_with(|next: char| next.is_ascii_digit()))
        };
        fs::read_dir(&self.to).into_iter().flatten().flatten().filter(is_own).map(|entry| entry.path())
    }

    fn check_tools(&self, plan: &Plan) -> Result<(), Failure> {
        if plan.papers.is_some() {
            strongroom_forms::Printer::find(self.templates.as_deref())?;
        }
        if self.archives.contains(&BagFile::ZipGbk) {
            plan.items.iter().try_for_each(|item| carrier::encode_gbk(&item.path).map(drop))?;
        }
        if self.disc.is_some() { carrier::require_disc_imager() } else { Ok(()) }
    }

    /// The files of an earlier run are credited. A finished carrier is written again beside itself, so the largest needs room.
    fn bytes_still_needed(&self, total_bytes: u64) -> Result<u64, Failure> {
        let mut written = 0_u64;
        let mut largest = 0_u64;
        for path in self.request_paths_in_destination() {
            if path.is_dir() {
                written += carrier::list_files(&path)?.values().sum::<u64>();
            } else {
                let size_bytes = fs::metadata(&path).map_err(Failure::file_error_mapper("read", &path))?.len();
                written += size_bytes;
                if path.extension().is_none_or(|ending| ending != "part") {
                    largest = largest.max(size_bytes);
                }
            }
        }
        Ok(total_bytes.saturating_sub(written).max(largest))
    }

    fn check_space(&self, parts: &[Part]) -> Result<(), Failure> {
        let carriers = self.archives.len() as u64 + u64::from(self.disc.is_some());
        let needed = self.bytes_still_needed(parts.iter().map(|part| part.bytes_max).sum::<u64>() * (1 + carriers))?;
        let to = self.to.display();
        let space = rustix::fs::statvfs(&self.to)
            .map_err(|error| Failure::file_error_mapper("read", &self.to)(error.into()))?;
        let free = space.f_bavail.saturating_mul(space.f_frsize);
        // Some network file systems say 0 of everything.
        if space.f_blocks > 0 && free < needed {
            let message = msg!(
                "package-space-insufficient",
                needed = format_short_size(needed),
                path = to,
                free = format_short_size(free)
            );
            return Err(Failure::failed(message).or_hint(msg!("hint-free-space-for-package")));
        }
        let is_large = |bytes: u64| bytes > u64::from(u32::MAX);
        let has_large = |part: &Part| {
            (carriers > 0 && is_large(part.bytes_max)) || part.items.iter().any(|item| is_large(item.size_bytes))
        };
        if parts.iter().any(has_large) && is_fat_file_system(&self.to) {
            return Err(Failure::failed(msg!("package-exceeds-fat32-limit", path = to))
                .or_hint(msg!("hint-free-space-for-package")));
        }
        Ok(())
    }
}

fn open_package_request(session: SessionId, plan: &Plan) -> Result<OpenPackageRequest, Failure> {
    Ok(OpenPackageRequest { session_id: session.into(), plan: plan.to_bytes()?.into(), ..Default::default() })
}

fn is_fat_file_system(folder: &Path) -> bool {
    rustix::fs::statfs(folder).is_ok_and(|found| found.f_type == libc::MSDOS_SUPER_MAGIC)
}

#[cfg(test)]
mod tests {
    use super::{PackageOrder, RequestId, fs};

    #[test]
    fn carriers_of_an_earlier_run_are_credited() {
        let to = tempfile::tempdir().unwrap();
        for name in ["REQ-1_1-3.iso", "REQ-1_2-3.iso", "REQ-1_3-3.iso.part", "REQ-10.iso"] {
            fs::write(to.path().join(name), [0_u8; 100]).unwrap();
        }
        let make = PackageOrder::without_extras(RequestId(1), to.path().to_owned());
        assert_eq!(make.bytes_still_needed(1000).ok(), Some(700));
        assert_eq!(make.bytes_still_needed(310).ok(), Some(100));
    }
}
