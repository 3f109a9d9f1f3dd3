#!/usr/bin/env python3
"""An operator follows docs/operate/station.md on a bare machine. FAT32 and exFAT cards are plugged and pulled there.

    sudo tests/machines/station.py BINARY PACKAGE.deb

BINARY runs the cluster, outside the machine. debootstrap needs root.
"""

import base64
import hashlib
import json
import os
import re
import shlex
import struct
import sys
import tempfile
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from guest import Guest, until
from trial import Trial, call

GUIDE = Path(__file__).resolve().parents[2] / "docs/operate/station.md"
STEPS = dict(re.findall(r"^\*\*(\d+)\..*?```sh\n(.*?)```", GUIDE.read_text(), re.MULTILINE | re.DOTALL))
# Cards are made and looked at in a port that is no bay.
WORKSHOP = 4
FIND_DISK = """for _ in $(seq 100); do
    disk=$(lsblk -dpnro NAME,TRAN,SIZE | awk '$2 == "usb" && $3 != "0B" { print $1 }')
    [ -z "$disk" ] || break
    sleep 0.3
done
udevadm settle
"""
UNLOCK = r"""cat >/usr/local/bin/unlock <<'END'
#!/bin/sh
test -e "$1/idVendor" && touch /run/unlocked
echo "{\"serial\": \"A123456\", \"battery\": 41, \"clock\": \"$(date -d '+1 hour' -Iseconds)\"}"
END
chmod +x /usr/local/bin/unlock
cat >>/etc/strongroom/station.toml <<'END'
[[model]]
name = "dcim"
paths = ['(?<device>\w+)_\d{6}(?<date>\d{8})(?<time>\d{6})_\d+\.WAV']
usb-ids = ["0627:0001", "46f4:0001"]
unlock = "/usr/local/bin/unlock"
END
systemctl restart strongroom-bays strongroom-station
"""
BEGAN = time.monotonic()


def say(text):
    print(f"{time.monotonic() - BEGAN:5.0f}s  {text}", flush=True)


def at_terminal(script):
    """The same, with somebody who says yes to its questions."""
    answers = "while sleep 2; do echo y; done 2>/dev/null"
    return f"timeout 120 script -qec {shlex.quote('set -e; ' + script)} /dev/null < <({answers})"


class Play:
    def __init__(self, trial):
        self.trial, self.folder, self.guest, self.recordings, self.cards = trial, trial.work, None, [], 0

    def outside(self, script):
        path = f"{Path(self.trial.binary).parent}:{os.environ['PATH']}"
        settings = {"STRONGROOM_CONTEXT": str(self.trial.context), "PATH": path}
        return call("bash", "-ec", script, cwd=self.folder, env=self.trial.environment | settings)

    def bay(self, number):
        said = self.guest.run("strongroom station status --output json 2>/dev/null || true")
        tile = json.loads(said)["bays"][number - 1] if said else {}
        troubles = "+".join(told["trouble"] for told in tile.get("troubles", []))
        return f"{troubles or tile.get('state')} {tile.get('sealed')}/{tile.get('files')} -{tile.get('deleted')}"

    def wait(self, number, expected):
        until(f"bay {number}: {expected}", lambda: re.fullmatch(expected, self.bay(number)))

    def card(self, kind, mebibytes, named="DCIM/A123456_000001"):
        """A card with a setting and a recording of each size. FAT32 gets a partition table."""
        self.cards += 1
        image = self.folder / f"card-{self.cards}"
        with image.open("wb") as file:
            file.truncate((128 + self.cards) << 20)
        make = f"mkfs.{kind} $disk"
        if kind == "vfat":
            make = "echo ,,c | sfdisk -q $disk; udevadm settle; disk=${disk}1; mkfs.vfat -F 32 $disk"
        script = f"{FIND_DISK}{{ {make}; }} >/dev/null 2>&1\n"
        script += "mount $disk /mnt; mkdir /mnt/DCIM; echo password=1 >/mnt/wifi.ini\n"
        for counter, size in enumerate(size << 20 for size in mebibytes):
            fields = (b"RIFF", size + 36, b"WAVEfmt ", 16, 1, 2, 48000, 192000, 4, 16, b"data", size)
            header = base64.b64encode(struct.pack("<4sI8sIHHIIHH4sI", *fields)).decode()
            name = f"/mnt/{named}20260105{self.cards:02}0{counter}00_{counter}.WAV"
            script += f"{{ echo {header} | base64 -d; head -c {size} /dev/urandom; }} | tee {name} | sha256sum\n"
        self.guest.plug(WORKSHOP, image)
        digests = re.findall(r"[0-9a-f]{64}", self.guest.run(script + "umount /mnt"))
        self.guest.pull(WORKSHOP)
        if named.startswith("DCIM/A"):
            self.recordings += digests
        return image

    def left_on(self, image, kind):
        """The files of a card whose file system is clean."""
        self.guest.plug(WORKSHOP, image)
        part = "${disk}1" if kind == "vfat" else "$disk"
        self.guest.run(f"{FIND_DISK}fsck.{kind} -n {part}; mount -r {part} /mnt")
        said = self.guest.run("find /mnt -type f; umount /mnt")
        self.guest.pull(WORKSHOP)
        return sorted(Path(line).name for line in said.split())

    def follow_the_guide(self):
        guest = self.guest
        guest.run(STEPS["1"])
        guest.run(STEPS["2"])
        (self.folder / "station-1.request").write_text(guest.run("cat station-1.request"))
        self.outside("ln -s pki cluster/authorities; ln -s cluster/people/station-1.pem .\n" + at_terminal(STEPS["3"]))
        welcome = base64.b64encode((self.folder / "cluster/people/station-1.welcome").read_bytes()).decode()
        guest.run(f"echo {welcome} | base64 -d >station-1.welcome\n{at_terminal(STEPS['4'])}")
        self.outside(STEPS["5"])
        card = self.card("vfat", [1, 2])
        before = hashlib.sha256(card.read_bytes()).digest()
        guest.run(f"({STEPS['6']}) >/run/setup 2>&1 &")
        for bay in [1, 2]:
            until("the question", lambda bay=bay: f"into bay {bay}" in guest.run("cat /run/setup"))
            guest.plug(bay, card)
            until("the port", lambda bay=bay: f"Bay {bay} is port" in guest.run("cat /run/setup"))
            guest.pull(bay)
        guest.run(STEPS["7"])
        guest.plug(1, card)
        self.wait(1, "sealed 2/2 -0")
        assert "Nothing is deleted" in guest.run(STEPS["8"])
        assert hashlib.sha256(card.read_bytes()).digest() == before, "a card that is not cleared is not changed"
        guest.run(STEPS["9"])
        self.wait(1, "sealed 2/2 -2")
        guest.pull(1)
        assert self.left_on(card, "vfat") == ["wifi.ini"]

    def break_off(self, kind, how):
        say(f"{kind}: {how} while the card is read")
        card = self.card(kind, [1, 24])
        self.guest.plug(2, card, ",throttling.bps-read=3000000")
        self.wait(2, "reading ./2 -0")
        time.sleep(2)
        if how == "pulled":
            self.guest.pull(2)
            self.wait(2, "unplugged 1/2 -0")
            assert len(self.left_on(card, kind)) == 3
            self.guest.plug(2, card)
        else:
            self.guest.cut_power()
            self.guest.start()
        self.wait(2, "sealed 2/2 -2")
        self.guest.pull(2)
        assert self.left_on(card, kind) == ["wifi.ini"]

    def bad_input(self):
        guest = self.guest
        say("a private stick, and one with another file system")
        for bay, card in enumerate([self.card("exfat", [1], "家"), self.card("ext4", [1], "x")], 1):
            guest.plug(bay, card)
        self.wait(1, "foreign 0/0 -0")
        self.wait(2, "unmountable 0/0 -0")
        guest.pull(1)
        guest.pull(2)
        say("a sector that cannot be read")
        card = self.card("exfat", [1, 2])
        sector = card.read_bytes().rindex(b"WAVEfmt") // 512 + 3000
        (self.folder / "errors").write_text(f'[inject-error]\nevent = "read_aio"\nerrno = "5"\nsector = "{sector}"\n')
        guest.plug(1, f"blkdebug:{self.folder}/errors:{card}")
        self.wait(1, "unreadable 1/2 -0")
        guest.pull(1)
        assert len(self.left_on(card, "exfat")) == 3
        say("the same camera, repaired, shows its disk only after an unlock program")
        guest.run(UNLOCK)
        guest.plug(1, None)
        until("the unlock program", lambda: guest.run("ls /run").count("unlocked"))
        guest.pull(1)
        guest.plug(1, card)
        self.wait(1, "sealed 2/2 -2")
        assert abs(self.trial.run("device show D1")["clock_offset_ms"] - 3_600_000) < 5000

    def play(self, package):
        nodes = self.trial.up("--nodes 3 --scheme 1+2 --no-console")["nodes"]
        say("making and starting the machine")
        self.guest = Guest(self.folder, package, [node["client"].rpartition(":")[2] for node in nodes])
        self.guest.start()
        say("following the guide to the first cleared card")
        self.follow_the_guide()
        for kind in ["vfat", "exfat"]:
            for how in ["pulled", "power cut"]:
                self.break_off(kind, how)
        self.bad_input()
        items = self.trial.run("item list")
        assert sorted(item["sha256"] for item in items) == sorted(self.recordings), "each is sealed once, bit for bit"
        assert all(item["device"] == "D1" and item["recorded_start"].startswith("2026-01-05T") for item in items)
        say(f"all of it works: {len(items)} recordings")


def main():
    if len(sys.argv) != 3 or os.geteuid() != 0:
        sys.exit(__doc__)
    binary, package = (Path(word).resolve() for word in sys.argv[1:])
    with tempfile.TemporaryDirectory() as folder, Trial(binary, Path(folder), "cluster") as trial:
        play = Play(trial)
        try:
            play.play(package)
        except AssertionError:
            if play.guest:
                print(play.guest.run("strongroom station status || true; journalctl -n 25 -u 'strongroom*'"))
            raise
        finally:
            if play.guest:
                play.guest.cut_power()


main()
