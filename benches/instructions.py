#!/usr/bin/env python3
"""Instructions of one upload and one read, in the node that the client calls, as Valgrind counts them.

The counts hardly depend on the machine's load, so they show a regression that a timing would hide. They lack the
kernel, the client and the other nodes. Idle work counts too. Valgrind hides AVX-512 and SHA instructions, which
makes SHA-256 far dearer than it is on most processors, so its share is named.
"""

import argparse
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

FILM_BYTES, NODE, TIMEOUT_SECONDS = 16 << 20, "n6", 120


def run(words: str, context: str = "context") -> Any:
    line = [binary, "--context", f"cluster/{context}.toml", "--output", "json", *words.split()]
    done = subprocess.run(line, check=False, capture_output=True)
    return json.loads(done.stdout or "null") if done.returncode == 0 else sys.exit(done.stderr.decode())


def sha256_instructions(dump: Path) -> int:
    """The sum for the compression functions of aws-lc and of the crate `sha2`."""
    listed = subprocess.check_output(["callgrind_annotate", "--threshold=100", "--auto=no", dump], text=True)
    counts = re.findall(r"(?m)^ *([\d,]+) .*(?:sha256_block_data_order|sha2::sha256)", listed)
    if not counts:
        sys.exit("no function of SHA-256 was found: give a binary that has its symbols")
    return sum(int(count.replace(",", "")) for count in counts)


def measure(job: str, words: str, node: int) -> Any:
    def tell_node(command: str) -> None:
        subprocess.run(["vgdb", f"--pid={node}", command], check=True, capture_output=True, timeout=TIMEOUT_SECONDS)

    tell_node("zero")
    answer = run(words, "one-node")
    tell_node("dump")
    (dump,) = Path().glob("counts.*")
    count = int(re.findall(r"(?m)^totals: (\d+)", dump.read_text())[0])
    sha256 = sha256_instructions(dump)
    dump.unlink()
    shares = f"{sha256 / FILM_BYTES:.1f} in SHA-256 and {(count - sha256) / FILM_BYTES:.1f} elsewhere"
    print(f"{job}: {count / 1e6:.0f} million instructions; for each byte, {shares}", flush=True)
    return answer


def wait_until_serving(log: Path) -> None:
    for _ in range(TIMEOUT_SECONDS):
        if "serving=true" in log.read_text():
            return
        time.sleep(1)
    sys.exit(f"the node does not serve under Valgrind:\n{log.read_text()}")


def upload_and_read(node: int) -> None:
    Path("film.bin").write_bytes(os.urandom(FILM_BYTES))
    (sealed,) = measure("upload", "--as station ingest film.bin --device D1 --unit U1", node)
    request = run(f"--as legal request submit --act copy --reason bench --item {sealed['item']}")["request"]
    run(f"--as approver request approve {request}")
    measure("read", f"--as archivist copy-out {request} --to copy", node)


def main() -> None:
    run("dev up --dir cluster --no-console")
    run(f"dev stop {NODE} --dir cluster")
    context = Path("cluster/context.toml").read_text()
    Path("cluster/one-node.toml").write_text(re.sub(r"endpoints = \[.*, ", "endpoints = [", context))
    line = ["valgrind", "--tool=callgrind", "--callgrind-out-file=counts", binary, "node", "run", "--config"]
    log, config = Path("log"), f"{Path.cwd()}/cluster/nodes/{NODE}/node.toml"
    with log.open("w") as written, subprocess.Popen([*line, config], stderr=written) as node:
        try:
            wait_until_serving(log)
            upload_and_read(node.pid)
        finally:
            node.kill()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("strongroom", type=os.path.abspath)
    binary = parser.parse_args().strongroom
    with tempfile.TemporaryDirectory() as folder:
        os.chdir(folder)
        os.environ["NO_COLOR"] = "1"
        # With a setting for glibc, the program does not start itself again, which would leave Valgrind.
        os.environ |= {"STRONGROOM_STATE": f"{folder}/state", "GLIBC_TUNABLES": os.getenv("GLIBC_TUNABLES", "")}
        try:
            main()
        finally:
            run("dev down --dir cluster")
