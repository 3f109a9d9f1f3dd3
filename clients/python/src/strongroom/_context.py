"""Reads the context file, which names the cluster, its nodes and the caller's identities."""

import re
import tomllib
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519

KEYS = {"cluster", "endpoints", "ca", "policy", "default-identity", "server-name", "district", "identities"}


class Context:
    def __init__(self, path: Path, identity: str) -> None:
        try:
            self._read(path, identity)
        except KeyError as error:
            raise ValueError(f"the context file {path} lacks {error}: ask the cluster's operator for it") from error
        except (ValueError, TypeError, AttributeError) as error:
            raise ValueError(f"the context file {path} cannot be used as {identity}: {error}") from error

    def _read(self, path: Path, identity: str) -> None:
        settings, folder = tomllib.loads(path.read_text("utf-8-sig")), path.absolute().parent
        if unknown := settings.keys() - KEYS:
            raise ValueError(f"unknown key {min(unknown)}")
        self.cluster: str = settings["cluster"].lower()
        self.endpoints: list[str] = settings["endpoints"]
        self.server_name: str | None = settings.get("server-name")
        if not self.endpoints or not all(re.fullmatch(r"[\w.:\[\]-]+:\d{1,5}", one) for one in self.endpoints):
            raise ValueError("endpoints must be a list of HOST:PORT")
        self.policies: str = (folder / settings["policy"]).read_text("utf-8-sig")
        beside = {"certificate": f"identities/{identity}.pem", "key": f"identities/{identity}.key"}
        files = settings.get("identities", {}).get(identity, beside)
        self.ca: bytes = (folder / settings["ca"]).read_bytes()
        self.certificate: bytes = (folder / files["certificate"]).read_bytes()
        self.key: bytes = (folder / files["key"]).read_bytes()
        # gRPC would report each of these mistakes as a node that does not answer.
        x509.load_pem_x509_certificates(self.ca)
        if b"PRIVATE KEY" not in self.key or b"ENCRYPTED" in self.key:
            raise ValueError("the key must be a PEM file without a passphrase")
        self._signer = serialization.load_pem_private_key(self.key, password=None)
        if self._signer.public_key() != x509.load_pem_x509_certificate(self.certificate).public_key():
            raise ValueError("the key does not belong to the certificate")

    def sign(self, text: bytes) -> bytes:
        if isinstance(self._signer, ed25519.Ed25519PrivateKey):
            return self._signer.sign(text)
        if isinstance(self._signer, ec.EllipticCurvePrivateKey):
            digest = hashes.SHA384() if self._signer.key_size == 384 else hashes.SHA256()
            return self._signer.sign(text, ec.ECDSA(digest))
        raise ValueError("only a P-256, P-384 or Ed25519 key signs decisions")
