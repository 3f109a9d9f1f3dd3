"""Takes a camera's footage, and decides when its card may be cleared. One doubt keeps the whole card."""

import contextlib
import uuid
from collections.abc import Iterable
from os import PathLike
from pathlib import Path

from . import _durable, _recording, _roster, _upload
from ._client import Client
from ._errors import Error, KeepCard, Refused, Unverified
from ._nodes import Nodes
from ._receipt import Receipt
from ._recording import Recording
from ._source import Source
from .device.v1.device_service_pb2 import DockDeviceRequest, DockDeviceResponse
from .holder.v1.holder_service_pb2 import LookUpBytesRequest, LookUpBytesResponse
from .station.v1 import station_service_pb2 as station

BATCH_ITEMS_MAX = 1000
OWN_FOLDERS = ("uploads", "receipts")
ENDED = "this docking has ended: call `take` again"
UNREGISTERED_REMEDY = (
    "keep the card; have the camera registered (`strongroom device add`) and its footage released "
    "(`strongroom item release-quarantine`), then dock it again"
)


class Dock:
    """A dock of `unit`. `state` is a folder on its own disk, for receipts and for notes of uploads."""

    def __init__(self, client: Client, unit: str, state: str | PathLike[str]) -> None:
        self._nodes, self._unit, self._state = client._nodes, unit, Path(state).absolute()
        for folder in OWN_FOLDERS:
            _durable.create_folder(self._state / folder)

    def take(self, device: str, recordings: Iterable[Recording], *, clock_offset_ms: int | None = None) -> "Docking":
        """Records a docking and uploads all recordings of a card. After an error or a crash, call it again.

        A file that fails does not hold up the others: the first error is raised at the end.
        `clock_offset_ms` is the camera's clock minus the dock's, if the dock has measured it.
        """
        card = {Path(recording.path).absolute(): recording for recording in recordings}
        for path in card:
            self._refuse_own_file(path)
        device, at_ms = _roster.look_up(self._nodes, self._unit, device)
        docking = Docking(self._nodes, self._unit, device, len(card), at_ms)
        failures: list[Exception] = []
        try:
            docking._enter(clock_offset_ms)
        except Refused as refusal:
            # The footage of a camera that is not registered is still kept, in quarantine.
            failures.append(refusal)
        is_entered = not failures
        not_taken: dict[Path, Exception] = {}
        # A companion takes its unit from its film, so films go first.
        for path, recording in sorted(card.items(), key=lambda entry: not _recording.is_footage(entry[1])):
            try:
                source = Source(path)
                docking._stored.append((source, self._upload(device, recording, source)))
            except (Refused, Unverified, KeepCard, OSError) as error:
                reason = error.reason if isinstance(error, Refused) else None
                if reason in ("DISPOSED", "REMOVED"):
                    docking.gone.append(path)
                    docking._secrets += [source] if reason == "REMOVED" else []
                    continue
                not_taken[path] = error
                if reason == "PRINCIPAL_REVOKED":
                    break
        # Results and errors follow the order in which the caller gave the files.
        places = {path: place for place, path in enumerate(card)}
        docking._stored.sort(key=lambda stored: places[stored[0].path])
        docking.gone.sort(key=lambda path: places[path])
        for path in sorted(not_taken, key=lambda path: places[path]):
            failures.append(not_taken[path])
            failures[0].add_note(f"not taken: {path}: {not_taken[path]}")
        if not failures:
            return docking
        if is_entered:
            # The caller needs the first failure, and the next docking brings the register up to date.
            with contextlib.suppress(Error):
                docking.finish(deleted=0)
        elif isinstance(first := failures[0], Refused) and first.reason == "NOT_FOUND" and docking._stored:
            first.message += f"; {len(docking._stored)} of {len(card)} files are stored, in quarantine"
            first.remedy = UNREGISTERED_REMEDY
        raise failures[0]

    def upload(self, device: str, recording: Recording) -> Receipt:
        """Uploads one file without a docking. Its receipt alone is no reason to delete it."""
        self._refuse_own_file(Path(recording.path))
        source = Source(recording.path)
        return self._upload(_roster.look_up(self._nodes, self._unit, device).device, recording, source)

    def _refuse_own_file(self, path: Path) -> None:
        """A state folder on the card would have its receipts sealed as footage, and then deleted."""
        if any(path.resolve().is_relative_to((self._state / own).resolve()) for own in OWN_FOLDERS):
            raise ValueError(f"{path} is the dock's own file, and no recording: keep the state folder off the card")

    def _upload(self, device: str, recording: Recording, source: Source) -> Receipt:
        original = _recording.describe(recording, device, self._unit, source.size_bytes)
        return _upload.Upload(self._nodes, self._state, source, original).run()


class Docking:
    """A card that `Dock.take` has taken. End it with `clear`, or with `finish`.

    `gone` lists the files whose items were disposed of or removed. They stay on the card, unless `clear` or `permit`
    is asked to include the removed secrets.
    """

    def __init__(self, nodes: Nodes, unit: str, device: str, count: int, at_ms: int) -> None:
        self.gone: list[Path] = []
        self._unit = unit
        self._nodes, self._device, self._count = nodes, device, count
        self._id, self._at_ms = uuid.uuid4().hex, at_ms
        self._stored: list[tuple[Source, Receipt]] = []
        self._secrets: list[Source] = []
        self._has_deleted = False
        self._recorded_count: int | None = None

    @property
    def receipts(self) -> dict[Path, Receipt]:
        return {source.path: receipt for source, receipt in self._stored}

    def clear(self, *, secrets: bool = False) -> list[Path]:
        """Gets the permit, deletes the files and finishes the docking. Returns what it has deleted."""
        if self._has_deleted:
            raise KeepCard(ENDED)
        sources, item_ids = self._find_clearable(secrets=secrets)
        paths = [source.path for source in sources]
        # The register takes no second count, and must not get a clearing that will not happen.
        if self._recorded_count not in (None, len(paths)):
            raise KeepCard(ENDED)
        self._record_clearing(item_ids)
        for source in sources:
            source.check_unchanged()
            source.path.unlink()
        for folder in {path.parent for path in paths}:
            _durable.sync_folder(folder)
        self.finish(deleted=len(paths))
        self._has_deleted = bool(paths)
        return paths

    def permit(self, *, secrets: bool = False) -> list[Path]:
        """Has the cluster read every item back and record the clearing. Returns the files that may be deleted now."""
        sources, item_ids = self._find_clearable(secrets=secrets)
        self._record_clearing(item_ids)
        return [source.path for source in sources]

    def _find_clearable(self, *, secrets: bool) -> tuple[list[Source], list[bytes]]:
        """The files that may go, and the ids of their items."""
        paths = {bytes.fromhex(receipt.item): source.path for source, receipt in self._stored}
        for item, path in paths.items():
            if _upload.read_back(self._nodes, item) is None:
                raise KeepCard(f"the cluster has lost {path}: dock the camera again, which sends it again")
        sources = [source for source, _ in self._stored]
        for source in self._secrets if secrets else []:
            # A refusal may be about another file, so the cluster must know these very bytes as removed.
            known = self._nodes.call(LookUpBytesRequest(blake3=source.digest()), LookUpBytesResponse)
            if known.standing == "removed":
                paths[known.item_id] = source.path
                sources.append(source)
        for source in sources:
            source.compare_again()
        return sources, list(paths)

    def _record_clearing(self, item_ids: list[bytes]) -> None:
        for first in range(0, len(item_ids), BATCH_ITEMS_MAX):
            items = item_ids[first : first + BATCH_ITEMS_MAX]
            clearing = station.ClearDeviceRequest(device_id=self._device, docking_id=self._id, item_ids=items)
            try:
                self._nodes.call(clearing, station.ClearDeviceResponse)
            except Refused as refusal:
                if refusal.reason == "WRONG_STATE":
                    # The camera may have been sealed since `take`, which this raises as `KeepCard`.
                    _roster.look_up(self._nodes, self._unit, self._device)
                raise

    def finish(self, deleted: int) -> None:
        """Records the end of the docking, and how many files the dock has deleted."""
        finishing = station.FinishDockingRequest(
            idempotency_key=f"{self._id}-finish",
            device_id=self._device,
            docking_id=self._id,
            station_time_unix_ms=self._at_ms,
            un_ingested=self._count - len(self._stored) - len(self.gone),
            deleted=deleted,
        )
        self._nodes.call(finishing, station.FinishDockingResponse)
        self._recorded_count = deleted

    def _enter(self, clock_offset_ms: int | None) -> None:
        """This comes before the uploads, because each seal reads the camera's clock from it."""
        entering = DockDeviceRequest(
            device_id=self._device,
            docking_id=self._id,
            station_time_unix_ms=self._at_ms,
            un_ingested=self._count,
            clock_unmeasured=clock_offset_ms is None,
            offset_ms=clock_offset_ms,
            against="station",
        )
        self._nodes.call(entering, DockDeviceResponse)
