//! The ways by which footage goes in and out through a console, asked as no page would ask them.

use std::collections::BTreeMap;

use sha2::{Digest as _, Sha256};
use strongroom_testkit::seeded_random_bytes;
use strongroom_testkit::wait_for;

use crate::console::visitor::{Page, Visitor, encode_form_fields};
use crate::console::world::World;

const CHUNK: usize = 4 << 20;

#[test]
fn footage_goes_in_whole_and_comes_out_only_as_it_was_granted() {
    let (world, film) = (World::up(), seeded_random_bytes(2 * CHUNK + 1000, 7));
    let item = an_upload_goes_on_at_another_console(&world, &film);
    a_view_is_no_download(&world, &item, &film);
    a_copy_goes_on_until_it_is_revoked(&world, &item, &film);
    nothing_is_uploaded_from_a_sealed_camera(&world);
}

fn nothing_is_uploaded_from_a_sealed_camera(world: &World) {
    let custodian = world.logged_in_visitor("custodian");
    let send_form = |verb: &str, fields: &[(&str, &str)]| {
        custodian
            .submit(&custodian.get(&format!("/device/D1/{verb}")), &format!("/device/D1/{verb}"), fields)
            .assert_ok();
    };
    let assert_refused = || {
        let file = format!("name=a.mp4&start=2026-03-01T09:30&size=1&sha256={}", "01".repeat(32));
        let path = format!("/upload/open?device=D1&unit=U1&length_ms=9&round=0&{file}");
        let answer = send_put_with_form_key(&custodian, &path, b"");
        assert_eq!(answer.status, 422);
        assert!(answer.html().contains("不要清除"), "{}", answer.html());
    };
    let form = custodian.get("/device/D1/seal");
    let refused = custodian.submit(&form, "/device/D1/seal", &[]);
    assert_eq!([&form, &refused].map(|page| page.html().contains("data-refused-form")), [false, true]);
    send_form("seal", &[("envelope", "MF-1"), ("found_by", "custodian"), ("reason", "疑似涉密")]);
    assert_refused();
    send_form("loss", &[("text", "途中遗失")]);
    assert_refused();
}

fn an_upload_goes_on_at_another_console(world: &World, film: &[u8]) -> String {
    let (size, sha256) = (film.len().to_string(), hex::encode(Sha256::digest(film)));
    let said = encode_form_fields(&[
        ("name", "<script>\u{202e}\".mp4"),
        ("start", "2026-03-01T09:30"),
        ("size", &size),
        ("sha256", &sha256),
    ]);
    let open = |at: &Visitor| {
        parse_urlencoded_body(&send_put_with_form_key(
            at,
            &format!("/upload/open?device=D1&unit=U1&length_ms=9&round=0&{said}"),
            b"",
        ))
    };
    let first = world.visitor_with_passkey("recorder");
    let item = open(&first)["item"].clone();
    let send = |at: &Visitor, from: usize, bytes: &[u8]| {
        send_put_with_form_key(at, &format!("/upload/{item}/bytes?offset={from}&size={size}"), bytes)
    };
    let seal = |at: &Visitor, size: usize, sha256: &str| {
        send_put_with_form_key(at, &format!("/upload/{item}/seal?size={size}&sha256={sha256}"), b"")
    };

    // What was on its way when a stream broke off may be lost, so this is done until a chunk is committed.
    let short = &film[..film.len() - 1];
    wait_for("a committed chunk", || {
        assert_eq!(send(&first, 0, short).status, 503);
        open(&first)["offset"] != "0"
    });
    assert_ne!(seal(&first, short.len(), &hex::encode(Sha256::digest(short))).status, 200, "a part is no original");

    let second = first.with_origin(&world.origins[1]);
    second.sign_and_submit(&second.get("/login")).assert_ok();
    assert_eq!(open(&second)["item"], item);
    let unfinished = |who: &str| world.cluster.run_for_json(&["--as", who, "item", "uploads"])[0]["item"] == item;
    assert_eq!(["recorder", "custodian", "legal"].map(unfinished), [true, true, false]);
    assert!(second.get("/upload").assert_says("没有传完").links().contains(&"/upload?device=D1&unit=U1".to_owned()));
    // The node has more than the sender thinks.
    send(&second, CHUNK - 5, &film[CHUNK - 5..]).assert_ok();
    assert_eq!(parse_urlencoded_body(&seal(&second, film.len(), &"0".repeat(64)))["anew"], "yes");
    assert_eq!(parse_urlencoded_body(&seal(&second, film.len(), &sha256))["item"], item);
    assert!(!unfinished("recorder"));
    assert!(!open(&second).contains_key("offset"), "nothing is sent again");
    assert_eq!(parse_urlencoded_body(&seal(&second, film.len(), &sha256))["item"], item);
    item
}

fn a_view_is_no_download(world: &World, item: &str, film: &[u8]) {
    let begin = |who: &Visitor| who.submit(&who.get(&format!("/view/{item}")), "/view/", &[("reason", "案审")]);
    assert_eq!(begin(&world.logged_in_visitor("archivist")).status, 403, "no standing view");
    let legal = world.visitor_with_passkey("legal");
    let player = begin(&legal);
    let read = |who: &Visitor, by: &str, range: &str| {
        who.send(
            "GET",
            &format!("{}/footage", player.assert_ok().path),
            &[("sec-fetch-dest", by), ("range", range)],
            "",
        )
    };
    for (asked, range) in
        [("bytes=0-", 0..CHUNK), ("bytes=4194303-", CHUNK - 1..CHUNK), ("bytes=-9", film.len() - 9..film.len())]
    {
        let answer = read(&legal, "video", asked);
        assert_eq!((answer.status, answer.header("cache-control")), (206, "no-store"));
        assert_eq!(answer.header("content-range"), format!("bytes {}-{}/{}", range.start, range.end - 1, film.len()));
        assert!(answer.body == film[range]);
    }
    assert_eq!(read(&legal, "video", "bytes=99999999-").status, 416);
    for by in ["document", "empty", "image", ""] {
        assert_eq!(read(&legal, by, "bytes=0-9").status, 403, "{by}");
    }
    assert_eq!(read(&world.logged_in_visitor("unit-head"), "video", "bytes=0-9").status, 422);
    assert_eq!(legal.get(&format!("{}/original/0", player.path.replace("viewing", "copying"))).status, 422);
    legal.submit(&player, "/logout", &[]);
    assert!(world.acts_done_to_item(item).ends_with(&["view.begin legal".to_owned(), "session.end legal".to_owned()]));
}

fn a_copy_goes_on_until_it_is_revoked(world: &World, item: &str, film: &[u8]) {
    let (archivist, request) = (world.logged_in_visitor("archivist"), world.cluster.submit_copy_request(item));
    let form = archivist.get(&format!("/copy/{request}"));
    assert_eq!(archivist.submit(&form, "/copy/", &[]).status, 403, "nobody has approved");
    world.cluster.run_expecting_success(&["--as", "head", "request", "approve", &request]);
    let files = archivist.submit(&form, "/copy/", &[]);
    assert_eq!(archivist.get(&form.path).path, files.assert_ok().path, "no second use is spent");
    archivist.submit(&files, "complete=yes", &[]).assert_says("还不能结束").assert_says("还有 1 个文件");
    let rest = || archivist.send("GET", &format!("{}/original/0", files.path), &[("range", "bytes=8000000-")], "");
    assert!(rest().body == film[8_000_000..]);
    world.cluster.run_expecting_success(&["--as", "head", "request", "revoke", &request, "--reason", "a test"]);
    assert_eq!(rest().status, 403);
}

fn send_put_with_form_key(visitor: &Visitor, path: &str, body: &[u8]) -> Page {
    let fields = BTreeMap::from_iter(visitor.get("/upload").form("/logout").fields);
    visitor.send("PUT", path, &[("origin", &visitor.origin), ("x-form-key", &fields["_key"])], body)
}

#[track_caller]
fn parse_urlencoded_body(answer: &Page) -> BTreeMap<String, String> {
    form_urlencoded::parse(&answer.assert_ok().body).into_owned().collect()
}
