"""A bare Debian 12 under QEMU: systemd, a processor without AVX2, USB ports, and a shell on a serial line."""

import base64
import json
import os
import shutil
import socket
import subprocess
import time
from pathlib import Path

from trial import wait_for

TIMEOUT_S = 600
CACHE = Path.home() / ".cache/strongroom/guest-1"
PACKAGES = "systemd-sysv,udev,dbus,linux-image-amd64,sudo,socat,iproute2,dosfstools,exfatprogs,fdisk,adduser"
# Each line is a script in base64, and so is its answer, after the exit code.
SHELL = """#!/bin/bash
exec </dev/ttyS1 >/dev/ttyS1
stty raw -echo
echo ready
while read -r line; do
    base64 -d <<<"$line" >/run/script
    HOME=/srv LANG=C.UTF-8 bash -euo pipefail /run/script </dev/null >/run/said 2>&1
    echo "$? $(base64 -w0 /run/said)"
done
"""
UNIT = "[Service]\nWorkingDirectory=/srv\nExecStart=/usr/local/bin/serial-shell\n"


def bare_system():
    """Makes the system once, and keeps it. MIRROR names another mirror of Debian than debootstrap's own."""
    if not CACHE.exists():
        draft = CACHE.with_suffix(".draft")
        shutil.rmtree(draft, ignore_errors=True)
        draft.mkdir(parents=True)
        words = ["debootstrap", "--variant=minbase", f"--include={PACKAGES}", "bookworm", draft]
        subprocess.run(
            ["unshare", "--mount", *words, *os.environ.get("MIRROR", "").split()], check=True, stdout=subprocess.DEVNULL
        )
        (draft / "usr/local/bin/serial-shell").write_text(SHELL)
        (draft / "usr/local/bin/serial-shell").chmod(0o755)
        (draft / "etc/systemd/system/serial-shell.service").write_text(UNIT)
        (draft / "etc/systemd/system/multi-user.target.wants/serial-shell.service").symlink_to(
            "../serial-shell.service"
        )
        (draft / "etc/hostname").write_text("localhost\n")
        (draft / "etc/hosts").write_text("127.0.0.1 localhost\n")
        draft.rename(CACHE)
    return CACHE


def until(what, is_so):
    return wait_for(what, is_so, TIMEOUT_S)


class Guest:
    def __init__(self, folder, package, ports):
        """The guest finds the package in its working folder, and these loopback ports as its own."""
        self.folder, self.ports, self.process, self.plugs = folder, ports, None, 0
        self.plugged = {}
        disk = folder / "disk"
        subprocess.run(
            ["mke2fs", "-q", "-t", "ext4", "-d", bare_system(), disk, "6G"], check=True, stdout=subprocess.DEVNULL
        )
        subprocess.run(
            ["debugfs", "-w", "-R", f"write {package} /srv/{package.name}", disk], check=True, capture_output=True
        )

    def start(self):
        folder = self.folder
        for name in ["qmp", "shell"]:
            (folder / name).unlink(missing_ok=True)
        words = f"""qemu-system-x86_64 -accel tcg -cpu Nehalem -smp 2 -m 1024 -display none -nodefaults
            -kernel {next(CACHE.glob("boot/vmlinuz-*"))} -initrd {next(CACHE.glob("boot/initrd.img-*"))}
            -drive file={folder}/disk,format=raw,if=virtio -nic user,model=virtio-net-pci
            -device qemu-xhci,id=usb
            -serial file:{folder}/console -serial unix:{folder}/shell,server=on,wait=off
            -qmp unix:{folder}/qmp,server=on,wait=off -S"""
        self.process = subprocess.Popen(
            [*words.split(), "-append", "root=/dev/vda rw console=ttyS0 net.ifnames=0 quiet"]
        )
        self.shell, self.monitor = self.connect("shell"), self.connect("qmp")
        self.ask("qmp_capabilities")
        for port, (image, options) in list(self.plugged.items()):
            self.plug(port, image, options)
        self.ask("cont")
        assert self.shell.readline().strip().endswith("ready")
        # It gets no route, so it reaches this machine alone.
        self.run("ip link set eth0 up; ip address add 10.0.2.15/24 dev eth0; ! grep -q avx2 /proc/cpuinfo")
        for port in self.ports:
            self.run(f"systemd-run socat TCP-LISTEN:{port},bind=127.0.0.1,fork,reuseaddr TCP:10.0.2.2:{port}")

    def connect(self, name):
        line = socket.socket(socket.AF_UNIX)
        until(name, lambda: line.connect_ex(str(self.folder / name)) == 0)
        line.settimeout(TIMEOUT_S)
        return line.makefile("rw")

    def cut_power(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def run(self, script):
        print(base64.b64encode(script.encode()).decode(), file=self.shell, flush=True)
        code, _, said = self.shell.readline().partition(" ")
        said = base64.b64decode(said).decode(errors="replace")
        assert code == "0", f"{script}\nended with {code}:\n{said}"
        return said

    def ask(self, command, **arguments):
        print(json.dumps({"execute": command, "arguments": arguments}), file=self.monitor, flush=True)
        while True:
            answer = json.loads(self.monitor.readline())
            assert "error" not in answer, f"{command}: {answer}"
            if "return" in answer:
                return answer["return"]

    def plug(self, port, image, options=""):
        """Plugs in a disk, or without an image a device that is none."""
        self.plugs += 1
        self.plugged[port] = (image, options)
        device = {"driver": "usb-tablet"}
        if image:
            drive = f"drive_add 0 if=none,id=d{self.plugs},format=raw,rerror=report,file={image}{options}"
            assert "OK" in (said := self.ask("human-monitor-command", **{"command-line": drive})), said
            device = {"driver": "usb-storage", "drive": f"d{self.plugs}", "removable": True}
        self.ask("device_add", id=f"port{port}", bus="usb.0", port=str(port), **device)

    def pull(self, port):
        del self.plugged[port]
        self.ask("device_del", id=f"port{port}")
        time.sleep(1)
