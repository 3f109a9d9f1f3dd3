//! Bytes that programs of other releases make too. The expected values come from another implementation.

use strongroom_net::{pki, sealed::ReceiverKey};

/// It stands in the signed text of a registration.
#[test]
fn the_key_of_a_person_without_a_certificate_is_fixed() {
    let expected = "ac9cf8321638b0c91ba9dd941cc5b2d80c5fd574ee648421ceb3a11d3df8733c";
    assert_eq!(pki::hash_for_keyless_principal("张某").to_string(), expected);
}

#[test]
fn a_letter_in_the_released_form_opens() {
    let public = "a4e09292b651c278b9772c569f5fa9bb13d906b46ab68c9df9dc2b4409f8a209";
    let key = ReceiverKey::from_text(&("01".repeat(32) + public)).expect("a key");
    let letter = "ce8d3ad1ccb633ec7b70c17814a5c76ecd029685050d344745ba05870e587d59\
                  b8bdb093e1b1efe770be17e8dc93d1eb538a704b3e78";
    let opened = key.decrypt_message(&hex::decode(letter).expect("hex"), b"for n1").expect("opens");
    assert_eq!(opened.as_slice(), b"secret");
}
