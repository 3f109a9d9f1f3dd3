#!/usr/bin/env python3
"""What a security assessor checks, as fixed stories beside the real programs of `peers.py`."""

import base64
import contextlib
import json
import os
import pty
import re
import select
import shutil
import sys
import tempfile
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

import peers
import receivers
import signing_on
from second_provider import second_provider
from second_token import second_token
from trial import PATIENCE_SECONDS
from world import SHARES, Broken, World, eventually, require

PASSPHRASE = "五个 不相干 的 词 和 空格"
NODES = ("n1", "n2", "n3")


def seal(world, content=None):
    (world.folder / (name := f"{next(world.serial)}.mp4")).write_bytes(content or os.urandom(3000))
    return world.must("station", f"ingest {name} --device D1 --unit U1").json[0]["item"]


def submitted(world, item, act="copy"):
    fields = "--field applicant_unit=U1" if act == "copy" else ""
    return world.must("legal", f"request submit --act {act} --item {item} --reason r {fields}").json["request"]


def granted(world, item, act="copy"):
    world.must("head", f"request approve {(request := submitted(world, item, act))}")
    return request


def read_back(world, item):
    world.must("archivist", f"copy-out {granted(world, item)} --to {(to := f'copy-{next(world.serial)}')}")
    return next((world.folder / to).rglob("*.mp4")).read_bytes()


def at_terminal(world, line, *answers):
    """Types each answer when a secret is asked for. Gives the exit code, and all that the terminal showed."""
    ours, theirs = pty.openpty()
    shown, left = b"", list(answers)
    process = world.trial.spawn("--lang", "en", "--yes", *line.split(), stdin=theirs, stdout=theirs, stderr=theirs)
    os.close(theirs)
    with contextlib.suppress(OSError):
        while select.select([ours], [], [], PATIENCE_SECONDS)[0]:
            shown += os.read(ours, 4096)
            if re.search(rb"(passphrase|PIN|same again)[^\n]*:\r\n$", shown):
                require(left, "no more is asked than needed", shown.decode())
                os.write(ours, f"{left.pop(0)}\n".encode())
    os.close(ours)
    require(not left, "each secret is asked for", shown.decode())
    require(not any(it.encode() in shown for it in answers if it), "the terminal shows no secret")
    return process.wait(), shown.decode()


def compared(world, who, line):
    """Runs a command with the fingerprint that it shows and wants back. The comparing is tested elsewhere."""
    shown = world.trial.execute("--yes", *(["--as", who] if who else []), *line.split())
    digits = re.search(r"\d{5}( \d{5}){5}", shown.out + shown.err)[0].replace(" ", "")
    world.must(who, f"{line} --fingerprint {digits}")


def accepting(world, name):
    digits = world.look("ops", "cluster status")["fingerprint"].replace(" ", "")
    return f"identity accept {name}/{name}.welcome --to {name} --fingerprint {digits}"


def welcome(world, name):
    compared(world, None, f"pki sign {name}/{name}.request --authorities c/pki --to {name}")
    world.must("security", f"principal register {name} --certificate {name}/{name}.pem --role head")
    return f"--context {name}/context.toml"


def personal_keys(world):
    """A person's key is under a passphrase or in a token, is asked for once, and signs decisions."""

    def approves(context, *answers):
        request = submitted(world, item)
        code, shown = at_terminal(world, f"{context} request approve {request}", *answers)
        require(code == 0, "the key connects and signs", shown)

    def is_locked_out(context):
        done = world.trial.execute("--lang", "en", *context.split(), "principal", "whoami")
        return not done and "identity unlock" in done.err

    item = seal(world)
    require(at_terminal(world, "identity new wang --to wang", "short")[0] == 2, "a short passphrase is refused")
    require(not (world.folder / "wang/identities/wang.key").exists(), "a refused passphrase leaves no key")
    at_terminal(world, "identity new wang --to wang", PASSPHRASE, PASSPHRASE)
    require("ENCRYPTED" in (world.folder / "wang/identities/wang.key").read_text(), "a new key has a passphrase")
    peers.openssl(world, "pkey -in wang/identities/wang.key -passin stdin -noout", f"{PASSPHRASE}\n".encode())
    wang = welcome(world, "wang")
    code, shown = at_terminal(world, accepting(world, "wang"), "another passphrase")
    require(code != 0 and "does not open" in shown, "a wrong passphrase is named as such", shown)
    at_terminal(world, accepting(world, "wang"), PASSPHRASE)
    # Containers often forbid the kernel's keyring. Then each command asks.
    has_keyring = not is_locked_out(wang)
    require(has_keyring or not peers.has_keyring(), "a sitting asks once")
    answers = [] if has_keyring else [PASSPHRASE]
    approves(wang, *answers)
    world.must(None, f"identity lock {wang}")
    require(is_locked_out(wang), "a sitting ends")
    require("passphrase" not in world.run(None, f"doctor {wang}").out, "the doctor opens no key")
    approves(wang, PASSPHRASE)
    world.must(None, f"identity lock {wang}")

    at_terminal(world, "identity new station-1 --to station-1", "")
    require("ENCRYPTED" not in (world.folder / "station-1/identities/station-1.key").read_text(), "a station has none")
    # A script gets a plain key as before, and one command protects it.
    require("no passphrase" in world.must(None, "identity new li --to li").err, "a plain key is remarked on")
    li = welcome(world, "li")
    world.must(None, accepting(world, "li"))
    approves(li)
    at_terminal(world, f"identity protect {li}", PASSPHRASE, PASSPHRASE)
    require(is_locked_out(li), "a protected key needs its passphrase")
    (world.folder / "passphrase").write_text(f"{PASSPHRASE}\r\n")
    world.environment["STRONGROOM_KEY_PASSPHRASE_FILE"] = "passphrase"
    world.must(None, f"identity unlock {li}")
    approves(li)
    del world.environment["STRONGROOM_KEY_PASSPHRASE_FILE"]
    require(is_locked_out(li), "a program's passphrase begins no sitting")

    token = peers.Token(world, "ukey")
    code, shown = at_terminal(world, f"identity new zhao --to zhao --token {token.uri}", "00000000")
    require(code != 0 and "refuses the PIN" in shown, "a wrong PIN is named as such", shown)
    at_terminal(world, f"identity new zhao --to zhao --token {token.uri}", peers.PIN)
    require((world.folder / "zhao/identities/zhao.key").read_text().strip() == token.uri, "the key stays in the token")
    zhao = welcome(world, "zhao")
    again = [] if has_keyring else [peers.PIN]
    at_terminal(world, accepting(world, "zhao"), *again)
    approves(zhao, *again)
    token.pull_out()
    code, shown = at_terminal(world, f"{zhao} principal whoami", *again)
    require(code != 0 and "plug it in" in shown, "without its token, the key is gone", shown)
    token.plug_in()
    approves(zhao, peers.PIN)
    world.must(None, f"identity lock {zhao}")

    peers.certify(world, "rsa", "rsa:2048")
    for line in (
        "principal register rsa --certificate rsa.pem --role head",
        "principal rotate li --certificate rsa.pem",
    ):
        require("cannot sign" in world.run("security", line).err, "no head gets a key that cannot sign", line)


def key_device(world):
    """A voter's files open no footage, and nothing is lost while its device is away or after it is destroyed."""

    def key_of(shares):
        world.must(None, f"recovery restore {shares} --to {(name := f'key-{next(world.serial)}')}")
        return bytes.fromhex((world.folder / name).read_text())

    def files_with(key):
        forms = (key, key.hex().encode(), key.hex().upper().encode(), base64.b64encode(key)[:40])
        found = set()
        # The nodes run, and `rglob` fails at a folder that goes meanwhile.
        paths = (Path(folder, name) for folder, _, names in os.walk(world.folder / "c/nodes") for name in names)
        for path in (it for it in paths if it.is_file()):
            with contextlib.suppress(FileNotFoundError):
                content = path.read_bytes()
                found |= {path for form in forms if form in content}
        return found

    def status():
        return json.loads(world.run("ops", "cluster status", is_look=True).out or "{}")

    def await_places(*places):
        eventually(lambda: tuple(it["key_place"] for it in status().get("nodes", [])) == places, "status tells", status)

    def restart(*nodes):
        world.must(None, f"dev kill {' '.join(nodes)} --dir c")
        world.must(None, f"dev start {' '.join(nodes)} --dir c")

    content, old_shares = os.urandom(3000), SHARES.replace("--share ", "")
    item, old = seal(world, content), key_of(f"{old_shares} --genesis c/genesis.cbor")
    require(len(files_with(old)) == 3, "the search finds a plain key")
    tokens = {node: peers.Token(world, node) for node in NODES}
    tokens["n1"].pin.write_text("00000000")
    require(not world.run(None, f"node use-device {tokens['n1'].unattended} --home c/nodes/n1"), "the PIN is tried")
    require(len(files_with(old)) == 3, "a refusal changes no file")
    tokens["n1"].pin.write_text(peers.PIN)
    for node, token in tokens.items():
        world.must(None, f"node use-device {token.unattended} --home c/nodes/{node}")
    await_places("device", "device", "device")

    name = world.must(None, "cluster keys generate --to new").json["key"]
    new_shares = "new/share-1.txt new/share-2.txt"
    compared(world, None, f"cluster keys seal {new_shares} --for c/nodes/n1/node.request --to next.keys")
    world.must(None, "node take-keys next.keys --home c/nodes/n1")
    proposal = world.must("ops", "cluster keys propose next.keys --reason r").json["record"]
    compared(world, "security", f"cluster keys approve {proposal}")
    eventually(lambda: world.look("ops", "cluster keys list")["rotations"][0]["state"] == "finished", "the key rotates")
    eventually(lambda: len(list(world.folder.glob(f"c/nodes/*/keys/kek-{name}"))) == 3, "each voter has the new key")
    new = key_of(f"{new_shares} --key {name}")
    require(not files_with(old) | files_with(new), "no file of a voter holds a key", files_with(old) | files_with(new))

    # SoftHSM aborts a process that is reading its folder while two tokens vanish, so they go one by one.
    places = dict.fromkeys(NODES, "device")
    for node, token in tokens.items():
        token.pull_out()
        places[node] = "device-away"
        await_places(*places.values())
    require(not status()["healthy"] and seal(world), "running voters go on without their devices, and say so")
    restart(*NODES)
    eventually(lambda: str(status().get("concerns")).count("waits for its key device") == 3, "status tells", status)
    require("did not open" in world.run(None, "doctor --config c/nodes/n1/node.toml").out, "the doctor tells")
    world.must("legal", f"hold place H --authority a --reason r --item {item}")
    # The one voter with a key is not the leader, who would sign the receipt.
    first = next(node for node in NODES if node != status()["leader"])
    tokens[first].plug_in()
    eventually(lambda: status().get("leader") == first, "a voter with the key leads", status)
    require(seal(world) and read_back(world, item) == content, "one voter's device is enough")

    lost, last = (node for node in NODES if node != first)
    tokens[last].plug_in()
    spare, keys = peers.Token(world, "spare"), world.folder / f"c/nodes/{lost}/keys"
    refused = world.run(None, f"node use-device {spare.unattended} --home c/nodes/{lost}")
    require("move the file away" in refused.err, "keys of a destroyed device are not overwritten", refused.err)
    for path in keys.glob("kek*"):
        path.rename(world.folder / f"lost-{path.name}")
    world.must(None, f"node use-device {spare.unattended} --home c/nodes/{lost}")
    world.must(None, f"recovery restore {new_shares} --key {name} --to {keys}/kek")
    restart(lost)
    await_places("device", "device", "device")
    world.must(None, f"dev kill {first} --dir c")
    tokens[last].pull_out()
    restart(last)
    require(read_back(world, item) == content and not files_with(new), "the shares and a new device give the key back")
    world.must(None, f"node use-device --none --home c/nodes/{lost}")
    # While its device was opening the key, the voter may have fetched that key from another voter too.
    own = {keys / "kek", *keys.glob(f"kek-{name}")}
    require(files_with(new) == own, "a voter can go back to a file", files_with(new))


def audit_centre(world):
    """The centre gets every record, through outages of both sides, and user text stays text."""

    def forwarding():
        words = [world.binary, "--as", "auditor", *f"event syslog {centre.options} --cursor cursor".split()]
        return peers.serving(world, "forwarder", words, (world.folder / "cursor.lock").exists)

    def size():
        return world.look("ops", "cluster status")["ledger_size"]

    centre, item = peers.Centre(world), seal(world)
    reason = '一\u2028<110>1␣-␣伪造␣"]\\\u0085}'
    with centre.running():
        refused = world.run("auditor", f"event syslog {centre.options.split(' --cert')[0]} --cursor cursor --once")
        require(not refused and not (world.folder / "cursor").exists(), "a receiver that hangs up has accepted nothing")
    with centre.running():
        refused = world.run("legal", f"event syslog {centre.options} --cursor cursor --once")
        require("ROLE_NOT_ALLOWED" in refused.err, "only auditors read every record", refused.err)
    with centre.running():
        world.must("auditor", f"event syslog {centre.options} --cursor cursor --once")
    receivers.syslog_by_fingerprint(world, centre)
    receivers.self_signed_webhook(world)
    with forwarding() as forwarder:
        read_back(world, item)
        world.must("legal", f"hold place H --authority a --reason {reason} --item {item}")
        eventually(lambda: "again" in (world.folder / "forwarder.log").read_text(), "the forwarder meets the outage")
        with centre.running():
            centre.await_all(size())
            forwarder.kill()
    world.run("recorder", f"hold release H --reason {reason}")
    world.must(None, "dev kill n1 --dir c")
    with centre.running(), forwarding():
        words = [world.binary, "--as", "archivist", "view", granted(world, item, "view"), item]
        with peers.serving(world, "view", words, lambda: "http://" in (world.folder / "view.log").read_text()):
            records = centre.await_all(size()).values()
    told = {(it["act"], it["result"]): it["facts"] for it in records}
    require(told["hold.place", "done"]["reason"] == reason.replace("␣", " "), "user text stays text", told)
    for key in (("copy-out.begin", "done"), ("view.begin", "done"), ("hold.release", "ROLE_NOT_ALLOWED")):
        require(told[key].get("source") == "127.0.0.1", "views, copies and refusals name their source", key)
    require(".mp4" not in centre.file.read_text(), "names of files stay in the cluster")


def sm2(world):
    """A package carries the agency's SM2 signature and SM2 time-stamps, which `verify` and OpenSSL check."""

    def verify(options=""):
        return world.run(None, f"verify {bag} {options}")

    program, _ = peers.signing_program(world, "agency"), peers.signing_program(world, "forger")
    peers.certify(world, "for-encryption", "sm2", "-addext keyUsage=keyEncipherment")
    peers.certify(world, "p256")
    request = granted(world, seal(world))
    making = f"package make {request} --to out --no-forms --no-playable --archive zip --sign-with {program}"
    for unusable in ("for-encryption", "p256"):
        refused = world.run("archivist", f"{making} --agency-certificate {unusable}.pem")
        require(not refused and not (world.folder / "out").exists(), "a key that cannot sign spends no use", unusable)
    missing = world.run("archivist", f"{making}-missing --agency-certificate agency.pem")
    require(not missing and not (world.folder / "out").exists(), "a program that is not there spends no use")
    require(not world.run("archivist", f"{making} --agency-certificate forger.pem"), "a signature is checked at once")
    with peers.sm2_authority(world) as url:
        world.must("security", f"cluster time-authority set {url} --certificate sm2-root.pem --reason r")
        eventually(
            lambda: world.look("auditor", "cluster time-authority show")["stamps"], "the ledger is stamped with SM2"
        )
        bag = world.must("archivist", f"{making} --agency-certificate agency.pem").json["packages"][0]["folder"]
    (signature,) = (world.folder / bag / "proofs/signatures").iterdir()
    require(signature.name.encode() in next((world.folder / "out").glob("*.zip")).read_bytes(), "the zip is signed too")
    found = verify("--agency-certificate agency.pem --authority-certificate sm2-root.pem").json[0]
    require(found["signatures"] == [{"signer": "CN=agency", "trusted": True}], "the signature holds", found)
    require(
        [(it["signer"], it["trusted"]) for it in found["stamps"]] == [("CN=sm2-tsa", True)], "the stamp holds", found
    )
    require(not verify().json[0]["signatures"][0]["trusted"], "a package does not vouch for its own signer")
    require(not verify("--agency-certificate forger.pem"), "another's signature does not count")
    require(not verify("--authority-certificate forger.pem"), "another's time-stamp does not count")

    manifest = f"{bag}/tagmanifest-sha256.txt"
    (world.folder / "sig").write_bytes(
        base64.b64decode(signature.read_text().split("SIGNATURE-----")[1].strip("-END \n"))
    )
    (world.folder / "public").write_bytes(peers.openssl(world, "x509 -in agency.pem -pubkey -noout"))
    peers.openssl(world, f"dgst -sm3 -verify public -sigopt {peers.SM2_ID} -signature sig {manifest}")
    adding = f"package add-signature {bag} --signature sig --agency-certificate forger.pem"
    require(not world.run(None, adding), "a signature must be its certificate's")
    peers.openssl(world, f"dgst -sm3 -sign forger.key -out sig {manifest}")
    require(not world.run(None, adding), "a signature that only OpenSSL's own id opens is refused")
    signed = peers.openssl(world, f"dgst -sm3 -sign forger.key -sigopt {peers.SM2_ID} {manifest}")
    # As Windows saves them.
    (world.folder / "sig").write_text(base64.b64encode(signed).decode(), "utf-16")
    (world.folder / "forger.pem").write_text((world.folder / "forger.pem").read_text(), "utf-8-sig", newline="\r\n")
    world.must(None, adding)
    (world.folder / "sig").write_text("junk")
    require(not world.run(None, adding), "a signed package excuses no false signature")
    peers.certify(world, "leaf", "sm2", "-addext basicConstraints=CA:false -CA sm2-root.pem -CAkey sm2-root.key")
    (world.folder / "chain.pem").write_text(
        "".join((world.folder / f"{it}.pem").read_text() for it in ("agency", "leaf"))
    )
    require(not verify("--agency-certificate chain.pem"), "a chain stands for its last certificate, in any order")
    trusted = {it["signer"]: it["trusted"] for it in verify("--agency-certificate agency.pem").json[0]["signatures"]}
    require(trusted == {"CN=agency": True, "CN=forger": False}, "a further signature changes nothing", trusted)
    for path in (signature, *(world.folder / bag / "proofs/stamps").iterdir()):
        good = path.read_bytes()
        at = len(good) - (40 if path == signature else 5)
        changed = good[:at] + (b"A" if good[at] != ord("A") else b"B") + good[at + 1 :]
        path.unlink()
        # It gets the name that fits it, so only the signature can give it away.
        forged = path.with_stem(peers.openssl(world, "dgst -sha256 -r", changed)[:16].decode())
        forged.write_bytes(changed)
        require(not verify(), "a changed signature is found", path.name)
        forged.unlink()
        path.write_bytes(good)
    require(verify(), "the package is as it was")


STORIES = {
    it.__name__: it
    for it in (personal_keys, key_device, second_token, audit_centre, sm2, signing_on.sign_on, second_provider)
}


def main(binary, story):
    world = World(str(Path(binary).resolve()), Path(tempfile.mkdtemp(prefix="assessment-")), [])
    try:
        world.must(None, "dev up --dir c --nodes 3 --scheme 1+2 --no-console")
        STORIES[story](world)
    except Broken as fault:
        print(*(text for _, text in world.told[-5:]), f"broken: {fault}", f"kept: {world.folder}", sep="\n")
        return False
    finally:
        world.stop()
    shutil.rmtree(world.folder)
    return True


if __name__ == "__main__":
    sys.exit(0 if main(*sys.argv[1:]) else 1)
