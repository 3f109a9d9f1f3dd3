"""Which node to ask. Through another district's node, footage would cross the lines between districts once more."""

import logging
import random
import time
from collections.abc import Collection

from ._context import Context

# Every answer names the nodes that take uploads, as "HOST:PORT DISTRICT_IN_HEX,…".
HEADER = "strongroom-gateways"
# A list of this length may have left nodes out.
NODES_TOLD_MAX = 32
# A node that gave no answer is not preferred for this long.
SILENT_S = 600


class District:
    """The context's endpoints in its own district, by their index. Other nodes may be behind a firewall."""

    def __init__(self, context: Context) -> None:
        self._endpoints = context.endpoints
        self._name_hex = context.district.encode().hex() if context.district else None
        self._name, self._is_checked = context.district, False
        self._near: list[int] = []
        self._silent_until: dict[int, float] = {}

    def note_told(self, told: str) -> None:
        if self._name_hex:
            nodes = told.split(",")
            self._near = [turn for turn, one in enumerate(self._endpoints) if f"{one} {self._name_hex}" in nodes]
            is_known = any(one.endswith(f" {self._name_hex}") for one in nodes)
            if not (self._is_checked or is_known or len(nodes) >= NODES_TOLD_MAX):
                logging.getLogger("strongroom").warning(
                    "no node of district %r answers: check `district` in context.toml", self._name
                )
            self._is_checked = True

    def note_silence(self, turn: int) -> None:
        self._silent_until[turn] = time.monotonic() + SILENT_S

    def nearest(self, turn: int, tried: Collection[int] = ()) -> int:
        """`turn`, unless it is of another district and the own one has a node that is worth a try."""
        now = time.monotonic()
        able = [one for one in self._near if one not in tried and self._silent_until.get(one, now) <= now]
        # Chance spreads the docks of a district over its nodes.
        return random.choice(able) if able and turn not in able else turn
