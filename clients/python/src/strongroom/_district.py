"""Which node to ask. Through another district's node, footage would cross the lines between districts once more."""

import logging
import random
import time
from collections.abc import Collection

from ._context import ADDRESS, Context

# Every answer names the nodes that take uploads, as "HOST:PORT DISTRICT_IN_HEX,…".
HEADER = "strongroom-gateways"
# A list of this length may have left nodes out.
NODES_TOLD_MAX = 32
# A node that gave no answer is not preferred for this long.
SILENT_S = 600


class District:
    """The context's endpoints and the nodes that answers have named, and which of them are in the own district."""

    def __init__(self, context: Context) -> None:
        self._context = context
        self._endpoints = list(dict.fromkeys(context.endpoints))
        self._near: list[str] = []
        self._has_warned = False
        self._silent_until: dict[str, float] = {}

    def note_told(self, told: str) -> None:
        context = self._context
        entries = [one.partition(" ") for one in told.split(",")[:NODES_TOLD_MAX]]
        districts = {address: district for address, _, district in entries if ADDRESS.fullmatch(address)}
        if not context.only_endpoints:
            # A node that is cut off names only itself, so those that were named before stay, as far as there is room.
            known = dict.fromkeys([*context.endpoints, *districts, *self._endpoints])
            self._endpoints = list(known)[: len(context.endpoints) + 2 * NODES_TOLD_MAX]
        if not context.district:
            return
        own = [address for address, district in districts.items() if district == context.district.encode().hex()]
        self._near = [address for address in own if address in self._endpoints]
        is_unknown = not own and len(districts) < NODES_TOLD_MAX
        if is_unknown and not self._has_warned:
            logging.getLogger("strongroom").warning(
                "no node of district %r answers: check `district` in context.toml", context.district
            )
        self._has_warned = is_unknown

    def note_silence(self, endpoint: str) -> None:
        self._silent_until[endpoint] = time.monotonic() + SILENT_S

    def following(self, endpoint: str) -> str:
        endpoints = self._endpoints
        # A learned node that is silent is the sign of a firewall, and each further one would cost a timeout.
        if any(self._is_silent(one) for one in endpoints if one not in self._context.endpoints):
            endpoints = [one for one in self._context.endpoints if not self._is_silent(one)] or endpoints
        return endpoints[(endpoints.index(endpoint) + 1) % len(endpoints)] if endpoint in endpoints else endpoints[0]

    def nearest(self, endpoint: str, tried: Collection[str] = ()) -> str:
        """`endpoint`, unless it is of another district and the own one has a node that is worth a try."""
        able = [one for one in self._near if one not in tried and not self._is_silent(one)]
        # Chance spreads the docks of a district over its nodes.
        return random.choice(able) if able and endpoint not in able else endpoint

    def _is_silent(self, endpoint: str) -> bool:
        now = time.monotonic()
        return self._silent_until.get(endpoint, now) > now
