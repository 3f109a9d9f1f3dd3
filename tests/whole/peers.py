"""The agency's own equipment, as Debian has it: SoftHSM, rsyslog, nginx, an OpenID provider, and OpenSSL for SM2."""

import contextlib
import ctypes
import functools
import http.server
import json
import os
import subprocess
import sys
import threading
import urllib.request
from pathlib import Path

from trial import reserve_ports
from world import eventually, require

SOFTHSM = "/usr/lib/softhsm/libsofthsm2.so"
PIN = "27182818"
SM2_ID = "distid:1234567812345678"
TCP_LISTEN = "0A"


def has_keyring():
    """Whether the kernel lets this process reach the keyring of its session."""
    keyctl = {"x86_64": 250, "aarch64": 219}[os.uname().machine]
    return ctypes.CDLL(None).syscall(keyctl, 0, ctypes.c_long(-3), 0) > 0


def listens(port):
    """Asks the kernel. A probe would be a failed TLS handshake, after which rsyslog can break off the next session."""
    tables = [table for table in (Path("/proc/net/tcp"), Path("/proc/net/tcp6")) if table.exists()]
    sockets = [line.split() for table in tables for line in table.read_text().splitlines()[1:]]
    return any(local.endswith(f":{port:04X}") and state == TCP_LISTEN for _, local, _, state, *_ in sockets)


@contextlib.contextmanager
def serving(world, name, words, is_ready):
    with (world.folder / f"{name}.log").open("a") as log:
        process = subprocess.Popen(
            words, cwd=world.folder, env=world.environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log
        )
    try:
        eventually(lambda: process.poll() is not None or is_ready(), f"{name} starts")
        require(process.poll() is None, f"{name} starts", (world.folder / f"{name}.log").read_text())
        yield process
    finally:
        process.terminate()
        process.wait()


def openssl(world, line, given=b""):
    done = subprocess.run(["openssl", *line.split()], cwd=world.folder, input=given, capture_output=True, check=False)
    require(done.returncode == 0, "OpenSSL does it", f"{line}: {done.stderr.decode()}")
    return done.stdout


def certify(world, name, key="ec -pkeyopt ec_paramgen_curve:P-256", options=""):
    """Writes NAME.pem and NAME.key, once. The certificate is its own authority unless the options name one."""
    if not (world.folder / f"{name}.pem").exists():
        uses = options or "-addext subjectAltName=DNS:localhost -addext basicConstraints=CA:false"
        openssl(world, f"req -x509 -noenc -newkey {key} -subj /CN={name} -keyout {name}.key -out {name}.pem {uses}")


class Token:
    """A token of SoftHSM. It lies outside the folders of the nodes, as a device does."""

    def __init__(self, world, label):
        tokens = world.folder / "tokens"
        tokens.mkdir(exist_ok=True)
        Path(world.environment["SOFTHSM2_CONF"]).write_text(f"directories.tokendir = {tokens}\nlog.level = ERROR\n")
        before = set(tokens.iterdir())
        words = ["softhsm2-util", "--init-token", "--free", "--label", label, "--pin", PIN, "--so-pin", PIN * 2]
        subprocess.run(words, env=world.environment, capture_output=True, check=True)
        (self.folder,) = set(tokens.iterdir()) - before
        self.away, self.pin = world.folder / f"{label}.away", world.folder / f"{label}.pin"
        self.pin.write_text(f"{PIN}\n")
        self.uri = f"pkcs11:token={label};object=key?module-path={SOFTHSM}"
        self.unattended = f"{self.uri}&pin-source={self.pin}"

    def pull_out(self):
        self.folder.rename(self.away)

    def plug_in(self):
        self.away.rename(self.folder)


class Centre:
    """rsyslog, which takes only the forwarder's certificate. It writes each message as it has parsed it."""

    def __init__(self, world):
        self.world, self.port, self.file = world, reserve_ports()[0], world.folder / "audit.log"
        certify(world, "centre")
        certify(world, "forwarder")
        self.options = f"--to localhost:{self.port} --ca centre.pem --certificate forwarder.pem --key forwarder.key"
        line = "%syslogfacility% %syslogseverity% %protocol-version% %app-name% %msgid% %msg%"
        # rsyslog closes each TLS socket twice. If another thread opens the file in between, the file loses its
        # descriptor, and its lines go to the next connection. With a direct queue, one thread does both.
        (world.folder / "rsyslog.conf").write_text(f"""
            main_queue(queue.type="Direct")
            global(workDirectory="{world.folder}" defaultNetstreamDriverCAFile="{world.folder}/forwarder.pem"
                   defaultNetstreamDriverCertFile="{world.folder}/centre.pem"
                   defaultNetstreamDriverKeyFile="{world.folder}/centre.key")
            module(load="imtcp" streamDriver.name="ossl" streamDriver.mode="1" streamDriver.authMode="x509/certvalid")
            template(name="parsed" type="string" string="{line}\\n")
            ruleset(name="audit") {{ action(type="omfile" file="{self.file}" template="parsed") }}
            input(type="imtcp" address="127.0.0.1" port="{self.port}" ruleset="audit")
        """)

    def running(self):
        """After a failed handshake rsyslog can break off the next session. So a sender that tries once gets its own."""
        words = ["/usr/sbin/rsyslogd", "-n", "-iNONE", "-f", self.world.folder / "rsyslog.conf"]
        return serving(self.world, "rsyslog", words, lambda: listens(self.port))

    def records(self):
        """By number. One that came twice must be the same."""
        found = {}
        for line in self.file.read_bytes().split(b"\n")[:-1] if self.file.exists() else []:
            head, text = line.decode().split("\ufeff", 1)
            record = json.loads(text)
            expected = f"13 {6 if record['result'] == 'done' else 4} 1 strongroom {record['act']} "
            require(head == expected, "rsyslog reads each line as RFC 5424", line)
            require(found.setdefault(record["record"], record) == record, "a record that comes again is the same")
        return found

    def await_all(self, count):
        def gaps():
            return set(range(count)) - set(self.records())

        eventually(lambda: not gaps(), "the centre has every record", gaps)
        return self.records()


def gateway(world, port, console_port):
    """nginx as the manual sets it up. It reaches the console from 127.0.0.9."""
    certify(world, "gateway")
    temporary = "".join(f"{it}_temp_path nginx-{it};" for it in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (world.folder / "nginx.conf").write_text(f"""
        daemon off; master_process off; pid nginx.pid; events {{ worker_connections 1000; }}
        http {{ access_log off; {temporary}
            server {{
                listen 127.0.0.1:{port} ssl; ssl_certificate gateway.pem; ssl_certificate_key gateway.key;
                client_max_body_size 0; large_client_header_buffers 4 64k;
                location / {{
                    proxy_pass http://127.0.0.1:{console_port}; proxy_bind 127.0.0.9; proxy_http_version 1.1;
                    proxy_set_header Host $http_host; proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
                    proxy_buffering off; proxy_request_buffering off; proxy_read_timeout 40m; proxy_buffer_size 16k;
                    proxy_buffers 4 16k;
                }}
            }}
        }}
    """)
    words = ["/usr/sbin/nginx", "-e", "stderr", "-p", world.folder, "-c", "nginx.conf"]
    return serving(world, "nginx", words, lambda: listens(port))


def provider(world, port, redirect, options=""):
    def is_ready():
        with contextlib.suppress(OSError):
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            return direct.open(f"http://127.0.0.1:{port}/.well-known/openid-configuration").status == 200

    line = f"provider --port {port} --client-id console --secret-file sso.secret --redirect {redirect} {options}"
    return serving(
        world, "provider", [sys.executable, Path(__file__).with_name("provider.py"), *line.split()], is_ready
    )


def der(tag, *parts):
    size = len(content := b"".join(parts))
    long = size.to_bytes((size.bit_length() + 7) // 8, "big")
    return bytes([tag, size]) + content if size < 128 else bytes([tag, 0x80 + len(long)]) + long + content


def oid(text):
    return der(6, bytes.fromhex(text))


@contextlib.contextmanager
def sm2_authority(world):
    """A time-stamp authority that takes only SM3, under the root `sm2-root`. Debian's OpenSSL signs no CMS with SM2.
    So `openssl ts` makes what is stamped, `openssl dgst` signs, and only the envelope is put together here."""
    certify(world, "sm2-root", "sm2", "-addext keyUsage=keyCertSign")
    uses = "-addext extendedKeyUsage=critical,timeStamping -addext basicConstraints=CA:false"
    certify(world, "sm2-tsa", "sm2", f"{uses} -CA sm2-root.pem -CAkey sm2-root.key -sigopt {SM2_ID}")
    certify(world, "drafter", options=uses)
    settings = "serial=serial signer_cert=drafter.pem signer_key=drafter.key default_policy=1.2.3.4 digests=sm3"
    (world.folder / "tsa.cnf").write_text(
        "\n".join(["[tsa]", "default_tsa=tsa", "signer_digest=sha256", *settings.split()])
    )
    sm3, certificate = der(0x30, oid("2a811ccf55018311")), openssl(world, "x509 -in sm2-tsa.pem -outform der")
    digest, stamped = functools.partial(openssl, world, "dgst -sm3 -binary"), oid("2a864886f70d0109100104")

    def reply(request):
        (world.folder / "query").write_bytes(request)
        draft = openssl(world, "ts -reply -config tsa.cnf -queryfile query -out /dev/stdout")
        if b"drafter" not in draft:
            return draft
        token = openssl(world, "ts -reply -config tsa.cnf -queryfile query -token_out")
        info = openssl(world, "cms -verify -noverify -binary -inform der", token)
        named = der(0x30, der(0x30, der(0x30, sm3, der(4, digest(certificate)))))
        values = {"03": stamped, "04": der(4, digest(info)), "10022f": named}
        attributes = [der(0x30, oid(f"2a864886f70d0109{name}"), der(0x31, value)) for name, value in values.items()]
        signature = openssl(world, f"dgst -sm3 -sign sm2-tsa.key -sigopt {SM2_ID}", der(0x31, *attributes))
        algorithm = der(0x30, oid("2a811ccf5501822d01"))
        signer = der(0x30, der(2, b"\3"), der(0x80, b"tsa"), sm3, der(0xA0, *attributes), algorithm, der(4, signature))
        content = der(0x30, stamped, der(0xA0, der(4, info)))
        signed = der(0x30, der(2, b"\3"), der(0x31, sm3), content, der(0xA0, certificate), der(0x31, signer))
        return der(0x30, der(0x30, der(2, b"\0")), der(0x30, oid("2a811ccf550601040202"), der(0xA0, signed)))

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = reply(self.rfile.read(int(self.headers["content-length"])))
            self.wfile.write(
                b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: %d\r\n\r\n%b" % (len(body), body)
            )

    with http.server.HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/"
        finally:
            server.shutdown()


def signing_program(world, name):
    """Stands for the program that an agency has for its signing server."""
    certify(world, name, "sm2", "-addext keyUsage=digitalSignature,nonRepudiation")
    path = world.folder / f"{name}.sh"
    path.write_text(f"#!/bin/sh\nopenssl dgst -sm3 -sign {world.folder}/{name}.key -sigopt {SM2_ID} | base64\n")
    os.chmod(path, 0o755)
    return path
