//! The version of the rules that a cluster decides by, and what differs between versions.
//!
//! | version | change |
//! |---|---|
//! | 1 | Records hold English sentences. |
//! | 2 | Records hold message ids with arguments, so that wording is no part of the rules. |
//! | 3 | Losses are marked, recovered or written off. A restore voids approvals and freezes disposal. Disks can change nodes. Items have media facts and corrections. |
//! | 4 | Stations report, clear devices and bring important marks. Dockings count by their own time, also when entered late. Names and labels that look alike are the same. More forms of passkey signatures, time-stamps and addresses count. People may view what they must label, approve or attest. Items are copied to off-site archives. Senders and units have quotas. Batches of disposal form series. |
//!
//! Version 5:
//!
//! - A new cluster starts on the version that its genesis file names.
//! - A report of a bad shard that arrives after its repair is dropped.
//! - Every part goes by one standing of an item: open requests keep it, a secret ends earlier grants and stays out of archives, and its bytes are known again when it is gone.
//! - Stations and consoles register their copies.
//! - Footage follows its camera's number.
//! - People can be replaced in a disposal.
//! - Narrow footage is re-encoded.
//! - Archives know other histories, drills and decisions that are not off-site.
//! - A restore leaves numbers out, and what was erased before it can be quarantined.
//! - An announced length must fit its quotas.
//! - Maintenance holds a rebuild back.
//! - A new node may have the names of a lost one.
//! - A jump of most clocks is recorded.
//! - A recording that is gone leaves its times, and has no deadline if it comes back.
//! - A register takes a blank label for none.
//! - Whoever had a camera may view a visit that was confirmed afterwards, or disown a recording.
//! - People are registered by the list.
//! - Fields of papers are known by their words.
//! - A derived item can be withdrawn, and a masked copy has one track of each kind.
//! - A later chapter that has only the time of the first is a finding.
//! - The idle timeout of logins is a setting.
//! - A case system posts matters, which tag recordings.
//! - An old store is taken over.
//! - People log in through an OpenID provider.
//! - Records name source addresses.
//! - A package loses its plan with its first item.
//! - Time-stamps may use SM2.
//! - A read-back counts all damage that is found while it runs.
//! - Open tasks have an index, and so has the start of what reports count.
//!
//! Version 6:
//!
//! - A recording may have dark and silent stretches, which are findings of the item.
//! - What keeps or restricts one member of a recording does so for all, and a removal names them all.
//! - A companion that comes without its film is tied to it by name. A part shares its film's quarantine.
//! - No camera is registered under another's number.
//! - Restrictions add up, and each kind has its offices. Those that were overwritten are restored.
//! - A hold matches all that the catalogue has shown, by the search's words. More holds by query can stand.
//! - A hold or a trigger on an item reaches an activity that is named later.
//! - Open questions keep an item. An execution's record names the members that stay.
//! - A removal lists the copies of members that are gone, and names their receivers.
//! - A unit that takes a case over reaches the parts of its evidence. A proposed correction ends no view.
//! - A waiting signature ends with its signer's access. A revocation ends the approvals of requests, disposals and removals too.
//! - Footage is filed under the unit that had its camera, and its holds and minimum apply. Any station serves any camera.
//! - A register names as recorder whoever had the camera, if that is known. People may enter another name beside it.
//! - A device moves to another unit, and two people refile footage.
//! - A password at the OpenID provider opens one login. Two people can admit a provider without `auth_time`.
//! - A hold beyond the limit is a recorded refusal. A small upload that is tried again with its shards is none.
//! - A month's report is issued and corrected.
//! - Nodes share the read-back of an archive.
//! - Items of one name are numbered in the order of recording. A package's receipt says when it was handed over.
//! - Views are remembered, and an approver or else the executor must have opened a masked copy.
//! - A matter's officers are matched by card first, and a shared name is a doubt. A card is registered once.
//! - What a person attaches to a matter is bound a day later. A merger binds what named the other unit's matter.
//! - No label outlasts its matter's word. A wrong binding's notice names item and case. A damaged number is no case.
//! - Indexes are filled between ticks too, and a removal does not wait for them. A gone film's restriction reaches its companions.
//! - A companion is not read while a restriction of its film may not have reached it.
//! - While the freeze after a restore lasts, footage is read only under a request.
//! - An erasure waits only for its items' disks. A series, and whatever has many parts, is attested in one record.
//!
//! Version 7:
//!
//! - The shards of a small original that was not sealed are erased.
//! - A restriction is known by its record alone, and classes and triggers add up. What earlier rules overwrote is restored.
//! - The cluster ties a companion to every film that fits any camera, name and time that either has had, whatever its sender said.
//! - A camera's seal restricts what is filed under it later, and outlasts a report of its loss.
//! - One test ends every decision: a revoked signer or key, a disowned signature, a restore, or a later restriction. A view ends with its right.
//! - Binding an item again withdraws the correction that waits. An extension is compared with the terms that will stay.
//! - A unit goes on reaching the evidence of its own case after a refiling.
//! - The holds and terms of a removed item go on keeping the rest of its recording, and so does a hold that names it.
//! - A sealed camera keeps its numbers. A companion of several films is released only with all of them.
//! - No part is opened before its film. A later binding takes an item out of its disposal.
//! - All spellings of an activity are kept together. A hold that is widened beyond its unit is the agency's.
//! - A file that its name calls a companion is matched to no matter by itself.
//! - A companion that comes back is marked, is not late, and keeps its first retention.
//! - A hold that names a disposed item covers its footage when that comes back. A removal records a triggered activity.
//! - A sender who checks the file of a removed secret is a sighting.
//! - Archives count an erasure as done while an earlier series runs. A lost disk that erases in time joins the attestation.
//! - Any report of a disk that was closed as lost ends that closure.
//! - The execution of a joint attestation has no counts of 0, so verifiers up to 0.2.0 decline its certificate.
//! - An erasure waits for the disks and replicas that have left the cluster, until two people have signed their fate.
//! - After a restore, earlier items are not read, recovered or marked as lost until every disk has said what it erased.
//! - While the freeze after a restore lasts, operators and security officers can compare certificates too.
//! - No request opens a secret that a compared certificate calls removed, also once its quarantine is released.
//! - A node completes the description of a file that its sender has not looked into. A name that begins with another camera's number is a finding.
//! - A time that a recording of unknown length or time may cover is counted apart from gaps. Dark and silent stretches can be corrected.
//! - Two people correct the camera of an item. A camera's move can be backdated.
//! - A person's card can be added or replaced. A replaced card still names its holder in matters.
//! - A lost slot is rebuilt behind the line that has least to carry. New volumes mix the districts.
//! - Whoever is to approve a request gets the previews of its items.
//! - Each item of an approved viewing has the uses of the profile.
//! - A recording that was sent again meets its activity's deadline by its first seal.
//! - An item that joins an activity brings its long-term questions along, so a visit is asked about once.
//! - A request lists its executors' views of masked copies.
//! - A register does not take the first of several officers for the one who recorded.
//! - A register keeps a recording's labelled place, people and model beside what is typed. Its fields can be named by any form's words.
//! - The refusal of a colleague's recording, and that of an approval which is not needed any more, give their real causes.
//! - A refusal names a targeted inspection with one `#`.
//! - A file that is named for a sealed camera is restricted, whichever camera its sender names.
//! - The `usb-` before a serial number counts in any case and width.
//! - A moved camera's companion takes the unit of its film, also if it has no time and its sender names no film.
//! - A preview that comes again beside a film that never went is no returned footage, whatever its sender calls it.
//! - Beside a film that came back, a long companion is known by its bytes alone.
//! - A companion waits in quarantine with the film that it came with, also if it is tied to an admitted copy.
//! - A removal names no station and no device for the copy of an item that no device recorded.
//!
//! Versions 1, 4, 5 and 6 were released, and never change. The newest takes every change until the next release.

use strongroom_types::{
    Message, Refusal, msg,
    rows::{RowError, Rows, Table, encode},
};

use crate::base::record::Value;

/// The version that counts. Absent: 1.
pub const VERSION: Table<(), u32> = Table::new(215, "rules_version");

/// A version of the rules.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Rules(pub u32);

impl Rules {
    /// The first version whose replicas can decode these roles.
    pub(crate) fn first_version_with_roles(roles: &[strongroom_types::Role]) -> Self {
        Self(if roles.contains(&strongroom_types::Role::System) { 5 } else { 1 })
    }

    /// The newest version that this program knows.
    pub const NEWEST: Self = Self(7);

    /// Whether these rules store a recording's dark and silent stretches.
    #[must_use]
    pub const fn stores_dark_and_silent_spans(self) -> bool {
        self.0 >= 6
    }

    /// Whether these rules know losses, the freeze after a restore, and their commands.
    #[must_use]
    pub const fn tracks_losses(self) -> bool {
        self.0 >= 3
    }

    /// Whether these rules know media facts, and go by the time of a recording where earlier ones went by its seal.
    #[must_use]
    pub const fn knows_media_facts(self) -> bool {
        self.0 >= 3
    }

    /// Whether these rules know the service of stations, which enters dockings late after an outage.
    #[must_use]
    pub const fn knows_station_service(self) -> bool {
        self.0 >= 4
    }

    /// Whether these rules compare names and labels by their normal form, and refuse a hold on an unknown unit or device.
    #[must_use]
    pub const fn normalises_names(self) -> bool {
        self.0 >= 4
    }

    /// Whether these rules take https addresses, and passkey signatures and time-stamps in every form that their standards allow.
    #[must_use]
    pub const fn accepts_https_and_signature_forms(self) -> bool {
        self.0 >= 4
    }

    /// Whether the labels of a case review are the legal office's alone.
    #[must_use]
    pub const fn reserves_verdicts_for_legal(self) -> bool {
        self.0 >= 4
    }

    /// Whether people may view what they must label, approve or attest.
    #[must_use]
    pub const fn knows_duty_views(self) -> bool {
        self.0 >= 4
    }

    /// Whether these rules count what each sender and unit sends, and hold it to a quota.
    #[must_use]
    pub const fn knows_quotas(self) -> bool {
        self.0 >= 4
    }

    /// Whether the hold on a copy names the receiver of the approved request, before what its executor typed.
    #[must_use]
    pub const fn hold_names_approved_receiver(self) -> bool {
        self.0 >= 4
    }

    /// Whether these rules remember the latest repairs, and drop reports that are older.
    #[must_use]
    pub const fn drops_reports_older_than_repair(self) -> bool {
        self.0 >= 5
    }

    /// Whether every part goes by [`crate::keeping::standing`], and holders register their copies.
    #[must_use]
    pub const fn tracks_item_status_and_holder_copies(self) -> bool {
        self.0 >= 5
    }

    /// Whether these rules tell the histories of a cluster apart, and re-encode narrow footage.
    #[must_use]
    pub const fn knows_cluster_histories(self) -> bool {
        self.0 >= 5
    }

    /// Whether an announced length must fit its quotas, and the default quota the disks.
    #[must_use]
    pub const fn checks_upload_size_against_quota(self) -> bool {
        self.0 >= 5
    }

    /// Whether a jump of most voters' wall clocks leaves a record.
    #[must_use]
    pub const fn records_clock_jumps(self) -> bool {
        self.0 >= 5
    }

    /// Whether a recording that is gone still counts for its activity and its month.
    #[must_use]
    pub const fn counts_gone_items_in_reports(self) -> bool {
        self.0 >= 5
    }

    /// Whether a register's line keeps a recording's label, such as its place, where the cluster knows no other value.
    #[must_use]
    pub const fn fills_register_fields_from_labels(self) -> bool {
        self.0 >= 7
    }

    /// Whether a field of a register can be named by the words that any form has for it.
    #[must_use]
    pub const fn knows_field_words_of_all_forms(self) -> bool {
        self.0 >= 7
    }

    /// Whether a field of the papers that go with a copy can be named by its words.
    #[must_use]
    pub const fn accepts_paper_field_aliases(self) -> bool {
        self.0 >= 5
    }

    /// Whether whoever had a camera may view the visit that they confirm, and can say that a recording is not theirs.
    #[must_use]
    pub const fn lets_camera_holders_view_visits(self) -> bool {
        self.0 >= 5
    }

    /// Whether these rules know chapters of a recording, and count the tracks of a masked copy.
    #[must_use]
    pub const fn knows_chapters_and_tracks(self) -> bool {
        self.0 >= 5
    }

    /// Whether a new node may have the host names of a lost one.
    #[must_use]
    pub const fn frees_lost_node_host_names(self) -> bool {
        self.0 >= 5
    }

    /// Whether logins, views, copies and refusals name the caller's address.
    #[must_use]
    pub const fn records_caller_addresses(self) -> bool {
        self.0 >= 5
    }

    /// Whether a time-stamp may use SM2 and SM3.
    #[must_use]
    pub const fn accepts_sm2_timestamps(self) -> bool {
        self.0 >= 5
    }

    /// Whether a recording is kept and restricted as a whole, restrictions add up, and open questions keep items.
    #[must_use]
    pub const fn protects_whole_recordings(self) -> bool {
        self.0 >= 6
    }

    /// Whether a signature that waits for a second one ends with its signer's access.
    #[must_use]
    pub const fn drops_revoked_persons_signatures(self) -> bool {
        self.0 >= 6
    }

    /// Whether the register of devices decides whose footage it is, and not the sender.
    #[must_use]
    pub const fn attributes_by_device_register(self) -> bool {
        self.0 >= 6
    }

    /// Whether these rules remember who has opened an item, and ask that of whoever approves a masked copy.
    #[must_use]
    pub const fn remembers_views(self) -> bool {
        self.0 >= 6
    }

    /// Whether tagging goes by officers' cards, lets a person's attachment wait, and follows mergers and withdrawn labels.
    #[must_use]
    pub const fn tags_activities_by_officer_card(self) -> bool {
        self.0 >= 6
    }

    /// Whether items of one name are numbered in the order of recording, and not of labelling.
    #[must_use]
    pub const fn numbers_items_by_recording_time(self) -> bool {
        self.0 >= 6
    }

    /// Whether a password at the OpenID provider opens only one login.
    #[must_use]
    pub const fn allows_one_login_per_sign_on(self) -> bool {
        self.0 >= 6
    }

    /// Whether archives are written in their second format, and several nodes share a read-back.
    #[must_use]
    pub const fn uses_second_archive_format(self) -> bool {
        self.0 >= 6
    }

    /// Whether an erasure waits only for the disks on which its items were placed, and can be attested jointly.
    #[must_use]
    pub const fn awaits_only_placed_disks(self) -> bool {
        self.0 >= 6
    }

    /// Whether classes are a set, and two restrictions with the same words stay two.
    #[must_use]
    pub const fn accumulates_protections(self) -> bool {
        self.0 >= 7
    }

    /// Whether all that kept a removed item goes on keeping the rest of its recording.
    #[must_use]
    pub const fn protects_rest_of_removed_recording(self) -> bool {
        self.0 >= 7
    }

    /// Whether the cluster decides what a companion is, and ties it by all that it learns.
    #[must_use]
    pub const fn ties_companions_by_every_name(self) -> bool {
        self.0 >= 7
    }

    /// Whether a camera's seal reaches footage that is filed under the camera later.
    #[must_use]
    pub const fn applies_camera_seal_to_later_footage(self) -> bool {
        self.0 >= 7
    }

    /// Whether a companion takes the unit of its film also if only its name and its arrival tie the two.
    #[must_use]
    pub const fn files_unannounced_companions_with_film(self) -> bool {
        self.0 >= 7
    }

    /// Whether `usb-` before a serial number counts in any case and width.
    #[must_use]
    pub const fn reads_serial_prefix_in_any_spelling(self) -> bool {
        self.0 >= 7
    }

    /// Whether a camera's number is known also in full-width characters.
    #[must_use]
    pub const fn reads_full_width_numbers(self) -> bool {
        self.0 >= 7
    }

    /// Whether [`crate::registers::validity`] ends every kind of decision, and every read asks for its right again.
    #[must_use]
    pub const fn ends_all_decisions_by_validity(self) -> bool {
        self.0 >= 7
    }

    /// Whether a binding or an extension is not defeated by a correction that waits.
    #[must_use]
    pub const fn lets_later_acts_beat_corrections(self) -> bool {
        self.0 >= 7
    }

    /// Whether a unit reaches the evidence of its own case that was refiled to another.
    #[must_use]
    pub const fn lets_unit_see_refiled_evidence(self) -> bool {
        self.0 >= 7
    }

    /// Whether a proposed profile is read in the form that has duty views, and by its checks.
    #[must_use]
    pub const fn parses_profiles_of_version_4(self) -> bool {
        self.0 >= 4
    }

    /// Whether a correction that is only proposed leaves the view of an own case open.
    #[must_use]
    pub const fn allows_case_view_until_corrected(self) -> bool {
        self.0 >= 6
    }

    /// Whether more than 200 holds by query can stand.
    #[must_use]
    pub const fn allows_more_query_holds(self) -> bool {
        self.0 >= 6
    }

    /// Whether a hold that a rule places is entered in the register of names.
    #[must_use]
    pub const fn registers_automatic_hold_names(self) -> bool {
        self.0 >= 6
    }

    /// Whether a hold or a trigger on an item reaches an activity that is named later.
    #[must_use]
    pub const fn extends_holds_to_later_activities(self) -> bool {
        self.0 >= 6
    }

    /// Whether a hold matches all that the catalogue has shown, by the search's words.
    #[must_use]
    pub const fn matches_holds_on_past_values(self) -> bool {
        self.0 >= 6
    }

    /// Whether no camera can be registered under another's number.
    #[must_use]
    pub const fn refuses_camera_number_as_name(self) -> bool {
        self.0 >= 6
    }

    /// Whether footage follows its camera's number.
    #[must_use]
    pub const fn files_footage_by_camera_number(self) -> bool {
        self.0 >= 5
    }

    /// Whether the cluster reads an important mark from a file's name.
    #[must_use]
    pub const fn reads_important_mark_from_name(self) -> bool {
        self.0 >= 5
    }

    /// Whether the cluster finds the recordings whose time cannot be true.
    #[must_use]
    pub const fn detects_undated_recordings(self) -> bool {
        self.0 >= 5
    }

    /// Whether a derived item, or a paper about other footage, cannot pass for a signed form.
    #[must_use]
    pub const fn refuses_wrong_item_as_signed_form(self) -> bool {
        self.0 >= 5
    }

    /// Whether a package loses its plan with its first item.
    #[must_use]
    pub const fn drops_package_plan_with_first_item(self) -> bool {
        self.0 >= 5
    }

    /// Whether open tasks have an index.
    #[must_use]
    pub const fn indexes_tasks(self) -> bool {
        self.0 >= 5
    }

    /// Whether a hold beyond the limit leaves a refusal's record, and a small upload that only lacks its shards leaves none.
    #[must_use]
    pub const fn records_hold_limit_refusals(self) -> bool {
        self.0 >= 6
    }

    /// Whether an archive counts an erasure as done although an earlier series is still being executed.
    #[must_use]
    pub const fn counts_archive_erasure_mid_series(self) -> bool {
        self.0 >= 7
    }

    /// Whether a disk that was closed as lost joins a joint attestation if it returns before a supervisor signs,
    /// and is awaited again after any report.
    #[must_use]
    pub const fn lets_returned_disk_join_attestation(self) -> bool {
        self.0 >= 7
    }

    /// Whether the execution of a joint attestation leaves out the counts of records, which are 0.
    #[must_use]
    pub const fn omits_counts_of_joint_erasures(self) -> bool {
        self.0 >= 7
    }

    /// Whether an erasure waits for the disks and replicas that have left the cluster, and people can sign their fate.
    #[must_use]
    pub const fn accounts_for_removed_media(self) -> bool {
        self.0 >= 7
    }

    /// Whether every disk is asked after a restore what it has erased, and an item that it names counts as no loss.
    #[must_use]
    pub const fn asks_disks_of_erasures_after_restore(self) -> bool {
        self.0 >= 7
    }

    /// Whether a sender who asks about a file of a removed secret is recorded as having it.
    #[must_use]
    pub const fn records_senders_of_removed_secrets(self) -> bool {
        self.0 >= 7
    }

    /// Whether a companion that comes back after its disposal is marked so, and known without its film.
    #[must_use]
    pub const fn marks_companions_back_after_disposal(self) -> bool {
        self.0 >= 7
    }

    /// Whether the node that receives a file completes its description, unless the sender has looked into it.
    #[must_use]
    pub const fn completes_descriptions_on_receipt(self) -> bool {
        self.0 >= 7
    }

    /// Whether a node may have the shards of small originals erased that it could not seal.
    #[must_use]
    pub const fn erases_unsealed_originals(self) -> bool {
        self.0 >= 7
    }

    /// Whether a gap is unknown where a recording of unknown length or time may cover it.
    #[must_use]
    pub const fn supports_uncertain_gaps(self) -> bool {
        self.0 >= 7
    }

    /// Whether a card that comes again under an item's earlier camera is that item.
    #[must_use]
    pub const fn matches_resent_item_by_old_camera(self) -> bool {
        self.0 >= 7
    }

    /// Whether the rebuild of a lost slot may be planned behind any line, and volumes are placed for that.
    #[must_use]
    pub const fn spreads_rebuilds_across_districts(self) -> bool {
        self.0 >= 7
    }

    /// Whether somebody who is to approve a request gets the previews of its items.
    #[must_use]
    pub const fn allows_previews_for_approvers(self) -> bool {
        self.0 >= 7
    }

    /// Whether the uses of a viewing are counted for each of its items.
    #[must_use]
    pub const fn counts_view_uses_per_item(self) -> bool {
        self.0 >= 7
    }

    /// Whether a recording that was sent again meets its activity's deadline by its first seal.
    #[must_use]
    pub const fn meets_deadline_by_first_seal(self) -> bool {
        self.0 >= 7
    }

    /// Whether an item that joins an activity brings its long-term questions along.
    #[must_use]
    pub const fn moves_item_questions_to_activity(self) -> bool {
        self.0 >= 7
    }

    /// Whether a request lists its executors' views of masked copies.
    #[must_use]
    pub const fn lists_masked_copy_views(self) -> bool {
        self.0 >= 7
    }

    /// Whether a colleague's recording and a surplus approval have refusals of their own.
    #[must_use]
    pub const fn has_specific_refusal_causes(self) -> bool {
        self.0 >= 7
    }

    /// Whether a register says that it does not know which of several officers recorded.
    #[must_use]
    pub const fn reports_unknown_recorder(self) -> bool {
        self.0 >= 7
    }

    /// Whether a removal names no station and no device for the copy of an item that no device recorded.
    #[must_use]
    pub const fn lists_desk_copies_as_files(self) -> bool {
        self.0 >= 7
    }

    /// The version by which the cluster decides now.
    pub fn read(rows: &(impl Rows + ?Sized)) -> Result<Self, RowError> {
        Ok(Self(VERSION.read(rows, &())?.unwrap_or(1)))
    }

    /// A message as the value of a fact. [`crate::Record::fact_as_message`] reads it back.
    #[must_use]
    pub fn message_as_fact(self, message: &Message) -> Value {
        match self.message_for_storage(message) {
            Message::Prose(sentence) => Value::Text(sentence.into()),
            typed => Value::Bytes(encode(&typed).into()),
        }
    }

    /// A refusal as a row holds it.
    #[must_use]
    pub fn refusal_for_storage(self, refusal: Refusal) -> Refusal {
        Refusal {
            message: self.message_for_storage(&refusal.message),
            remedy: self.message_for_storage(&refusal.remedy),
            ..refusal
        }
    }

    fn message_for_storage(self, message: &Message) -> Message {
        if self.0 < 2 {
            return Message::english_prose(message.render_frozen_wording());
        }
        // An update of a library can reword its errors.
        message
            .clone()
            .map_nested_parts(&|part| if matches!(part, Message::Prose(_)) { msg!("not-recorded") } else { part })
    }
}
