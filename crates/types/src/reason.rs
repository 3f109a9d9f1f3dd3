//! Stable reasons for a refusal, and the four answers a caller needs.

use std::fmt;

use minicbor::{Decoder, Encoder, decode, encode};

use crate::{Message, Rule, message::version_1, msg};

/// How a caller should react to an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ErrorKind {
    /// The request itself is wrong: mend it.
    FixYourRequest,
    /// Nothing is wrong with the request: try it again later or elsewhere.
    TryAgain,
    /// The rules refuse it; the refusal names the rule and who can give what is missing.
    RefusedByPolicy,
    /// A fault of ours; a human must look.
    WeAreBroken,
}

macro_rules! reasons {
    ($($(#[$doc:meta])* $number:literal $variant:ident $text:literal $kind:ident;)*) => {
        /// Stable reason of a refusal or failure: the number is stored and goes on the wire, the text is for scripts.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, minicbor::Encode, minicbor::Decode)]
        #[cbor(index_only)]
        pub enum Reason {
            $($(#[$doc])* #[n($number)] $variant,)*
        }

        impl Reason {
            pub const ALL: &'static [Self] = &[$(Self::$variant,)*];

            /// The upper-case name, such as `HOLD_ACTIVE`.
            #[must_use]
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $text,)* }
            }

            #[must_use]
            pub const fn kind(self) -> ErrorKind {
                match self { $(Self::$variant => ErrorKind::$kind,)* }
            }

            #[must_use]
            pub fn from_name(name: &str) -> Option<Self> {
                match name { $($text => Some(Self::$variant),)* _ => None }
            }
        }
    };
}

reasons! {
    /// No principal is registered for this certificate's key.
    1 UnknownPrincipal "UNKNOWN_PRINCIPAL" RefusedByPolicy;
    /// The principal was revoked.
    2 PrincipalRevoked "PRINCIPAL_REVOKED" RefusedByPolicy;
    /// None of the principal's roles may do this.
    3 RoleNotAllowed "ROLE_NOT_ALLOWED" RefusedByPolicy;
    /// The principal's unit does not cover the subject.
    4 OutsideUnit "OUTSIDE_UNIT" RefusedByPolicy;
    /// One person would take two steps.
    5 SamePerson "SAME_PERSON" RefusedByPolicy;
    /// An approval is missing.
    6 ApprovalMissing "APPROVAL_MISSING" RefusedByPolicy;
    /// The profile names no approver for this act.
    7 ActUnspecified "ACT_UNSPECIFIED" RefusedByPolicy;
    /// The grant has run out of time or uses, or was rejected.
    8 GrantEnded "GRANT_ENDED" RefusedByPolicy;
    /// The item is outside what was asked for or granted.
    9 OutsideGrant "OUTSIDE_GRANT" RefusedByPolicy;
    /// The item is sealed and these are other bytes.
    10 OriginalImmutable "ORIGINAL_IMMUTABLE" RefusedByPolicy;
    /// A later date is allowed, an earlier one is not.
    11 RetentionShortenRefused "RETENTION_SHORTEN_REFUSED" RefusedByPolicy;
    /// The call does not exist, on purpose.
    12 NoSuchAct "NO_SUCH_ACT" RefusedByPolicy;
    /// The item is in quarantine.
    13 Quarantined "QUARANTINED" RefusedByPolicy;
    /// A field that the form requires is empty.
    14 FieldMissing "FIELD_MISSING" FixYourRequest;
    /// A value is out of bounds or does not parse.
    15 InvalidArgument "INVALID_ARGUMENT" FixYourRequest;
    /// The thing that was named does not exist.
    16 NotFound "NOT_FOUND" FixYourRequest;
    /// It exists already, with other content.
    17 AlreadyExists "ALREADY_EXISTS" FixYourRequest;
    /// The idempotency key was used before for something else.
    18 IdempotencyKeyReused "IDEMPOTENCY_KEY_REUSED" FixYourRequest;
    /// The bytes received do not have the digest that was announced.
    19 DigestMismatch "DIGEST_MISMATCH" FixYourRequest;
    /// Another stream took the upload over.
    20 UploadSuperseded "UPLOAD_SUPERSEDED" TryAgain;
    /// The upload had no progress for too long.
    21 UploadExpired "UPLOAD_EXPIRED" FixYourRequest;
    /// Progress does not follow what is committed.
    22 OutOfOrder "OUT_OF_ORDER" TryAgain;
    /// No set of nodes can meet what the class promises.
    23 PromiseUnmet "PROMISE_UNMET" TryAgain;
    /// The disk is full or failing: reads go on, writes do not.
    24 DiskUnavailable "DISK_UNAVAILABLE" TryAgain;
    /// Too much at once.
    25 Overloaded "OVERLOADED" TryAgain;
    /// No leader, or the leader cannot be reached.
    26 NoLeader "NO_LEADER" TryAgain;
    /// Fewer good shards than the scheme needs.
    27 ShardsMissing "SHARDS_MISSING" WeAreBroken;
    /// Something stored is not what it was.
    28 Corrupt "CORRUPT" WeAreBroken;
    /// A fault without a better name.
    29 Internal "INTERNAL" WeAreBroken;
    /// The seal is committed; its checkpoint is not yet cosigned.
    30 ReceiptPending "RECEIPT_PENDING" TryAgain;
    /// The state is not one that this act starts from.
    31 WrongState "WRONG_STATE" RefusedByPolicy;
    /// The retention period runs.
    32 RetentionActive "RETENTION_ACTIVE" RefusedByPolicy;
    /// A legal hold stands.
    33 HoldActive "HOLD_ACTIVE" RefusedByPolicy;
    /// The profile names no floor: everything is kept.
    34 FloorUnspecified "FLOOR_UNSPECIFIED" RefusedByPolicy;
    /// The compliance clock and the wall clocks disagree.
    35 ClockUntrusted "CLOCK_UNTRUSTED" RefusedByPolicy;
    /// This replica is behind what it once signed.
    36 RollbackSuspected "ROLLBACK_SUSPECTED" WeAreBroken;
    /// A certificate is missing, expired or of the wrong authority.
    37 Unauthenticated "UNAUTHENTICATED" RefusedByPolicy;
    /// The item is restricted: only a lawful chain shows it or hands it out.
    38 Restricted "RESTRICTED" RefusedByPolicy;
    /// A case file is archived with a term.
    39 TermMissing "TERM_MISSING" FixYourRequest;
    /// Only a trial cluster can be asked for this.
    60 NotATrial "NOT_A_TRIAL" RefusedByPolicy;

    /// This step belongs to another person: a device's holder, its receiver, its custodian.
    50 NotYourStep "NOT_YOUR_STEP" RefusedByPolicy;
    /// Somebody still has a device, or recordings on one that are not ingested.
    51 DevicesOutstanding "DEVICES_OUTSTANDING" RefusedByPolicy;
    /// What explains an interruption is missing: a voice note, or a report with its written statement.
    52 StatementMissing "STATEMENT_MISSING" RefusedByPolicy;
    /// The item was disposed of.
    55 Disposed "DISPOSED" RefusedByPolicy;
    /// A proposed disposal still waits for objections.
    56 CoolingOff "COOLING_OFF" RefusedByPolicy;
    /// Disks or replicas have not yet done their part of a disposal.
    57 DisposalIncomplete "DISPOSAL_INCOMPLETE" RefusedByPolicy;
    /// A permit to erase that does not verify.
    58 PermitInvalid "PERMIT_INVALID" RefusedByPolicy;
    /// The item is in another batch that is not decided yet.
    59 InDisposal "IN_DISPOSAL" RefusedByPolicy;
    /// A profile's version would take something from items that are stored.
    45 PolicyLoosenRefused "POLICY_LOOSEN_REFUSED" RefusedByPolicy;
    /// The item was transferred to a classified carrier.
    170 Removed "REMOVED" RefusedByPolicy;
    /// What the receiver of a carrier has to sign is not signed, or the signature is not over it.
    171 SignatureInvalid "SIGNATURE_INVALID" RefusedByPolicy;
    /// The person who decides did not sign it with the key of their certificate, or signed something else.
    172 AssentMissing "ASSENT_MISSING" RefusedByPolicy;
    /// The login has ended, or was never one of this console.
    180 LoginEnded "LOGIN_ENDED" RefusedByPolicy;
    /// The passkey is not one that counts for this person, or what it signed does not pass the checks.
    181 PasskeyRefused "PASSKEY_REFUSED" RefusedByPolicy;
    /// This decision has to be signed at another console, or with a certificate.
    182 SignElsewhere "SIGN_ELSEWHERE" RefusedByPolicy;
    /// The sender or its unit has used up a quota. No other node takes the upload either.
    183 QuotaExceeded "QUOTA_EXCEEDED" TryAgain;
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// A refusal as the caller sees it: what was wrong, by which rule, and who or what can mend it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", message.render_english())]
pub struct Refusal {
    pub reason: Reason,
    /// Rule id (`R-…`, `G…`, `C…`), or empty where no rule but plain sense decides.
    pub rule: String,
    /// The cause.
    pub message: Message,
    /// May be empty.
    pub remedy: Message,
    /// The very sentence of the agency's text that it rests on; empty where the rule is the product's own, or none.
    pub article: String,
    /// Ledger position of its record. It is 0 where there is none, and for a refused reading, which is recorded afterwards.
    pub record_seq: u64,
}

/// A refusal in a command, in a row, and between nodes.
#[derive(minicbor::Encode, minicbor::Decode)]
struct StoredRefusal {
    #[n(0)]
    reason: Reason,
    #[n(1)]
    rule: String,
    /// In the wording of version 1, as is the remedy.
    #[n(2)]
    message: String,
    #[n(3)]
    remedy: String,
    #[n(4)]
    #[cbor(default, skip_if = "crate::is_default")]
    article: String,
    #[n(5)]
    #[cbor(default, skip_if = "crate::is_default")]
    record_seq: u64,
    /// Message and remedy, unless the sentences say all.
    #[cbor(n(6), default, skip_if = "Option::is_none", decode_with = "decode_messages_if_readable")]
    typed: Option<(Message, Message)>,
}

/// A leader of version 1 takes a command whatever this field holds, so it must not stop a replica.
fn decode_messages_if_readable<C>(
    from: &mut Decoder<'_>,
    _: &mut C,
) -> Result<Option<(Message, Message)>, decode::Error> {
    let typed = from.probe().decode().ok().flatten();
    from.skip()?;
    Ok(typed)
}

impl<C> minicbor::Encode<C> for Refusal {
    fn encode<W: encode::Write>(&self, to: &mut Encoder<W>, context: &mut C) -> Result<(), encode::Error<W::Error>> {
        let Self { reason, rule, message, remedy, article, record_seq } = self.clone();
        let is_sentence = |part: &Message| matches!(part, Message::Prose(_)) || part.is_empty();
        let typed = (!is_sentence(&message) || !is_sentence(&remedy)).then(|| (message.clone(), remedy.clone()));
        let message = version_1::render_message(&message);
        let remedy = version_1::render_message(&remedy);
        StoredRefusal { reason, rule, message, remedy, article, record_seq, typed }.encode(to, context)
    }
}

impl<'b, C> minicbor::Decode<'b, C> for Refusal {
    fn decode(from: &mut Decoder<'b>, context: &mut C) -> Result<Self, decode::Error> {
        let StoredRefusal { reason, rule, message, remedy, article, record_seq, typed } = from.decode_with(context)?;
        // An old replica records the sentence, so a new one must not take anything else from the same command.
        let read = |sentence: String, typed: Option<Message>| match typed {
            Some(typed) if version_1::render_message(&typed) == sentence => typed,
            _ if sentence.is_empty() => Message::none(),
            _ => Message::Prose(sentence.into()),
        };
        let typed = typed.unzip();
        Ok(Self { reason, rule, message: read(message, typed.0), remedy: read(remedy, typed.1), article, record_seq })
    }
}

/// A citation: the id of a rule, and its sentence if it is a rule of the agency's text. One id may stand for several
/// sentences, so that the id alone does not say which.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cite<'a> {
    pub rule: &'a str,
    /// Empty for a rule of the product.
    pub article: &'a str,
}

impl<'a> Cite<'a> {
    /// No rule decides.
    pub const NONE: Self = Self::from_rule_id("");

    /// An id without its sentence: that of an article, or one that was stored or received. Code names a [`Rule`].
    #[must_use]
    pub const fn from_rule_id(rule: &'a str) -> Self {
        Self { rule, article: "" }
    }
}

impl<'a> From<&'a String> for Cite<'a> {
    fn from(stored: &'a String) -> Self {
        Self::from_rule_id(stored)
    }
}

impl From<Rule> for Cite<'_> {
    fn from(rule: Rule) -> Self {
        Self::from_rule_id(rule.id())
    }
}

impl Refusal {
    /// A refusal that rests on `rule`, with a message and a remedy.
    #[must_use]
    pub fn new<'a>(reason: Reason, rule: impl Into<Cite<'a>>, message: Message, remedy: Message) -> Self {
        let Cite { rule, article } = rule.into();
        Self { reason, rule: rule.to_owned(), message, remedy, article: article.to_owned(), record_seq: 0 }
    }

    /// The rule to show to a reader. It is empty where [`Self::rule`] does not explain the refusal.
    #[must_use]
    pub fn rule_to_cite(&self) -> &str {
        crate::rule::id_to_cite(&self.rule, self.reason)
    }

    /// A mistake in the request that no article speaks of.
    #[must_use]
    pub fn invalid(message: Message) -> Self {
        Self::new(Reason::InvalidArgument, Cite::NONE, message, Message::none())
    }

    /// Something named that does not exist.
    #[must_use]
    pub fn not_found(what: Message) -> Self {
        Self::new(Reason::NotFound, Cite::NONE, msg!("entity-not-found", entity = what), Message::none())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_unique_and_read_back() {
        for (position, reason) in Reason::ALL.iter().enumerate() {
            assert_eq!(Reason::from_name(reason.name()), Some(*reason));
            assert!(Reason::ALL[..position].iter().all(|other| other.name() != reason.name()));
        }
    }
}
