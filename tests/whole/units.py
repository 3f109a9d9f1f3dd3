"""Cameras dock anywhere and change units. Each recording is one item, under the unit that held the camera."""

from cells import at
from model import Film, Life
from world import Station, World, eventually, require, troubles

OTHER = {"U1": "U3", "U3": "U1"}


class Camera:
    def __init__(self, world: World, name: str, unit: str) -> None:
        self.world, self.name, self.unit, self.card = world, name, unit, world.folder / f"card-{name}"
        self.films: dict[Film, str] = {}
        self.first_start = int(world.now()) - 600
        world.must("custodian", f"device add {name} --unit {unit} --type bwc")

    def record(self, start: int) -> None:
        life = Life(self.world, 0)
        self.films[film := life.new_film(self.name, start)] = self.unit
        life.write(self.card / film.path, film)

    def move(self) -> None:
        self.unit = OTHER[self.unit]
        self.world.must("custodian", f"device move {self.name} --to {self.unit} --reason r")

    def dock(self, station: Station) -> None:
        tile = station.dock("spare", self.card)
        require(not troubles(tile), "any camera works at any station", tile)

    def rows(self) -> list[dict[str, str]]:
        return list(self.world.look("legal", f"item list --device {self.name}"))

    def check(self) -> None:
        eventually(lambda: len(self.rows()) >= len(self.films), "a station sends what it has taken", self.rows)
        filed = sorted((row["sha256"], row["unit"]) for row in self.rows())
        wanted = sorted((film.sha256, unit) for film, unit in self.films.items())
        require(filed == wanted, "each recording is one item, under the unit that held the camera", f"{filed} {wanted}")


def play(world: World, corrects_cameras: bool) -> None:
    """It comes first in a world, while the cameras' clocks are right. Its items then share the world's fate."""
    away, home = Station(world, "d", "U3"), world.stations["a"]
    cameras = [Camera(world, f"X{unit}", unit) for unit in OTHER]
    try:
        away.found()
        # The station knows the cameras only from its stored roster, and sends after they have moved.
        away.start(is_online=False)
        for camera in cameras:
            camera.record(camera.first_start)
            camera.dock(away)
            camera.record(camera.first_start + 60)
            camera.move()
        moved = int(world.now()) + 2
        away.start(is_online=True)
        world.wait_until(moved + 1)
        for camera in cameras:
            camera.record(moved)
            for station in (away, home):
                camera.dock(station)
                camera.check()
    finally:
        away.kill()
    refile(world, cameras[0])
    if corrects_cameras:
        mistake_camera(world, *cameras)


def refile(world: World, camera: Camera) -> None:
    """Its last film turns out to be from before the move."""
    film, unit = list(camera.films)[-1], OTHER[camera.unit]
    item = next(row["item"] for row in camera.rows() if row["sha256"] == film.sha256)
    line = f"item refile {item} --to {unit} --reason r"
    require(not world.run("legal", line), "only misfiled footage is refiled")
    start = at(camera.first_start + 120, "%Y-%m-%dT%H:%M:%S")
    world.must("legal", f"item correct {item} --recorded-start {start} --reason r")
    for who in ("legal", "head"):
        listed = [row["item"] for row in world.look(who, "item misfiled")]
        require(listed == [item], "misfiled footage is listed until two offices have signed", listed)
        world.must(who, line, lang="zh" if who == "head" else "en")
    camera.films[film] = unit
    camera.check()
    require(not world.look("legal", "item misfiled"), "refiled footage is not listed")


def mistake_camera(world: World, own: Camera, other: Camera) -> None:
    """Its last film is given to the other camera, and then back."""
    item = next(row["item"] for row in own.rows() if row["sha256"] == list(own.films)[-1].sha256)
    for camera in (other, own):
        for who in ("legal", "head"):
            require(all(row["item"] != item for row in camera.rows()), "a camera is corrected only by two offices")
            line = f"item correct-camera {item} --to {camera.name} --reason r"
            world.must(who, line, lang="zh" if who == "head" else "en")
    own.check()
