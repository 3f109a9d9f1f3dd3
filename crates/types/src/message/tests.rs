use std::io;

use super::*;
use crate::{Reason, Refusal, Role, msg, rows::encode, with_causes};

fn message_of_every_kind() -> Message {
    let values =
        [Message::quoted("q"), Message::term("legal"), Message::Time(UnixMillis(7)), Message::english_prose("p")];
    Joint::Or.join(values.into_iter().chain([msg!("with-remark", subject = "甲", remark = -3)]))
}

#[test]
fn a_message_is_stored_as_it_always_was() {
    let stored = encode(&message_of_every_kind());
    assert_eq!(
        hex::encode(&stored),
        "830406858201617182026 56c6567616c820307820561708300 6b776974682d72656d61726b 82 826672656d61726b22 82677375626a65637463e794b2"
            .replace(' ', "")
    );
    assert_eq!(minicbor::decode::<Message>(&stored).expect("reads"), message_of_every_kind());
}

#[test]
fn the_order_of_arguments_in_the_code_changes_no_byte() {
    assert_eq!(msg!("with-remark", subject = 1, remark = 2), msg!("with-remark", remark = 2, subject = 1));
}

#[test]
fn input_cannot_choose_the_depth() {
    let nested = |depth| [[0x83, 4, 0, 0x81].repeat(depth), vec![0]].concat();
    assert!(minicbor::decode::<Message>(&nested(DEPTH_MAX - 1)).is_ok());
    for depth in [DEPTH_MAX, 1_000_000] {
        assert!(minicbor::decode::<Message>(&nested(depth)).is_err());
    }
}

#[test]
fn a_small_message_cannot_ask_for_a_huge_text() {
    let bomb = (0..30).fold(Message::text("x"), |max, _| msg!("hold-scope-too-large", max));
    assert!(minicbor::decode::<Message>(&encode(&bomb)).is_err());
    for typed in [encode(&(&bomb, Message::none())), encode(&"no pair of messages")] {
        let mut stored = encode(&(Reason::HoldActive, "C5", "the sentence", "", "", 0, ()));
        stored.pop();
        let refusal: Refusal = minicbor::decode(&[stored, typed].concat()).expect("an old leader has taken it");
        assert_eq!(refusal.message, Message::english_prose("the sentence"));
    }
}

/// A refusal as rules version 1 defines it.
#[derive(Debug, PartialEq, minicbor::Encode, minicbor::Decode)]
struct OldRefusal {
    #[n(0)]
    reason: Reason,
    #[n(1)]
    rule: String,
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
}

#[test]
fn old_and_new_nodes_read_the_same_sentence_in_a_refusal() {
    let new = Refusal::new(
        Reason::ApprovalMissing,
        crate::Rule::C5,
        msg!("request-not-approved", request = "REQ-1"),
        Message::none(),
    );
    assert_eq!(minicbor::decode::<Refusal>(&encode(&new)).expect("reads"), new);
    let old: OldRefusal = minicbor::decode(&encode(&new)).expect("an old node reads it");
    assert_eq!((old.message.as_str(), old.remedy.as_str()), ("request REQ-1 is not approved", ""));
    let from_old: Refusal = minicbor::decode(&encode(&old)).expect("a new node reads it");
    assert_eq!((from_old.message.render_frozen_wording(), encode(&from_old)), (old.message.clone(), encode(&old)));
    // A command whose sentence and arguments disagree must not part old replicas from new ones.
    let two_faced = encode(&(old.reason, "C5", "one thing", "", "", 0, (Message::text("another"), Message::none())));
    assert_eq!(minicbor::decode::<Refusal>(&two_faced).expect("reads").message.render_frozen_wording(), "one thing");
}

#[test]
fn what_people_typed_is_never_read_as_a_pattern_or_a_number() {
    let typed = "{ $request } {request} \\n 007";
    let message = msg!("request-not-approved", request = typed);
    assert_eq!(
        [message.render_english(), message.render_frozen_wording()],
        [(); 2].map(|()| format!("request {typed} is not approved"))
    );
    for count in [1234567, u64::from(u32::MAX) << 25, u64::MAX] {
        assert_eq!(msg!("list-rest", count).render_english(), format!("and {count} more"));
    }
}

#[test]
fn an_unknown_id_is_shown_with_its_arguments() {
    let later = Message::phrase("of-a-later-release", vec![("count".into(), Message::Number(3))]);
    assert!(!later.has_only_known_phrases());
    assert_eq!([later.render_english(), later.render_frozen_wording()], ["of-a-later-release (count: 3)"; 2]);
}

#[test]
fn a_cause_is_named_once_and_keeps_its_id() {
    #[derive(Debug, thiserror::Error, crate::ToMessage)]
    enum Broken {
        #[message("the-node", node = 1)]
        Behind(#[source] io::Error),
        #[message("field-invalid", field = "f", error = source)]
        Within { source: io::Error },
    }
    let missing = || io::Error::from_raw_os_error(2);
    let behind = with_causes!(Broken::Behind(missing()));
    assert_eq!(behind.render_english(), format!("node 1: {}", missing()));
    assert!(behind.self_and_nested_parts().iter().any(|part| part.id() == Some("os-error")));
    assert_eq!(with_causes!(Broken::Within { source: missing() }).render_english(), format!("f: {}", missing()));
}

#[test]
fn roles_come_from_terms_and_from_the_catalogue_but_not_from_names() {
    assert_eq!(Joint::Or.join([Message::term("head"), Message::text("legal")]).mentioned_roles(), [Role::Head]);
    assert_eq!(msg!("hint-release-hold-jointly").mentioned_roles(), [Role::Legal, Role::Head]);
}
