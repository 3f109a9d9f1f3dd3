"""Which camera a dock means, by the cluster's register."""

import re
import unicodedata
from typing import NamedTuple

from ._errors import KeepCard
from ._nodes import Nodes
from .station.v1.station_service_pb2 import ListRosterRequest, ListRosterResponse, RosterDevice

# What a station puts before a serial number, in capitals.
SERIAL_PREFIX = "USB-"
LOOK_ALIKES = {"[\\s·•‧∙⋅・]": "", "[\\[{〔【〖〘]": "(", "[]}〕】〗〙]": ")", "[‐-―−]": "-"}


class Camera(NamedTuple):
    device: str
    # By the cluster's clock. The register passes over a docking that seems older than its last entry.
    seen_at_ms: int


def look_up(nodes: Nodes, unit: str, said: str) -> Camera:
    """Finds a camera by its name or one of its numbers, and refuses one that may be a suspected secret."""
    number = in_capitals(said).removeprefix(SERIAL_PREFIX)
    asking, wanted = ListRosterRequest(unit_id=unit, page_size=1000), {outline(said), outline(number)}
    alike: list[RosterDevice] = []
    while True:
        page = nodes.call(asking, ListRosterResponse)
        alike += [one for one in page.devices if wanted & set(map(outline, (one.device_id, *one.numbers)))]
        if not page.next_page_token:
            break
        asking.page_token = page.next_page_token
    named = [one for one in alike if one.device_id == said]
    if any(one.sealed for one in named or alike):
        raise KeepCard(f"{said} is sealed as a suspected state secret: hand it to the secrecy office")
    spelt = [one for one in alike if folded(one.device_id) == folded(said)]
    numbered = [one for one in alike if {number, in_capitals(said)} & set(map(in_capitals, one.numbers))]
    meant = named or (spelt if len(spelt) == 1 else numbered)
    return Camera(meant[0].device_id if meant else said, page.now_unix_ms)


def in_capitals(name: str) -> str:
    """Without width and case, which is how the cluster compares numbers."""
    return unicodedata.normalize("NFKC", name).upper()


def folded(name: str) -> str:
    """The form that all spellings of a name share. A dash counts: A-17 and A1-7 are two cameras."""
    name = "".join(letter for letter in in_capitals(name) if unicodedata.category(letter) != "Cf")
    for letters, plain in LOOK_ALIKES.items():
        name = re.sub(letters, plain, name)
    return name


def outline(name: str) -> str:
    """Letters and digits only, because the cluster also takes other spellings of a name."""
    return "".join(filter(str.isalnum, in_capitals(name)))
