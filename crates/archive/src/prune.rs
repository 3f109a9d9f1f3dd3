//! Deletes older states of the metadata when their locks end, unless another history may need them.
//!
//! Item keys are only in those states, never in a pack. So a key has left the archive once every part that may hold it
//! is deleted. An erasure is reported only after a listing has shown that.

use std::collections::{BTreeMap, BTreeSet};

use strongroom_custody::{
    archive::{
        forks::{self, FORKS_MAX},
        notes::ArchiveEvent,
    },
    registers::freeze,
};
use strongroom_types::{RecordSeq, UnixMillis};

use crate::{
    history::{HeadName, HistoryId, Lineage},
    site::{FAILURES_MAX, Site},
    stop::Stop,
    targets::{LISTED_MAX, Object},
};

#[derive(Default)]
pub(crate) struct Pruner {
    /// For parts that a head of ours has listed, the `clean` of the last such head.
    clean: BTreeMap<String, RecordSeq>,
    /// Cached lock expiry times of the objects that await deletion.
    locks: BTreeMap<Object, UnixMillis>,
    /// Whether extra, urgent heads could make a listing too long.
    pub(crate) is_crowded: bool,
}

/// The heads in an archive.
pub(crate) struct Survey {
    heads: Vec<Object>,
    /// The heads of histories that the legal office and the agency's head have discarded.
    discarded: Vec<Object>,
    /// Whether this cluster descends from every head that is not discarded, and no fork is still open.
    pub(crate) is_alone: bool,
}

/// Lists the heads, and commits which other histories they show.
pub(crate) async fn survey_and_record_forks(site: &Site) -> Result<Survey, Stop> {
    let heads: Vec<_> =
        site.target.list(&site.names.heads_prefix()).await?.into_iter().map(|(object, _)| object).collect();
    if heads.is_empty() {
        return Err(site.archive_absent_refusal().into());
    }
    // After the listing, so that these rows know every record of a head that another voter wrote.
    let lineage = Lineage::read(&*site.host.catalog.read().await?)?;
    let states = || heads.iter().filter_map(|head| Some((head, HeadName::parse(&head.name)?.position)));
    let tips: BTreeMap<_, _> =
        lineage.find_forks(states().map(|(_, state)| state)).into_iter().take(FORKS_MAX).collect();
    let known = site.snapshot_and_row()?.1.forks;
    if forks::forks_after_listing(&known, &tips) != known {
        site.commit_event(ArchiveEvent::Forks(tips)).await?;
    }
    let mut discarded = Vec::new();
    let known = site.snapshot_and_row()?.1.forks;
    // The parts and packs of a history whose heads have vanished may still be of use.
    let mut is_alone = known.values().all(forks::Fork::is_discarded);
    for (head, state) in states().filter(|(_, state)| !lineage.descends_from(state)) {
        match known.get(&state.history.to_string()) {
            Some(fork) if fork.is_discarded() && fork.is_tip_at_or_after(state.records, state.at) => {
                discarded.push(head.clone())
            }
            Some(_) | None => is_alone = false,
        }
    }
    Ok(Survey { heads, discarded, is_alone })
}

impl Pruner {
    /// Deletes every unlocked head and part that is not `needed` by the newest head, and reports the erasures that this
    /// completes.
    pub(crate) async fn prune(
        &mut self,
        site: &Site,
        needed: &BTreeSet<String>,
        (history, mut clean): (&HistoryId, RecordSeq),
    ) -> Result<(), Stop> {
        self.clean.extend(needed.iter().map(|name| (name.clone(), clean)));
        // List the parts first: a part that another history writes meanwhile is then either unlisted or locked.
        let parts = site.target.list(&site.names.parts_prefix()).await?;
        let survey = survey_and_record_forks(site).await?;
        self.is_crowded = parts.len() > LISTED_MAX / 4 * 3;
        let listed: Vec<_> = survey.heads.into_iter().chain(parts.into_iter().map(|(object, _)| object)).collect();
        let names: BTreeSet<_> = listed.iter().map(|object| &object.name).collect();
        // The listing of an empty mount point would show every key as erased.
        if !needed.iter().all(|name| names.contains(name)) {
            return Err(site.archive_absent_refusal().into());
        }
        self.clean.retain(|name, _| names.contains(name));
        self.locks.retain(|object, _| names.contains(&object.name));
        // Delete nothing after a restore until people have confirmed that it was the right one.
        if freeze::current_freeze(&*site.snapshot_and_row()?.0)?.is_some() {
            return Ok(());
        }
        // Histories share parts, and those under another key cannot be told apart.
        let deletable = if survey.is_alone { &listed } else { &survey.discarded };
        let mut failures = Vec::new();
        let latest = site.latest_plausible_key_lock()?;
        for object in deletable.iter().filter(|object| !needed.contains(&object.name)) {
            match self.delete_if_unlocked(site, object, latest).await {
                Ok(false) if object.name.starts_with(&site.names.parts_prefix()) => {
                    let known = self.clean.get(&object.name).copied();
                    clean = clean
                        .min(known.unwrap_or_else(|| site.names.parse_keys_erased_before_seq(history, &object.name)));
                }
                Ok(_) => {}
                Err(stop) => failures.push(stop),
            }
            if failures.len() >= FAILURES_MAX {
                break;
            }
        }
        failures.into_iter().next().map_or(Ok(()), Err)?;
        if survey.is_alone && survey.discarded.is_empty() && would_complete_erasure(site, clean)? {
            site.require_archive_present().await?;
            site.commit_event(ArchiveEvent::Erased(clean)).await?;
        }
        Ok(())
    }

    /// Deletes an object if its lock has ended, and returns whether it did. An object that has vanished counts as
    /// deleted only once a listing lacks it. A lock beyond `latest` is counted anew from now.
    async fn delete_if_unlocked(
        &mut self,
        site: &Site,
        object: &Object,
        latest: Option<UnixMillis>,
    ) -> Result<bool, Stop> {
        let is_false = |until: UnixMillis| latest.is_some_and(|latest| until > latest);
        let until = match self.locks.get(object) {
            Some(until) if *until >= site.now_for_locks() && !is_false(*until) => return Ok(false),
            Some(_) | None => site.target.locked_until(object).await?,
        };
        let Some(mut until) = until else { return Ok(false) };
        if is_false(until) {
            until = site.now_for_locks().plus_ms(site.settings.key_lock_ms);
            site.target.shorten(object, until).await?;
        }
        self.locks.insert(object.clone(), until);
        Ok(until < site.now_for_locks() && site.target.delete(object).await?)
    }
}

/// Whether the rules would take an erasure as done, now that the archive has no key that was erased before `clean`.
fn would_complete_erasure(site: &Site, clean: RecordSeq) -> Result<bool, Stop> {
    let (_, row) = site.snapshot_and_row()?;
    Ok(row.erasures.first().is_some_and(|erasure| erasure.first < clean))
}
