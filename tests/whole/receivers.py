"""The forwarders, started as their systemd units start them, with receivers that have signed their own certificates."""

import http.server
import re
import ssl
import threading

import peers
from trial import CHECKOUT, Outcome
from world import World, require


class Hook(http.server.BaseHTTPRequestHandler):
    answer, missing_bytes = b"", 0
    received: list[str] = []

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["content-length"]))
        self.received.append(self.headers["webhook-id"])
        self.send_response(200)
        self.send_header("content-length", str(len(self.answer) + self.missing_bytes))
        self.end_headers()
        self.wfile.write(self.answer)

    def log_message(self, *_: object) -> None:
        pass


def as_unit(world: World, name: str, to: str, options: str) -> Outcome:
    unit = (CHECKOUT / f"deploy/strongroom-{name}.service").read_text()
    (line,) = re.findall(r"^ExecStart=\S+ (.*)", unit, re.M)
    return world.run(None, line.replace("${TO}", to).replace("$OPTIONS", f"{options} --once"))


def fingerprint(world: World, name: str, algorithm: str) -> str:
    return peers.openssl(world, f"x509 -in {name}.pem -noout -fingerprint -{algorithm}").decode().split("=")[1].strip()


def syslog_by_fingerprint(world: World, centre: peers.Centre) -> None:
    for name in ("forwarder", "centre"):
        pin = f"--fingerprint sha-1:{fingerprint(world, name, 'sha1')}"
        with centre.running():
            sent = as_unit(
                world, "syslog", f"127.0.0.1:{centre.port}", f"{pin} --certificate forwarder.pem --key forwarder.key"
            )
        require(bool(sent) == (name == "centre"), "only the pinned receiver gets the ledger", sent.err)
        require(fingerprint(world, "forwarder", "sha256") in sent.err, "a sender shows its own fingerprint", sent.err)


def self_signed_webhook(world: World) -> None:
    """The world has an event, and a centre's certificate."""
    subject = "-subj /CN=hook -addext subjectAltName=IP:127.0.0.1"
    peers.openssl(world, f"req -x509 -newkey rsa:2048 -nodes -keyout hook.key -out hook.pem {subject}")
    peers.openssl(world, "rand -base64 -out hook.secret 32")
    tls, own = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), fingerprint(world, "hook", "sha256")
    tls.load_cert_chain(world.folder / "hook.pem", world.folder / "hook.key")
    with http.server.HTTPServer(("127.0.0.1", 0), Hook) as server:
        server.socket, to = tls.wrap_socket(server.socket, server_side=True), f"https://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, daemon=True).start()
        for other in ("", "--ca centre.pem", f"--fingerprint {fingerprint(world, 'centre', 'sha256')}"):
            sent = as_unit(world, "webhook", to, other)
            require(
                not sent and own in sent.err and not Hook.received, "a stranger is named and gets nothing", sent.err
            )
        Hook.answer = '{"errcode":310000,"errmsg":"关键词不匹配"}'.encode()
        sent = as_unit(world, "webhook", to, "--ca hook.pem")
        require(not sent and "关键词不匹配" in sent.err, "an error under status 200 is an error", sent.err)
        Hook.answer = b'{"errcode":0,"errmsg":"ok"}'
        sent = as_unit(world, "webhook", to, f"--fingerprint {own}")
        require(sent and Hook.received[0] == Hook.received[1], "the refused event comes again", sent.err)
        (world.folder / "hook.cursor").unlink()
        Hook.answer, Hook.missing_bytes = b'{"code":1}', 1
        sent = as_unit(world, "webhook", to, "--ca hook.pem")
        require(sent and sent.err.count("--success-code") == 1, "a receiver that 0.2.0 served is served", sent.err)
        server.shutdown()
