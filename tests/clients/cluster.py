"""A trial cluster of three nodes, whose disks fill up on demand."""

import functools
import json
import os
from base64 import b64decode

import trial
from trial import CHECKOUT, Trial, call

PATIENCE_S = 120
wait_for = functools.partial(trial.wait_for, seconds=PATIENCE_S)


class Cluster(Trial):
    def __init__(self, work):
        super().__init__(os.environ["STRONGROOM_TEST_BINARY"], work, "D")
        (work / "journal").mkdir()
        call("cc", "-fPIC", "-shared", "-pthread", "-o", work / "shim.so", CHECKOUT / "crates/testkit/shim/shim.c")
        self.environment |= {
            "LD_PRELOAD": str(work / "shim.so"),
            "SHIM_FOLDER": str(self.folder / "nodes"),
            "SHIM_JOURNAL": str(work / "journal"),
            "SHIM_RULES": str(work / "rules"),
            "SHIM_ONLY": "node run",
        }

    def start(self):
        self.up("--nodes 3 --scheme 2+1 --no-console")

    def signal(self, node, number):
        os.kill(self.pid(f"n{node + 1}"), number)

    def set_disks(self, rules):
        (self.work / "rules.new").write_text(rules)
        (self.work / "rules.new").replace(self.work / "rules")

    def context_with(self, ports):
        """A context file that leads through these ports and no others."""
        path, endpoints = self.folder / f"context-{ports[0]}.toml", [f"127.0.0.1:{port}" for port in ports]
        kept = [line for line in self.context.read_text().splitlines() if not line.startswith("endpoints")]
        own = [f"endpoints = {json.dumps(endpoints, indent=2)}  # For one test.", "only-endpoints = true"]
        path.write_text("\n".join([*own, *kept]))
        return path

    def send(self, who, verb, path, body, headers):
        answer = self.request(who, verb, path, body, headers)
        return answer.status, json.loads(answer.body)

    def call(self, method, who="custodian", **fields):
        def answered():
            status, answer = self.send(who, "POST", f"/strongroom.{method}", json.dumps(fields), {})
            assert status == 200 or answer["retry"], answer
            return status == 200 and answer

        return wait_for(method, answered)

    def items(self, device):
        return self.call("catalog.v1.CatalogService/ListItems", deviceId=device)["items"]

    def digests(self, device):
        return sorted(b64decode(item["sha256"]) for item in self.items(device))
