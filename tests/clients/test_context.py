"""Context files as people save them, and keys with a passphrase."""

import os
import re
import shutil

import pytest
from cryptography.hazmat.primitives import serialization
from library import Failure
from trial import call

BAD_ARGUMENT = "(ValueError|IllegalArgument): .*"
# Word and web pages put these between words. In a quoted value they are part of a name.
ODD_NAME = "证书\u00a0“一”\u3000＃.pem"
PASSPHRASE = "五个 unrelated words 在这里"


@pytest.fixture
def context(cluster):
    return cluster.folder / "saved.toml"


@pytest.mark.parametrize(
    ("mark", "encoding"), [("", "gb18030"), ("\ufeff", "utf-8"), ("\ufeff", "utf-16-le"), ("\ufeff", "utf-16-be")]
)
def test_a_context_is_read_in_any_encoding_and_with_odd_spaces(mark, encoding, cluster, camera, context):
    shutil.copy(cluster.folder / "pki/client-ca.pem", cluster.folder / ODD_NAME)
    policy = (cluster.folder / "policy.tlog-policy").read_text()
    (cluster.folder / "saved.policy").write_text(mark + policy, encoding, newline="\r\n")
    text = cluster.context.read_text().replace(" = ", "\u00a0=\u3000").replace("\n", "\u200b\n\u3000")
    text = text.replace("pki/client-ca.pem", ODD_NAME).replace("policy.tlog-policy", "saved.policy")
    context.write_text(f"{mark}# 一队的“采集站”, don't edit\n{text}", encoding, newline="\r\n")
    camera.record(10)
    camera.dock(context=context)
    camera.assert_cleared()


@pytest.mark.parametrize(
    ("line", "error"),
    [
        ("district = “east”".encode(), r"line 3 has “ \(U\+201C\).*straight quote"),
        ('district = "east”'.encode(), r"line 3 has ” \(U\+201D\).*straight quote"),
        ("district = ‘east’".encode("gbk"), r"line 3 has ‘ \(U\+2018\).*straight quote"),
        ('district ＝ "east"'.encode(), r"line 3 has ＝ \(U\+FF1D\).*type = "),
        ('district = "east\u00a0"'.encode(), r"line 3 has the invisible U\+00A0 inside quotes.*delete it"),
        ('server-name = "\u3000localhost"'.encode(), r"line 3 has the invisible U\+3000 inside quotes.*delete it"),
        (b'district = "caf\xe9"', "line 3 is not text in UTF-8, UTF-16 or GBK.*save the file as UTF-8"),
        (b'district "east"', "line 3"),
    ],
)
def test_what_cannot_be_read_is_named_with_its_line(line, error, cluster, camera, context):
    context.write_bytes(b"\r\n# A comment.\r\n" + line + b"\r\n" + cluster.context.read_bytes())
    with pytest.raises(Failure, match=BAD_ARGUMENT + error):
        camera.take(context=context)


@pytest.mark.parametrize("key", ["cluster", "endpoints", "ca", "policy"])
def test_an_odd_space_in_a_value_is_named_and_not_removed(key, cluster, camera, context):
    text = re.sub(f'(?m)^({key} = \\[?"[^"]*)', "\\1\u00a0", cluster.context.read_text())
    number = text[: text.index("\u00a0")].count("\n") + 1
    context.write_text(text)
    with pytest.raises(Failure, match=BAD_ARGUMENT + rf"line {number} has the invisible U\+00A0 inside quotes"):
        camera.take(context=context)


@pytest.fixture
def locked(cluster, context):
    """A context whose station has its key under a passphrase."""
    key = serialization.load_pem_private_key((cluster.folder / "identities/station.key").read_bytes(), None)
    lock = serialization.BestAvailableEncryption(PASSPHRASE.encode())
    pem = key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, lock)
    (cluster.folder / "locked.key").write_bytes(pem)
    context.write_text(cluster.context.read_text().replace("identities/station.key", "locked.key"))
    return context


def test_a_key_opens_with_its_passphrase_only(camera, locked):
    camera.record(10)
    with pytest.raises(Failure, match=BAD_ARGUMENT + "needs a passphrase.*STRONGROOM_KEY_PASSPHRASE_FILE"):
        camera.take(context=locked)
    with pytest.raises(Failure, match=BAD_ARGUMENT + "the passphrase does not open"):
        camera.take(context=locked, passphrase="another one")
    camera.dock(context=locked, passphrase=PASSPHRASE)
    camera.assert_cleared()


def test_a_passphrase_comes_from_the_file_that_the_command_line_reads(library, camera, locked, tmp_path):
    (tmp_path / "passphrase").write_text(f"{PASSPHRASE}\n", "utf-16", newline="\r\n")
    camera.record(10)
    environment = os.environ | {"STRONGROOM_KEY_PASSPHRASE_FILE": tmp_path / "passphrase"}
    call(*library.dock, locked, camera.device, camera.card, cwd=tmp_path, env=environment)
    camera.assert_cleared()
