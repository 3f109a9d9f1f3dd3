"""Reads the context file, which names the cluster, its nodes and the caller's identities."""

import re
import tomllib
from pathlib import Path
from typing import Any

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec, ed25519

from . import _key, _pasted, _text

KEYS = {
    "cluster",
    "endpoints",
    "only-endpoints",
    "ca",
    "policy",
    "default-identity",
    "server-name",
    "district",
    "identities",
}
ADDRESS = re.compile(r"[\w.:\[\]-]+:\d{1,5}")


class Context:
    def __init__(self, path: Path, identity: str, passphrase: str | None = None) -> None:
        text, unusable = "", f"the context file {path} cannot be used as {identity}"
        try:
            text = _text.decode(path.read_bytes())
            settings = tomllib.loads(_pasted.mended(text))
            self._read_names(settings)
            self._read_files(settings, path.absolute().parent, identity, passphrase)
        except KeyError as error:
            raise ValueError(f"the context file {path} lacks {error}: ask the cluster's operator for it") from error
        except (ValueError, TypeError, AttributeError) as error:
            raise ValueError(f"{unusable}: {error}{_pasted.invisible_in_quotes(text)}") from error
        except FileNotFoundError as error:
            if _pasted.INVISIBLE.search(str(error.filename)) and (remark := _pasted.invisible_in_quotes(text)):
                raise ValueError(f"{unusable}: {error.filename} is missing{remark}") from error
            raise

    def _read_names(self, settings: dict[str, Any]) -> None:
        if unknown := settings.keys() - KEYS:
            raise ValueError(f"unknown key {min(unknown)}")
        self.cluster: str = settings["cluster"].lower()
        self.endpoints: list[str] = settings["endpoints"]
        self.only_endpoints: bool = settings.get("only-endpoints", False)
        self.server_name: str | None = settings.get("server-name")
        self.district: str | None = settings.get("district")
        if not re.fullmatch("[0-9a-f]{32}", self.cluster):
            raise ValueError("cluster must be 32 hex digits")
        if not self.endpoints or not all(ADDRESS.fullmatch(one) for one in self.endpoints):
            raise ValueError("endpoints must be a list of HOST:PORT")
        if not isinstance(settings.get("only-endpoints", False), bool):
            raise TypeError("only-endpoints must be true or false")
        for key in ("server-name", "district"):
            # It would match no node, and nothing would say why.
            if _pasted.INVISIBLE.search(settings.get(key, "")):
                raise ValueError(f"{key} is no name")

    def _read_files(self, settings: dict[str, Any], folder: Path, identity: str, passphrase: str | None) -> None:
        self.policies: str = _text.read(folder / settings["policy"])
        beside = {"certificate": f"identities/{identity}.pem", "key": f"identities/{identity}.key"}
        files = settings.get("identities", {}).get(identity, beside)
        self.ca: bytes = (folder / settings["ca"]).read_bytes()
        self.certificate: bytes = (folder / files["certificate"]).read_bytes()
        self._signer = _key.read(folder / files["key"], passphrase)
        self.key: bytes = _key.unlocked_pem(self._signer)
        # gRPC would report each of these mistakes as a node that does not answer.
        x509.load_pem_x509_certificates(self.ca)
        if self._signer.public_key() != x509.load_pem_x509_certificate(self.certificate).public_key():
            raise ValueError("the key does not belong to the certificate")

    def sign(self, text: bytes) -> bytes:
        if isinstance(self._signer, ed25519.Ed25519PrivateKey):
            return self._signer.sign(text)
        if isinstance(self._signer, ec.EllipticCurvePrivateKey):
            digest = hashes.SHA384() if self._signer.key_size == 384 else hashes.SHA256()
            return self._signer.sign(text, ec.ECDSA(digest))
        raise ValueError("only a P-256, P-384 or Ed25519 key signs decisions")
