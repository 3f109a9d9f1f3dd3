//! `核验.html` in a real Chromium, opened from the package as by a double click.

use std::fs;
use std::path::Path;

use serde_json::json;
use strongroom_testkit::tsa::Tsa;

use crate::console::chromium::Chromium;
use crate::leaving::fixture;
use crate::leaving::verifying::{
    choose_bits_to_flip, copy_package_to_temp, flip_file_bit, items, policy_fingerprint, run_expecting_exit_code,
    stamp_command,
};

/// Compares the page's own SHA-256 and Ed25519 with the browser's, and answers where they differ.
const AGAINST_WEBCRYPTO: &str = "(async () => {
    const differ = [];
    for (const length of [0, 1, 55, 56, 63, 64, 65, PIECE_BYTES - 1, PIECE_BYTES, 2 * PIECE_BYTES + 57]) {
        const bytes = new Uint8Array(length).map((_, at) => at % 251);
        if (await sha256InPieces(new Blob([bytes]), () => {}) !== hex(await sha256(bytes))) differ.push(length);
    }
    for (let round = 0; round < 32; round++) {
        const pair = await crypto.subtle.generateKey('Ed25519', true, ['sign']), text = new Uint8Array(32 + round);
        const key = new Uint8Array(await crypto.subtle.exportKey('raw', pair.publicKey));
        const parts = [key, text, new Uint8Array(await crypto.subtle.sign('Ed25519', pair.privateKey, text))];
        if (!await ed25519Holds(...parts)) differ.push(parts.map(hex));
        parts[round % 3][2 * round % parts[round % 3].length] ^= 1 << round % 8;
        if (await ed25519Holds(...parts)) differ.push(parts.map(hex));
    }
    return differ;
})()";

/// The paths that the page names when one bit of the chosen folder is flipped.
const WITH_FLIP: &str = "(async (path, bit) => {
    const files = new Map(Array.from($('folder').files, (file) => [file.webkitRelativePath.slice('bag/'.length), file]));
    const bytes = await bytesOf(files.get(path));
    bytes[bit >> 3] ^= 1 << bit % 8;
    return (await check(files.set(path, new Blob([bytes])), () => {})).faults.map((fault) => fault.path);
})";

#[test]
fn the_page_trusts_a_whole_package_with_its_fingerprint_and_no_other() {
    let (both, chromium) = ([fixture::court_transfer_package(), fixture::case_file_disc_package()], Chromium::start());
    for (made, other) in [(both[0], both[1]), (both[1], both[0])] {
        drop_bag_and_assert_state(&chromium, &made.bag, "self-consistent");
        assert_eq!(chromium.element_text("#digest").replace(' ', ""), made.digest);
        assert_eq!(
            chromium.evaluate_js("document.querySelectorAll('#items tr:not(.visit)').length"),
            items(made).len()
        );
        assert!(
            chromium.element_text("#facts").contains(fixture::CASE)
                && chromium.element_text(".visit").contains("湖滨南路88号")
        );
        for (given, verdict) in [(other, "指纹不符"), (made, "✓ 核验通过")] {
            chromium.evaluate_js("$('given').value = ''");
            chromium.fill("#given", &policy_fingerprint(given));
            chromium.wait_for_text_on_page(verdict);
        }
    }
    chromium.wait_for_text_on_page("本页不作比对");
    chromium.note_accessibility_and_js_faults("verify");
    chromium.compare_with_manual_picture("verify");
    assert_eq!(chromium.evaluate_js(AGAINST_WEBCRYPTO), json!([]));

    let (_around, bag) = copy_package_to_temp(both[0]);
    let footage = items(both[0])[0]["path"].as_str().expect("a path").to_owned();
    flip_file_bit(&bag.join(&footage), 9);
    fs::rename(bag.join("bagit.txt"), bag.join("<img src=x>")).expect("moves");
    drop_bag_and_assert_state(&chromium, &bag, "bad");
    chromium.click("#language");
    for fault in ["bagit.txt　is missing", "<img src=x>　does not belong", &format!("{footage}　is not as it was")] {
        chromium.wait_for_text_on_page(fault);
    }
    chromium.note_accessibility_and_js_faults("verify-failed");
    chromium.close_asserting_no_faults();
}

#[test]
fn any_flipped_bit_is_found_and_named() {
    let ((_around, bag), chromium) = (copy_package_to_temp(fixture::case_file_disc_package()), Chromium::start());
    run_expecting_exit_code(0, &mut stamp_command(&bag, &Tsa::start()));
    open_verification_page(&chromium, &bag);
    chromium.fill("#folder", &bag.to_string_lossy());
    wait_and_assert_state(&chromium, "self-consistent");
    for (path, bit) in choose_bits_to_flip(&bag, 15) {
        assert_eq!(chromium.evaluate_js(&format!("{WITH_FLIP}({}, {bit})", json!(path))), json!([path]), "bit {bit}");
    }
}

#[track_caller]
pub(crate) fn drop_bag_and_assert_state(chromium: &Chromium, bag: &Path, state: &str) {
    open_verification_page(chromium, bag);
    let data = json!({ "items": [], "files": [bag], "dragOperationsMask": 1 });
    for step in ["dragEnter", "dragOver", "drop"] {
        chromium.send_devtools_command(
            "Input.dispatchDragEvent",
            &json!({ "type": step, "x": 300, "y": 120, "data": data }),
        );
    }
    wait_and_assert_state(chromium, state);
}

fn open_verification_page(chromium: &Chromium, bag: &Path) {
    chromium.open("file://", &bag.join("核验.html").to_string_lossy());
    chromium.wait_for_text_on_page("拖到这里");
}

#[track_caller]
fn wait_and_assert_state(chromium: &Chromium, state: &str) {
    chromium.wait_until_js_true("!['ready', 'busy'].includes(document.body.dataset.state)");
    assert_eq!(chromium.evaluate_js("document.body.dataset.state"), state, "{}", chromium.element_text("main"));
}
