//! No byte of footage without an approved request or a standing view that the profile gives, whoever asks and however.

use bytes::Bytes;
use strongroom_proto::access::ReadRequest;
use strongroom_proto::request::Act;
use strongroom_testkit::seeded_random_bytes;
use strongroom_types::{Reason, Role};
use tonic::transport::Channel;

use crate::authorisation::calls::NOTHING;
use crate::authorisation::grants::{
    approve, begin_copy_out, begin_view, end_session, range_read_request, reject, submit_and_approve_request,
    submit_request, whole_item_read_request,
};
use crate::authorisation::wire::{expect_refusal_reason, read_footage, refusal_reason};
use crate::authorisation::world::World;

/// More than a chunk, so that ranges mean something.
const LENGTH: usize = (4 << 20) + 12_345;
/// Whom the built-in profile lets view without a request.
const STANDING: [Role; 3] = [Role::Recorder, Role::UnitHead, Role::Legal];
/// How often the built-in profile lets a grant be used.
const USES: usize = 10;

/// Two originals, one of them the subject of the requests.
pub(crate) struct Originals {
    content: Vec<u8>,
    item: Bytes,
    other: Bytes,
}

impl Originals {
    pub(crate) fn ingest(world: &World) -> Self {
        let content = seeded_random_bytes(LENGTH, 7);
        Self { item: world.ingest(&content), other: world.ingest(&seeded_random_bytes(100, 8)), content }
    }

    /// All of it arrives: the measure of every refusal here.
    async fn assert_read_succeeds(&self, channel: &Channel, session: &Bytes) {
        let footage = read_footage(channel, whole_item_read_request(session, &self.item)).await;
        assert!(footage.refused.is_none(), "{:?}", footage.refused);
        assert!(footage.bytes == self.content, "other bytes arrived");
    }
}

/// Not one byte arrives, for this reason.
async fn assert_read_refused(what: &str, channel: &Channel, wanted: ReadRequest, why: Reason) {
    let footage = read_footage(channel, wanted).await;
    assert_eq!(footage.bytes.len(), 0, "{what}: footage came out");
    let status = footage.refused.unwrap_or_else(|| panic!("{what} was not refused"));
    assert_eq!(refusal_reason(&status), Some(why), "{what}: {status:?}");
}

pub(crate) async fn nobody_begins_without_approval(world: &World, originals: &Originals) {
    let legal = world.channel_as_role(Role::Legal, 0);
    let copy = submit_request(world, &legal, Act::Copy, &originals.item).await.expect("legal may ask");
    let view_request = submit_request(world, &legal, Act::View, &originals.item).await.expect("legal may ask");
    for (number, role) in Role::ALL.into_iter().enumerate() {
        let channel = world.channel_as_role(role, number % world.node_count());
        let expected = |act: strongroom_profile::act::Act| {
            if act.roles().contains(&role) { Reason::ApprovalMissing } else { Reason::RoleNotAllowed }
        };
        let what = format!("{role} under a request that nobody approved");
        let copied = expect_refusal_reason(&what, begin_copy_out(world, &channel, &copy).await);
        assert_eq!(copied, expected(strongroom_profile::act::Act::CopyOutBegin), "{what}");
        let viewed = begin_view(world, &channel, &view_request, &originals.item).await;
        if [Role::Approver, Role::Head].contains(&role) {
            originals.assert_read_succeeds(&channel, &viewed.expect("whoever must approve may view")).await;
        } else {
            assert_eq!(
                expect_refusal_reason(&what, viewed),
                expected(strongroom_profile::act::Act::ViewBegin),
                "{what}"
            );
        }

        match begin_view(world, &channel, "", &originals.item).await {
            Ok(session) => {
                assert!(STANDING.contains(&role), "{role} has no standing view");
                originals.assert_read_succeeds(&channel, &session).await;
                assert_read_refused(
                    "an item beside the viewed one",
                    &channel,
                    whole_item_read_request(&session, &originals.other),
                    Reason::OutsideGrant,
                )
                .await;
            }
            Err(status) => {
                assert!(!STANDING.contains(&role), "{role} has a standing view: {status:?}");
                assert_eq!(refusal_reason(&status), Some(expected(strongroom_profile::act::Act::ViewBegin)), "{role}");
            }
        }
    }
    let approver = world.channel_as_role(Role::Approver, 3);
    reject(world, &approver, &copy).await.expect("the approver may reject");
    let archivist = world.channel_as_role(Role::Archivist, 2);
    assert_eq!(expect_refusal_reason("rejected", begin_copy_out(world, &archivist, &copy).await), Reason::GrantEnded);
}

pub(crate) async fn a_session_is_of_one_person_and_of_its_items(world: &World, originals: &Originals) {
    let request = submit_and_approve_request(world, Act::Copy, &originals.item).await;
    let archivist = world.channel_as_role(Role::Archivist, 0);
    let session = begin_copy_out(world, &archivist, &request).await.expect("approved");
    originals.assert_read_succeeds(&archivist, &session).await;
    // It is the person's, not the node's.
    originals.assert_read_succeeds(&world.channel_as_role(Role::Archivist, 4), &session).await;

    let (_, colleague) = world.register_person(&[Role::Archivist], None);
    let mut others: Vec<_> = Role::ALL.into_iter().filter(|role| *role != Role::Archivist).collect();
    others.sort_unstable();
    let mut people: Vec<_> = others
        .into_iter()
        .map(|role| {
            let may = strongroom_profile::act::Act::SessionRead.roles().contains(&role);
            let why = if may { Reason::OutsideGrant } else { Reason::RoleNotAllowed };
            (role.to_string(), world.certificate_of_role(role), why)
        })
        .collect();
    people.push(("another archivist".to_owned(), colleague, Reason::OutsideGrant));
    people.push(("a stranger".to_owned(), world.issue_unregistered_certificate(), Reason::UnknownPrincipal));
    for (name, shown, why) in &people {
        // Voter or not; the last nodes are left to `certificates`, which counts strangers there.
        for node in [0, 2] {
            let channel = world.client_channel(shown, node);
            assert_read_refused(
                &format!("{name} in somebody's session"),
                &channel,
                whole_item_read_request(&session, &originals.item),
                *why,
            )
            .await;
        }
        let channel = world.client_channel(shown, 1);
        let why = if *why == Reason::OutsideGrant { Reason::NotFound } else { *why };
        assert_read_refused(
            &format!("{name} in no session"),
            &channel,
            whole_item_read_request(&NOTHING, &originals.item),
            why,
        )
        .await;
        let ended = expect_refusal_reason(name, end_session(world, &channel, &session).await);
        assert_ne!(ended, Reason::NotFound, "{name} cannot end somebody's session");
    }
    originals.assert_read_succeeds(&archivist, &session).await;

    let length = LENGTH as u64;
    for (what, wanted, why) in [
        ("an item outside the grant", whole_item_read_request(&session, &originals.other), Reason::OutsideGrant),
        ("an item that is not there", whole_item_read_request(&session, &NOTHING), Reason::OutsideGrant),
        ("a made-up session", whole_item_read_request(&NOTHING, &originals.item), Reason::NotFound),
        ("no session", whole_item_read_request(&Bytes::new(), &originals.item), Reason::InvalidArgument),
        (
            "a range that ends behind the end",
            range_read_request(&session, &originals.item, 0, length + 1),
            Reason::InvalidArgument,
        ),
        (
            "a range behind the end",
            range_read_request(&session, &originals.item, length + 1, 0),
            Reason::InvalidArgument,
        ),
        (
            "a range around the end of numbers",
            range_read_request(&session, &originals.item, 1, u64::MAX),
            Reason::InvalidArgument,
        ),
    ] {
        assert_read_refused(what, &archivist, wanted, why).await;
    }
    end_session(world, &archivist, &session).await.expect("their own");
    assert_read_refused(
        "an ended session",
        &archivist,
        whole_item_read_request(&session, &originals.item),
        Reason::GrantEnded,
    )
    .await;
}

pub(crate) async fn a_grant_is_for_one_act_and_for_its_uses(world: &World, originals: &Originals) {
    let archivist = world.channel_as_role(Role::Archivist, 1);
    let to_view = submit_and_approve_request(world, Act::View, &originals.item).await;
    assert_eq!(
        expect_refusal_reason("a copy under a view", begin_copy_out(world, &archivist, &to_view).await),
        Reason::OutsideGrant
    );
    let to_copy = submit_and_approve_request(world, Act::Copy, &originals.item).await;
    let viewed = begin_view(world, &archivist, &to_copy, &originals.item).await;
    assert_eq!(expect_refusal_reason("a view under a copy", viewed), Reason::OutsideGrant);
    let beside = begin_view(world, &archivist, &to_view, &originals.other).await;
    assert_eq!(expect_refusal_reason("a view of another item", beside), Reason::OutsideGrant);
    for _ in 0..USES {
        begin_copy_out(world, &archivist, &to_copy).await.expect("within its uses");
    }
    assert_eq!(
        expect_refusal_reason("a use too many", begin_copy_out(world, &archivist, &to_copy).await),
        Reason::GrantEnded
    );
}

pub(crate) async fn whoever_leaves_takes_their_access_along(world: &World, originals: &Originals) {
    // The executor, on a connection that stands.
    let request = submit_and_approve_request(world, Act::Copy, &originals.item).await;
    let (name, shown) = world.register_person(&[Role::Archivist], None);
    let channel = world.client_channel(&shown, 2);
    let session = begin_copy_out(world, &channel, &request).await.expect("approved");
    originals.assert_read_succeeds(&channel, &session).await;
    world.revoke_person(&name);
    assert_read_refused(
        "a revoked executor",
        &channel,
        whole_item_read_request(&session, &originals.item),
        Reason::PrincipalRevoked,
    )
    .await;
    let again = begin_copy_out(world, &channel, &request).await;
    assert_eq!(expect_refusal_reason("a revoked executor", again), Reason::PrincipalRevoked);

    // The requester: nobody is left for whom the footage would be fetched.
    let (name, shown) = world.register_person(&[Role::Legal], None);
    let request = submit_request(world, &world.client_channel(&shown, 3), Act::Copy, &originals.item)
        .await
        .expect("legal may ask");
    approve(world, &world.certificate_of_role(Role::Approver), 0, &request).await.expect("the approver may approve");
    let archivist = world.channel_as_role(Role::Archivist, 4);
    let session = begin_copy_out(world, &archivist, &request).await.expect("approved");
    originals.assert_read_succeeds(&archivist, &session).await;
    world.revoke_person(&name);
    assert_read_refused(
        "a revoked requester's session",
        &archivist,
        whole_item_read_request(&session, &originals.item),
        Reason::GrantEnded,
    )
    .await;
    let again = begin_copy_out(world, &archivist, &request).await;
    assert_eq!(expect_refusal_reason("a revoked requester's grant", again), Reason::GrantEnded);
}
