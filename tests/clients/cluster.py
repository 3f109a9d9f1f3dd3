"""A trial cluster of three nodes, whose disks fill up on demand."""

import http.client
import json
import os
import ssl
import subprocess
import time
from base64 import b64decode
from pathlib import Path

REPOSITORY = Path(__file__).resolve().parents[2]
PATIENCE_S = 120


class Cluster:
    def __init__(self, work):
        self.work, self.folder = work, work / "D"
        self.context = self.folder / "context.toml"
        (work / "journal").mkdir()
        succeed("cc", "-fPIC", "-shared", "-pthread", "-o", work / "shim.so", REPOSITORY / "crates/testkit/shim/shim.c")
        self.environment = os.environ | {
            "STRONGROOM_CONTEXT": self.context,
            "STRONGROOM_STATE": work / "state",
            "LD_PRELOAD": work / "shim.so",
            "SHIM_FOLDER": self.folder / "nodes",
            "SHIM_JOURNAL": work / "journal",
            "SHIM_RULES": work / "rules",
            "SHIM_ONLY": "node run",
        }

    def up(self):
        self.run("dev up --dir D --nodes 3 --scheme 2+1 --no-console")
        self.endpoints = [node["client"] for node in self.run("dev status --dir D")["nodes"]]

    def run(self, words, *more):
        line = [os.environ["STRONGROOM_TEST_BINARY"], "--lang", "en", "--output", "json", "--yes", *words.split()]
        return json.loads(succeed(*line, *more, cwd=self.work, env=self.environment) or "null")

    def signal(self, node, number):
        os.kill(int((self.folder / f"nodes/n{node + 1}/pid").read_text().split()[0]), number)

    def set_disks(self, rules):
        (self.work / "rules.new").write_text(rules)
        (self.work / "rules.new").replace(self.work / "rules")

    def context_with(self, ports):
        """A context file that leads through these ports."""
        path, endpoints = self.folder / f"context-{ports[0]}.toml", [f"127.0.0.1:{port}" for port in ports]
        kept = [line for line in self.context.read_text().splitlines() if not line.startswith("endpoints")]
        path.write_text("\n".join([f"endpoints = {json.dumps(endpoints, indent=2)}  # For one test.", *kept]))
        return path

    def send(self, who, verb, path, body, headers):
        tls = ssl.create_default_context(cafile=self.folder / "pki/client-ca.pem")
        tls.load_cert_chain(self.folder / f"identities/{who}.pem", self.folder / f"identities/{who}.key")
        connection = http.client.HTTPSConnection(self.endpoints[0], context=tls, timeout=PATIENCE_S)
        try:
            connection.request(verb, path, body, {"Content-Type": "application/json", **headers})
            answer = connection.getresponse()
            return answer.status, json.load(answer)
        finally:
            connection.close()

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


def succeed(*command, **options):
    done = subprocess.run(command, input="", capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{command}: {done.stdout}{done.stderr}"
    return done.stdout


def wait_for(what, look):
    deadline = time.monotonic() + PATIENCE_S
    while not (found := look()):
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.3)
    return found
