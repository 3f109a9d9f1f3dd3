"""Which camera a dock means, by the cluster's register."""

import unicodedata
from typing import NamedTuple

from ._errors import KeepCard
from ._nodes import Nodes
from .station.v1.station_service_pb2 import ListRosterRequest, ListRosterResponse, RosterDevice


class Camera(NamedTuple):
    device: str
    # By the cluster's clock. The register passes over a docking that seems older than its last entry.
    seen_at_ms: int


def look_up(nodes: Nodes, unit: str, said: str) -> Camera:
    """Finds a camera by its name or one of its numbers, and refuses one that may be a suspected secret."""
    asking, wanted = ListRosterRequest(unit_id=unit, page_size=1000), outline(said)
    alike: list[RosterDevice] = []
    while True:
        page = nodes.call(asking, ListRosterResponse)
        alike += [one for one in page.devices if wanted in map(outline, (one.device_id, *one.numbers))]
        if not page.next_page_token:
            break
        asking.page_token = page.next_page_token
    named = [one for one in alike if one.device_id == said]
    if any(one.sealed for one in named or alike):
        raise KeepCard(f"{said} is sealed as a suspected state secret: hand it to the secrecy office")
    meant = named or [one for one in alike if said.upper() in map(str.upper, one.numbers)]
    return Camera(meant[0].device_id if meant else said, page.now_unix_ms)


def outline(name: str) -> str:
    """Letters and digits only, because the cluster also takes other spellings of a name."""
    return "".join(filter(str.isalnum, unicodedata.normalize("NFKC", name))).upper()
