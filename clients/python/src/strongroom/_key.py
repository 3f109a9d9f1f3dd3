"""Opens an identity's key file, with its passphrase if it has one."""

import contextlib
import os
from pathlib import Path

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric.types import PrivateKeyTypes

from . import _text

PASSPHRASE_VARIABLE = "STRONGROOM_KEY_PASSPHRASE_FILE"


def read(path: Path, passphrase: str | None) -> PrivateKeyTypes:
    pem = path.read_bytes()
    if b"PRIVATE KEY" not in pem:
        raise ValueError(f"{path} holds no key in PEM")
    if b"ENCRYPTED" not in pem:
        return serialization.load_pem_private_key(pem, password=None)
    passphrase = passphrase or named_passphrase()
    if not passphrase:
        raise ValueError(f"{path} needs a passphrase: give it to Client, or name its file in {PASSPHRASE_VARIABLE}")
    # Earlier releases of the command line took the byte order mark of a file for a part of the passphrase.
    for attempt in (passphrase, "\ufeff" + passphrase):
        with contextlib.suppress(ValueError):
            return serialization.load_pem_private_key(pem, attempt.encode())
    raise ValueError(f"the passphrase does not open {path}")


def unlocked_pem(key: PrivateKeyTypes) -> bytes:
    """gRPC takes no passphrase. These bytes stay in memory."""
    unlocked = serialization.NoEncryption()
    return key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, unlocked)


def named_passphrase() -> str:
    file = os.environ.get(PASSPHRASE_VARIABLE)
    return _text.read(Path(file)).partition("\n")[0] if file else ""
