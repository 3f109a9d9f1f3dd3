"""Districts as network namespaces, each behind its own line, and a trial cluster with two nodes in each.

    machines --veth-- router --tap-- switch, which delays every packet

The router shapes both directions. A queue on the sender's own machine would slow TCP down without losing a packet.
The namespaces have no names and no way out, and go with their last process.
"""

import ctypes
import json
import os
import re
import subprocess
import tomllib
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

from trial import CHECKOUT, Trial, call, retry

SWITCH = CHECKOUT / "tests/machines/switch.c"
# Ethernet, IP, and TCP with timestamps.
FRAME_BYTES, HEADER_BYTES = 1514, 66
# The lines' rate while a measure is prepared.
FAST_MBIT = 1000
SETTLING_SECONDS = 180
CLONE_NEWNET = 0x40000000
OWN_NAMESPACE = "/proc/thread-self/ns/net"
LIBC = ctypes.CDLL(None, use_errno=True)


def checked(result: int) -> None:
    if result:
        raise OSError(ctypes.get_errno(), "could not change the network namespace")


@contextmanager
def within(namespace: str) -> Iterator[None]:
    """Moves this thread. The sockets and processes that it makes meanwhile stay there."""
    with open(OWN_NAMESPACE) as home, open(namespace) as there:
        checked(LIBC.setns(there.fileno(), CLONE_NEWNET))
        try:
            yield
        finally:
            checked(LIBC.setns(home.fileno(), CLONE_NEWNET))


def new_namespace() -> str:
    with within(OWN_NAMESPACE):
        checked(LIBC.unshare(CLONE_NEWNET))
        ip("link set lo up")
        return f"/proc/{os.getpid()}/fd/{os.open(OWN_NAMESPACE, os.O_RDONLY)}"


def ip(*commands: str) -> None:
    call("ip", "-batch", "-", given="\n".join(commands) + "\n")


def spawn(stack: ExitStack, words: list[str], **streams: Any) -> "subprocess.Popen[str]":
    process = stack.enter_context(subprocess.Popen(words, text=True, **streams))
    stack.callback(process.kill)
    return process


@dataclass(frozen=True)
class Traffic:
    size_bytes: int
    packets: int
    drops: int

    def __sub__(self, other: "Traffic") -> "Traffic":
        return Traffic(self.size_bytes - other.size_bytes, self.packets - other.packets, self.drops - other.drops)


class District:
    def __init__(self, number: int, all_numbers: range, congestion: str) -> None:
        self.name, self.address = f"d{number}", f"198.18.{number}.2"
        self.nodes = [f"n{number}", f"n{number + len(all_numbers)}"]
        self.machines, self.router = new_namespace(), new_namespace()
        retry(lambda: ip(f"link set {self.name} netns {self.router} name outward"))
        with within(self.router):
            Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
            ip(
                f"link add inward up type veth peer name wire netns {self.machines}",
                f"address add 198.18.{number}.1/24 dev inward",
                f"address add 198.18.0.{number}/24 dev outward",
                "link set outward up",
                *(f"route add 198.18.{other}.0/24 via 198.18.0.{other}" for other in set(all_numbers) - {number}),
            )
            for way in ("outward", "inward"):
                call(*f"tc qdisc add dev {way} root handle 1: htb default 1".split())
        with within(self.machines):
            # One measure must not inherit what TCP has learnt in another.
            Path("/proc/sys/net/ipv4/tcp_no_metrics_save").write_text("1")
            Path("/proc/sys/net/ipv4/ping_group_range").write_text("0 0")
            ip(
                f"address add {self.address}/24 dev wire",
                "link set wire up",
                f"route add 198.18.0.0/16 via 198.18.{number}.1 congctl {congestion}",
            )

    def shape(self, way: str, mbit: float, buffer_ms: float) -> None:
        bytes_per_ms = mbit * 125
        burst, limit = (max(2 * FRAME_BYTES, int(ms * bytes_per_ms)) for ms in (4, buffer_ms))
        rate = f"rate {mbit}mbit burst {burst} cburst {burst} quantum {FRAME_BYTES}"
        with within(self.router):
            call(*f"tc class replace dev {way} parent 1: classid 1:1 htb {rate}".split())
            call(*f"tc qdisc replace dev {way} parent 1:1 handle 2: bfifo limit {limit}".split())
        if way == "outward":
            # The router drops a batch of packets whole, so a batch is at most a millisecond of the line.
            with within(self.machines):
                ip(f"link set wire gso_max_segs {max(1, int(bytes_per_ms / FRAME_BYTES))}")

    def traffic(self, way: str) -> Traffic:
        with within(self.router):
            queue = json.loads(call(*f"tc -s -json qdisc show dev {way} root".split()))[0]
        return Traffic(queue["bytes"], queue["packets"], queue["drops"])


def lay_lines(stack: ExitStack, count: int, round_trip_ms: int, congestion: str) -> list[District]:
    call("cc", "-O2", "-o", "switch", SWITCH)
    # A switch that waits for a processor adds delay. Only root gets the priority.
    numbers = range(1, count + 1)
    words = ["nice", "-n", "-15", "./switch", *(f"d{number}" for number in numbers)]
    switch = spawn(stack, words, stdin=subprocess.PIPE, stderr=subprocess.DEVNULL)
    print(round_trip_ms // 2, 0, file=switch.stdin, flush=True)
    return [District(number, numbers, congestion) for number in numbers]


class Cluster:
    """The districts' nodes at 4+2, in the folder `cluster`. Clients reach only the nodes of their own district."""

    def __init__(self, stack: ExitStack, binary: str, districts: list[District]) -> None:
        self.binary, self.districts = binary, districts
        self.homes = {node: district for district in districts for node in district.nodes}
        # It only creates the cluster: the nodes then start again, each within its district.
        with Trial(binary, Path.cwd(), "cluster") as trial:
            trial.up(f"--no-console --nodes {len(self.homes)} --districts {len(districts)}")
        configs = {node: Path(f"cluster/nodes/{node}/node.toml").resolve() for node in self.homes}
        self.listen = {node: tomllib.loads(config.read_text())["listen"] for node, config in configs.items()}
        peers = {node: it["peer"].replace("127.0.0.1", self.homes[node].address) for node, it in self.listen.items()}
        table = "\n[peer-addresses]\n" + "".join(f'{node} = "{peer}"\n' for node, peer in peers.items())
        self.processes = {}
        for node, config in configs.items():
            config.write_text(config.read_text().replace(self.listen[node]["peer"], peers[node]) + table)
            with within(self.homes[node].machines), config.with_name("node.log").open("w") as log:
                words = [binary, "node", "run", "--config", str(config)]
                self.processes[node] = spawn(stack, words, stdout=log, stderr=log)
        for district in districts:
            own = f"district = '{district.name}'\nendpoints = {[self.listen[it]['client'] for it in district.nodes]}"
            context = re.sub(r"endpoints = \[[^]]*]", own, Path("cluster/context.toml").read_text())
            Path(f"cluster/{district.name}.toml").write_text(context)
        retry(self.check_health, SETTLING_SECONDS)

    def check_health(self) -> None:
        status = self.run("cluster status")
        if not status["healthy"] or any(node["unreached_nodes"] for node in status["nodes"]):
            raise OSError(f"the cluster is not healthy: {status['concerns']}")

    def wait_for_repairs(self) -> None:
        def check() -> None:
            if waiting := self.run("cluster status")["repair_queue"]:
                raise OSError(f"{waiting} shards wait for repair")

        retry(check, SETTLING_SECONDS)

    def plan_loss(self, node: str) -> Any:
        planned = self.run(f"cluster lost {node} --reason bench --dry-run")
        if not planned["possible"]:
            raise OSError(planned["message"])
        return planned

    def command(self, district: District, words: str) -> list[str]:
        context = Path(f"cluster/{district.name}.toml").resolve()
        return ["nsenter", f"--net={district.machines}", self.binary, f"--context={context}", "--yes", *words.split()]

    def run(self, words: str) -> Any:
        return json.loads(call(*self.command(self.districts[0], f"--output json {words}")) or "null")

    def add_station(self, district: District, number: int) -> str:
        name = f"station-{district.name}-{number}"
        self.run(f"pki issue-client {name} --authorities cluster/pki --to cluster/identities")
        self.run(f"principal register {name} --certificate cluster/identities/{name}.pem --role station")
        with Path(f"cluster/{district.name}.toml").open("a") as context:
            context.write(f'[identities.{name}]\ncertificate = "identities/{name}.pem"\n')
            context.write(f'key = "identities/{name}.key"\n')
        return name

    def committed_bytes(self) -> dict[str, int]:
        """Of each station, with its unfinished uploads. The count starts again at midnight in Beijing."""
        return {it["name"]: it["today_bytes"] for it in self.run("cluster quota") if it["name"].startswith("station")}

    def term(self, node: str) -> int:
        with within(self.homes[node].machines):
            server = HTTPConnection(self.listen[node]["metrics"], timeout=60)
            server.request("GET", "/metrics")
        return int(re.findall(rb"\nstrongroom_raft_term\S* (\d+)", server.getresponse().read())[0])

    def upsets(self) -> dict[str, int]:
        """Counts so far. They are asked of each node, so they need neither a leader nor a line."""
        logs = "".join(log.read_text() for log in Path("cluster/nodes").glob("*/node.log"))
        return {
            "elections": max(map(self.term, self.homes)),
            "nodes called down": len(re.findall("a node's health changed.*answered=false", logs)),
            "avoided by puts": logs.count("node is avoided"),
        }
