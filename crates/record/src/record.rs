//! The ledger's record of an act: who, what, to which items, with what result and by which rule.
//!
//! A record's bytes are the CBOR of [`Record`]; the tree commits to them with a salt. Facts have numbers, so that
//! a record written today reads the same in ten years.

use std::collections::BTreeMap;

use minicbor::bytes::ByteVec;
use strongroom_profile::act::Act;
use strongroom_types::named;
use strongroom_types::{
    ActivityId, BatchId, CaseId, DeviceId, DrawId, HoldId, ItemId, KeyHash, Message, NodeId, PrincipalId, ProfileName,
    Reason, RecordSeq, Refusal, RemovalId, RequestId, UnitId, UnixMillis, msg, rows::encode,
};

/// The caller of a command. It is resolved to a principal inside `apply`, so that a revocation is effective at once.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Actor {
    /// A client whose certificate key was verified by the node that took the call.
    #[n(0)]
    Client(#[n(0)] KeyHash),
    /// The cluster itself, by one of its nodes.
    #[n(1)]
    Node(#[n(0)] NodeId),
}

/// The person or node that acted, as the record keeps it.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct RecordedActor {
    /// The principal, where one is registered for the key.
    #[n(0)]
    pub principal: Option<PrincipalId>,
    /// The key that the certificate proved.
    #[n(1)]
    pub key: Option<KeyHash>,
    /// The node, where the cluster itself acted.
    #[n(2)]
    pub node: Option<NodeId>,
}

named! {
    /// Names of facts. Numbers are stored and never reused.
    pub enum Fact {
        1 SizeBytes = "size_bytes",
        /// BLAKE3 of the original.
        2 Blake3 = "blake3",
        /// SHA-256 of the original.
        3 Sha256 = "sha256",
        /// Register number of the device.
        4 Device = "device",
        5 Unit = "unit",
        /// File name on the device.
        6 FileName = "file_name",
        /// Start of the recording by the device's clock.
        7 RecordedStart = "recorded_start",
        /// End of the recording by the device's clock.
        8 RecordedEnd = "recorded_end",
        9 RetentionStart = "retention_start",
        /// End of the floor; absent where it has none.
        10 FloorUntil = "floor_until",
        /// Profile and version.
        11 Profile = "profile",
        /// The item was put in quarantine.
        12 Quarantined = "quarantined",
        13 Request = "request",
        /// One of the five acts.
        14 RequestAct = "request_act",
        /// Reason given by a person.
        15 ReasonGiven = "reason",
        /// Role in which somebody acted.
        16 Role = "role",
        17 Session = "session",
        /// Whether a session ended complete.
        18 Complete = "complete",
        /// Number of a package in its disc set, from 1.
        340 Bag = "bag",
        /// Principal that was acted on.
        19 Principal = "principal",
        /// Key that was registered or ended.
        20 Key = "key",
        21 LabelName = "label",
        22 LabelValue = "value",
        /// Message of a refusal: [`Record::fact_as_message`].
        23 Message = "message",
        /// Where a connection came from.
        24 Source = "source",
        /// How many like it in the same minute.
        25 Count = "count",
        26 Node = "node",
        27 District = "district",
        /// Length of an outage in milliseconds.
        28 OutageMs = "outage_ms",
        /// Digest of a file or configuration.
        29 Digest = "digest",
        30 Cluster = "cluster",
        /// A trial cluster.
        31 Trial = "trial",
        /// End of a grant.
        32 ValidUntil = "valid_until",
        /// A finding, such as `CLOCK_FAULT`.
        33 Finding = "finding",
        34 Call = "call",
        35 SealedAt = "sealed_at",
        /// State that something came to.
        36 State = "state",
        /// Enforcement activity, or activities, one a line.
        37 Activity = "activity",
        /// SHA-256 of the policy file by which checkpoints of this cluster are judged.
        38 Policy = "policy",
        /// Further fields of a form, one `name=value` a line; backslash, line end and a name's `=` are escaped.
        39 Form = "form",
        /// Hold, by the matter's name.
        40 Hold = "hold",
        /// Case, or cases, one a line.
        41 Case = "case",
        /// A later end of retention.
        42 Until = "until",
        /// Long-term trigger.
        43 Trigger = "trigger",
        /// The basis 依据.
        44 Basis = "basis",
        /// Authority that asked.
        45 Authority = "authority",
        /// Number of a letter 文号.
        46 Document = "document",
        /// The queries of a hold, one a line.
        47 Query = "query",
        /// The title of a case 案由.
        48 Title = "title",
        /// How a case ended.
        49 Outcome = "outcome",
        /// Date on which a case file was archived 归档日期.
        50 ArchiveDate = "archive_date",
        /// For how long a case file is kept 案卷保存期限.
        51 Term = "term",
        52 Correction = "correction",
        /// The kind of mistake that a correction is about.
        53 Mistake = "mistake",
        /// Compliance time from which something is in force.
        54 InForce = "in_force",
        /// The earlier value.
        55 Before = "before",
        /// The new value.
        56 After = "after",
        /// How far a trial clock was set ahead, in milliseconds.
        150 AdvancedMs = "advanced_ms",
        /// Who holds a device.
        90 Holder = "holder",
        /// Who is to receive it, or did.
        91 Receiver = "receiver",
        /// Recordings on a device that are not ingested.
        92 UnIngested = "un_ingested",
        /// A device's clock minus the reference, in milliseconds with its sign.
        93 ClockOffset = "clock_offset_ms",
        /// An entry of a register.
        94 Entry = "entry",
        /// A field that was corrected, or an instant that was set.
        95 Field = "field",
        /// The new value of a field.
        96 FieldValue = "field_value",
        98 At = "at",
        99 From = "from",
        100 To = "to",
        /// How a device changes hands.
        101 Way = "way",
        /// To whom something was reported.
        102 ReportedTo = "reported_to",
        103 Phase = "phase",
        /// Cause, as one word.
        104 Cause = "cause",
        /// How far into an item a voice note is, in milliseconds.
        105 VoiceNoteMs = "voice_note_ms",
        /// Who keeps a report.
        106 KeptBy = "kept_by",
        107 LegalBasis = "legal_basis",
        108 ConsentedBy = "consented_by",
        109 ActivityKind = "activity_kind",
        130 Batch = "batch",
        /// Root of the list of what is erased: with it a record is a permit.
        131 EraseRoot = "erase_root",
        /// Length of that list.
        132 EraseCount = "erase_count",
        /// SHA-256 of the CBOR of every item with its basis.
        133 BasisList = "basis_list",
        134 Disk = "disk",
        /// Shards that were erased.
        135 Shards = "shards",
        /// Bytes of their payload.
        136 PayloadBytes = "payload_bytes",
        137 Signature = "signature",
        /// Key by which it is verified, as a C2SP vkey line.
        138 SignerKey = "signer_key",
        /// Log index up to which a replica's log is purged.
        139 LogIndex = "log_index",
        140 Supervisors = "supervisors",
        /// Compliance time before which it cannot be approved.
        141 NotBefore = "not_before",
        /// Record that ordered to erase.
        142 Order = "order",
        143 Dropped = "dropped",
        /// Disks that have a part in a disposal.
        144 DiskCount = "disk_count",
        /// Replicas that have a part in a disposal.
        145 ReplicaCount = "replica_count",
        /// Record of the proposal of a profile's version.
        80 Proposal = "proposal",
        /// Text of a profile file.
        81 ProfileText = "profile_text",
        /// Compliance time at which something takes effect.
        82 EffectiveAt = "effective_at",
        83 FloorMonths = "floor_months",
        /// Record that gave a mandate.
        170 Mandate = "mandate",
        /// The witness of an oral approval.
        171 Witness = "witness",
        /// By when something has to be confirmed.
        172 ConfirmBy = "confirm_by",
        /// Units that have the powers of another from now on, the main one first, one a line.
        175 Successor = "successor",
        /// Cases, devices and people that go to another than the main successor: unit and subject, one a line.
        176 Moved = "moved",
        /// Unit that something is offered to.
        177 ToUnit = "to_unit",
        180 Draw = "draw",
        /// How much of something, in percent.
        181 RatioPercent = "ratio_percent",
        /// Digest of the sorted ids that a draw selects from.
        182 Population = "population",
        /// Items that a draw selects.
        183 SampleCount = "sample_count",
        /// Voters, by id.
        184 Voters = "voters",
        /// The earlier draw that this one repeats.
        185 Repeats = "repeats",
        /// A voter's commitment.
        186 Commitment = "commitment",
        /// A voter's revealed share.
        187 Share = "share",
        /// The seed made of all shares.
        188 Seed = "seed",
        /// Voters that something waits for, or waited for in vain.
        189 Missing = "missing",
        /// A complaint, by its number.
        190 Complaint = "complaint",
        /// SHA-256 of the labels that an item was sealed with.
        207 LabelsDigest = "labels_sha256",
        /// The record that a correction is about.
        208 Corrects = "corrects_record",
        /// Cases that went with a part of a divided unit: profile and version, unit and case between tabs, one a line.
        209 Divided = "divided",
        /// The record of the retention digest before this one.
        210 EarlierDigest = "earlier_digest",
        /// A problem that an inspection found.
        211 Problem = "problem",
        /// Mandates that ended with somebody's access: holder and record, one a line.
        212 MandatesEnded = "mandates_ended",
        /// Text of the policy by which checkpoints are judged from then on.
        213 PolicyText = "policy_text",
        /// Media type of an original.
        214 MediaType = "media_type",
        /// In which form a device signed or computed something of a recording.
        215 DeviceScheme = "device_scheme",
        /// The device's signature or digest.
        216 DeviceProof = "device_proof",
        /// The original that a derived item was made of.
        360 DerivedFrom = "derived_from",
        361 Method = "method",
        /// With what it was made.
        362 Tool = "tool",
        /// Key of the call that an assent names.
        217 AssentKey = "assent_key",
        /// The decider's key: SubjectPublicKeyInfo in DER.
        218 AssentBy = "assent_by",
        /// Their signature over the assent.
        219 AssentSignature = "assent_signature",
        /// When they signed, by their own clock.
        220 AssentTime = "assent_time",
        /// The `authenticatorData` that a passkey signed.
        300 AssentAuthenticator = "assent_authenticator",
        /// The `clientDataJSON` that a passkey signed.
        301 AssentClient = "assent_client",
        /// The assent that a passkey signed, byte for byte, unless it is very long.
        302 AssentText = "assent_text",
        /// The console through which a person acted; in `console.set` every origin with its console, one a line.
        303 Console = "console",
        /// The host name that passkeys are made for.
        304 RpId = "rp_id",
        /// A finding from a passkey's counter: `KEY_MAYBE_COPIED`.
        305 KeyFinding = "key_finding",
        /// Removal to a classified carrier.
        200 Removal = "removal",
        /// Number of a classified carrier.
        201 Carrier = "carrier",
        /// Root of the list of what a removal erases: read of its record alone, and of no disposal's.
        202 RemovalRoot = "removal_root",
        /// The statement that a receiver signs, byte for byte.
        203 Statement = "statement",
        204 ReceiverKey = "receiver_key",
        /// Seal number of an envelope with a device.
        205 Envelope = "envelope",
        /// SHA-256 of the CBOR of what follows each item to a carrier.
        206 Obligations = "obligations",
        /// A sanction imposed on somebody 责任追究方式, in the words of its text.
        240 Sanction = "sanction",
        241 DecidedBy = "decided_by",
        /// File name on the device byte for byte, where it is no UTF-8.
        230 FileNameBytes = "file_name_bytes",
        /// Shards that should be on a disk and were not.
        250 ShardsMissing = "shards_missing",
        /// Shards that a disk did not give back as they were.
        251 ShardsCorrupt = "shards_corrupt",
        /// Shards on a disk that nothing names.
        252 ShardsExtra = "shards_extra",
        /// Shards on a disk whose place is elsewhere.
        253 ShardsMisplaced = "shards_misplaced",
        /// Folders of backups; in a disposal, each with the time until which it holds the keys.
        280 Backups = "backups",
        /// SM3 of an original.
        400 Sm3 = "sm3",
        /// The verifier key of a witness of the ledger.
        401 WitnessKey = "witness_key",
        /// Where a witness or a time-stamp authority is asked.
        402 Address = "address",
        /// The name of an off-site archive.
        440 Archive = "archive",
        /// Archives that no longer hold the keys of a disposal or removal.
        441 ArchivesErased = "archives_erased",
        /// Those that do, each with the time until which the keys are locked at least.
        442 ArchivesHolding = "archives_holding",
        /// Archives whose newest metadata is older than the disposal or removal: a restore from them would undo it.
        443 ArchivesBehind = "archives_behind",
        /// A history of the cluster, as the names in an archive give it.
        444 History = "history",
        /// The series that a batch of disposal belongs to.
        450 Series = "series",
        /// Bytes that a principal or a unit may store.
        451 StoredBytesMax = "stored_bytes_max",
        /// Bytes that it may send in a day.
        452 DailyBytesMax = "daily_bytes_max",
        /// Stations and consoles that have erased their copies.
        460 HoldersErased = "holders_erased",
        /// Those that have not said so, each with the time of its last report. One without a time registers no copies.
        461 HoldersPending = "holders_pending",
        /// Those that two people have given up.
        462 HoldersClosed = "holders_closed",
        /// Records that are known to have been, and that a cluster which began anew does not have.
        260 RecordsMissing = "records_missing",
        /// The order by which a cluster began anew, as people signed it.
        261 RestoreOrder = "restore_order",
        /// The name of a takeover of an old store.
        500 Takeover = "takeover",
        /// The issuer of an OpenID provider.
        510 Provider = "provider",
        /// An account at that provider.
        511 Account = "account",
        /// The limit of background work on a line.
        512 BitsPerSecondMax = "bits_per_second_max",
        /// When it applies, in Beijing time.
        513 HoursOfDay = "hours_of_day",
        /// Over how many districts a new volume spreads.
        514 DistrictCount = "district_count",
    }
}

impl Fact {
    /// This fact if there is a value for it, to extend [`Facts`] with.
    pub fn pair_with_value_if_some(self, value: Option<impl Into<Value>>) -> Option<(Self, Value)> {
        value.map(|value| (self, value.into()))
    }
}

/// The facts of one record.
pub type Facts = BTreeMap<Fact, Value>;

#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub enum Value {
    #[n(0)]
    Text(#[n(0)] String),
    /// Bytes: a digest, key or id.
    #[n(1)]
    Bytes(#[n(0)] ByteVec),
    /// A count or a length.
    #[n(2)]
    Number(#[n(0)] u64),
    /// An instant.
    #[n(3)]
    Time(#[n(0)] UnixMillis),
    #[n(4)]
    Flag(#[n(0)] bool),
}

impl std::fmt::Display for Value {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Text(text) => f.write_str(text),
            Self::Bytes(bytes) => bytes.iter().try_for_each(|byte| write!(f, "{byte:02x}")),
            Self::Number(number) => number.fmt(f),
            Self::Time(time) => time.fmt(f),
            Self::Flag(flag) => flag.fmt(f),
        }
    }
}

impl From<&str> for Value {
    fn from(text: &str) -> Self {
        Self::Text(text.to_owned())
    }
}

impl From<&String> for Value {
    fn from(text: &String) -> Self {
        Self::Text(text.clone())
    }
}

impl From<String> for Value {
    fn from(text: String) -> Self {
        Self::Text(text)
    }
}

impl From<u64> for Value {
    fn from(number: u64) -> Self {
        Self::Number(number)
    }
}

impl From<bool> for Value {
    fn from(flag: bool) -> Self {
        Self::Flag(flag)
    }
}

impl From<UnixMillis> for Value {
    fn from(time: UnixMillis) -> Self {
        Self::Time(time)
    }
}

/// A fact holds an id as its text.
macro_rules! ids_as_text {
    ($($id:ty)*) => {$(
        impl From<&$id> for Value {
            fn from(id: &$id) -> Self {
                Self::Text(id.to_string())
            }
        }

        impl From<$id> for Value {
            fn from(id: $id) -> Self {
                Self::from(&id)
            }
        }
    )*};
}

ids_as_text! { ActivityId BatchId CaseId DeviceId DrawId HoldId PrincipalId ProfileName RemovalId RequestId UnitId }

impl From<&RecordSeq> for Value {
    fn from(seq: &RecordSeq) -> Self {
        Self::Number(seq.0)
    }
}

impl From<ByteVec> for Value {
    fn from(bytes: ByteVec) -> Self {
        Self::Bytes(bytes)
    }
}

impl From<&[u8]> for Value {
    fn from(bytes: &[u8]) -> Self {
        Self::Bytes(bytes.to_vec().into())
    }
}

/// One entry of the ledger 存证条目.
#[derive(Clone, Debug, PartialEq, Eq, minicbor::Encode, minicbor::Decode)]
pub struct Record {
    /// Wall time of the command, bounded by the voters' median.
    #[n(0)]
    pub wall: UnixMillis,
    #[n(1)]
    pub stamp: RecordedActor,
    /// The act that was done or asked for.
    #[n(2)]
    pub act: Act,
    /// Absent where it was done; the reason where it was refused.
    #[n(3)]
    pub refused: Option<Reason>,
    /// Rule that decided, or empty.
    #[n(4)]
    pub rule: String,
    /// Items that it speaks of.
    #[n(5)]
    pub items: Vec<ItemId>,
    #[n(6)]
    pub facts: Facts,
}

impl Record {
    /// The bytes that the ledger commits to.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        strongroom_types::rows::encode(self)
    }

    /// Reads a record from its bytes, and only from exactly the bytes that [`Self::to_bytes`] gives.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, RecordError> {
        let record: Self = minicbor::decode(bytes).map_err(|error| RecordError::NotARecord(error.to_string()))?;
        if record.to_bytes() == bytes { Ok(record) } else { Err(RecordError::NotCanonical) }
    }

    /// Looks a fact up as bytes.
    #[must_use]
    pub fn fact_as_bytes(&self, fact: Fact) -> Option<&[u8]> {
        match self.facts.get(&fact) {
            Some(Value::Bytes(bytes)) => Some(bytes.as_slice()),
            Some(Value::Text(_) | Value::Number(_) | Value::Time(_) | Value::Flag(_)) | None => None,
        }
    }

    /// Looks a fact up as a number.
    #[must_use]
    pub fn fact_as_number(&self, fact: Fact) -> Option<u64> {
        match self.facts.get(&fact) {
            Some(Value::Number(number)) => Some(*number),
            Some(Value::Text(_) | Value::Bytes(_) | Value::Time(_) | Value::Flag(_)) | None => None,
        }
    }

    /// Looks a fact up as an instant.
    #[must_use]
    pub fn fact_as_time(&self, fact: Fact) -> Option<UnixMillis> {
        match self.facts.get(&fact) {
            Some(Value::Time(time)) => Some(*time),
            Some(Value::Text(_) | Value::Bytes(_) | Value::Number(_) | Value::Flag(_)) | None => None,
        }
    }

    /// Looks a fact up as a message. Rules version 1 wrote sentences, which only [`Fact::Message`] tells from other text.
    #[must_use]
    pub fn fact_as_message(&self, fact: Fact) -> Option<Message> {
        match (fact, self.facts.get(&fact)?) {
            (Fact::Message, Value::Text(sentence)) => Some(Message::english_prose(sentence)),
            (Fact::Message | Fact::State | Fact::Before | Fact::After, Value::Bytes(typed)) => {
                minicbor::decode(typed).ok()
            }
            _ => None,
        }
    }

    /// Looks a fact up as text.
    #[must_use]
    pub fn fact_as_text(&self, fact: Fact) -> Option<&str> {
        match self.facts.get(&fact) {
            Some(Value::Text(text)) => Some(text),
            Some(Value::Bytes(_) | Value::Number(_) | Value::Time(_) | Value::Flag(_)) | None => None,
        }
    }
}

/// A message as the value of a fact. [`Record::fact_as_message`] reads it back.
#[must_use]
pub fn message_as_fact(message: &Message) -> Value {
    match message_for_storage(message) {
        Message::Prose(sentence) => Value::Text(sentence.into()),
        typed => Value::Bytes(encode(&typed).into()),
    }
}

/// A refusal as a row holds it.
#[must_use]
pub fn refusal_for_storage(refusal: Refusal) -> Refusal {
    Refusal { message: message_for_storage(&refusal.message), remedy: message_for_storage(&refusal.remedy), ..refusal }
}

/// Leaves prose out, because an update of a library can reword its errors.
fn message_for_storage(message: &Message) -> Message {
    message
        .clone()
        .map_nested_parts(&|part| if matches!(part, Message::Prose(_)) { msg!("not-recorded") } else { part })
}

/// Bytes that are no record.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum RecordError {
    /// They do not decode.
    #[error("these bytes are no record: {0}")]
    NotARecord(String),
    /// They decode, but are not the one form of that record.
    #[error("these bytes are not the canonical form of their record")]
    NotCanonical,
    /// Its act or the reason of its refusal is unknown.
    #[error("this record is of a later release")]
    OfLaterRelease,
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample_record() -> Record {
        Record {
            wall: UnixMillis(1_700_000_000_000),
            stamp: RecordedActor { principal: Some("legal".parse().expect("a name")), key: None, node: None },
            act: Act::RequestSubmit,
            refused: None,
            rule: "R-000-25a".to_owned(),
            items: vec![ItemId::new([7; 16])],
            facts: BTreeMap::from([(Fact::Request, RequestId(3).into()), (Fact::SizeBytes, 9.into())]),
        }
    }

    #[test]
    fn bytes_are_fixed() {
        let hex: String = sample_record().to_bytes().iter().map(|byte| format!("{byte:02x}")).collect();
        assert_eq!(
            hex,
            "871b0000018bcfe5680081656c6567616c0bf669522d3030302d323561815007070707070707070707070707070707\
             a201820281090d820081655245512d33"
                .replace(' ', "")
        );
        assert_eq!(Record::from_bytes(&sample_record().to_bytes()), Ok(sample_record()));
    }

    #[test]
    fn another_spelling_of_the_same_record_is_refused() {
        let mut bytes = sample_record().to_bytes();
        bytes.push(0);
        assert_eq!(Record::from_bytes(&bytes), Err(RecordError::NotCanonical));
        let mut long_form = sample_record().to_bytes();
        // The act's small integer, spelt in two bytes.
        let position = long_form.iter().position(|byte| *byte == 0x0b).expect("the act");
        long_form.splice(position..=position, [0x18, 0x0b]);
        assert_eq!(Record::from_bytes(&long_form), Err(RecordError::NotCanonical));
    }
}
