"""A trial cluster of two nodes, and calls to it over HTTP and with the command line, which speaks gRPC."""

import base64
import contextlib
import json
import os
import struct
import uuid

import httpx
from trial import PATIENCE_SECONDS, Trial


@contextlib.contextmanager
def running(work, options=""):
    with HttpTrial(work) as trial:
        try:
            trial.start(options)
            yield trial
        finally:
            # A node that stops waits for open connections.
            for client in trial.clients.values():
                client.close()


class HttpTrial(Trial):
    def __init__(self, work):
        super().__init__(os.environ["STRONGROOM_TEST_BINARY"], work, "trial")
        self.clients = {}

    def start(self, options):
        self.up(f"--nodes 2 --districts 2 --scheme 1+1 --no-console {options}")
        self.document = self.send("legal", "GET", "/openapi.json").json()
        self.paths = {path.rsplit("/", 1)[1]: path for path in self.document["paths"]}

    def client(self, who, http2=False):
        if (who, http2) not in self.clients:
            client = httpx.Client(verify=self.tls(who), http2=http2, timeout=PATIENCE_SECONDS, trust_env=False)
            self.clients[who, http2] = client
        return self.clients[who, http2]

    def url(self, path, node=0):
        return f"https://{self.endpoints[node]}{path}"

    def send(self, who, method, path, node=0, http2=False, **request):
        return self.client(who, http2).request(method, self.url(path, node), **request)

    def post(self, who, call, body, **options):
        return self.send(who, "POST", self.paths[call], json=body, **options)

    def call(self, who, call, body, **options):
        """A call that must succeed."""
        answer = self.post(who, call, body, **options)
        assert answer.status_code == 200, answer.text
        return answer.json()


def keyed(**fields):
    return {"idempotencyKey": uuid.uuid4().hex, **fields}


def b64(data):
    return base64.b64encode(data).decode()


def hexed(text):
    return base64.b64decode(text).hex()


def envelope(message):
    data = json.dumps(message).encode()
    return struct.pack(">BI", 0, len(data)) + data


def opened(body):
    """The messages of a Connect stream, and its last envelope."""
    parts = []
    while body:
        flags, length = struct.unpack(">BI", body[:5])
        parts.append((flags, json.loads(body[5 : 5 + length])))
        body = body[5 + length :]
    assert [flags for flags, _ in parts] == [0] * (len(parts) - 1) + [2]
    return [message for _, message in parts[:-1]], parts[-1][1]
