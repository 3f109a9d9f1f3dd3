"""A client of Strongroom. `Dock` takes footage from cameras, and `Client` does everything else.

The messages of every call are in modules such as `strongroom.hold.v1.hold_service_pb2`.
"""

from ._card import card_files
from ._client import Client, id_bytes
from ._dock import Dock, Docking
from ._errors import Error, KeepCard, Refused, Unavailable, Unverified
from ._receipt import Receipt, verify_receipt
from ._recording import Recording

__all__ = [
    "Client",
    "Dock",
    "Docking",
    "Error",
    "KeepCard",
    "Receipt",
    "Recording",
    "Refused",
    "Unavailable",
    "Unverified",
    "card_files",
    "id_bytes",
    "verify_receipt",
]
