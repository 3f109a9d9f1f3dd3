"""Single sign-on at a console behind nginx, and ID tokens that must not count."""

import base64
import contextlib
import hashlib
import html
import http.client
import json
import os
import re
import socket
import ssl
import time
import tomllib
import urllib.parse

import peers
import trial
from trial import PATIENCE_SECONDS, reserve_ports
from world import eventually, require

SECRET = "0123456789abcdef"


class Browser(trial.Browser):
    """It comes to the gateway from its own address, and sends cookies only to the console."""

    def __init__(self, world, origin, address):
        super().__init__(origin)
        self.address = address
        self.tls = ssl.create_default_context(cafile=world.folder / "gateway.pem")

    def connect(self, site):
        if site.startswith("http://"):
            return super().connect(site)
        host, source = site.removeprefix("https://"), (self.address, 0)
        return http.client.HTTPSConnection(host, source_address=source, context=self.tls, timeout=PATIENCE_SECONDS)

    def cookies_for(self, site):
        return super().cookies_for(site) if site == self.origin else {}

    def at_provider(self, url, user):
        """Where the provider sends a user who has typed their password."""
        token = re.search(r'name="token" value="([^"]+)"', self.visit(url).text)[1]
        return self.visit(url, {"token": token, "user": user, "password": user}).location

    def come_back(self, url):
        # It is another site's redirect, so it carries no strict cookie.
        form = re.search("<form[^>]*data-send.*?</form>", self.visit(url, cookies={}).text)[0]
        fields = {name: html.unescape(value) for name, value in re.findall(r'name="(\w+)" value="([^"]*)"', form)}
        return self.visit("/login/sso", fields, {"x-forwarded-for": "203.0.113.7"})

    def sign_on(self, user, next_page="/"):
        return self.come_back(self.at_provider(self.visit(f"/login/sso?next={next_page}").location, user))

    def is_in(self):
        return self.visit("/").status == 200


class Console:
    """A program with a console's certificate, which passes on whatever it likes."""

    def __init__(self, world, browser, issuer):
        self.context = tomllib.loads((world.folder / "c/context.toml").read_text())
        self.browser, self.issuer, self.trial = browser, issuer, world.trial

    def id_token(self, digest, cluster=None, client="console"):
        said = f"strongroom sign-on v1\n{cluster or self.context['cluster']}\n{digest.hex()}\n{self.browser.origin}"
        verifier, back = "v" * 43, f"{self.browser.origin}/login/sso"
        asked = {"response_type": "code", "scope": "openid", "client_id": client, "redirect_uri": back}
        asked |= {"nonce": hashlib.sha256(said.encode()).hexdigest(), "code_challenge": verifier}
        url = self.browser.at_provider(f"{self.issuer}/oauth2/authorize?{urllib.parse.urlencode(asked)}", "dwho")
        fields = {
            "grant_type": "authorization_code",
            "code": re.search(r"[?&]code=(\w+)", url)[1],
            "redirect_uri": back,
        }
        fields |= {"code_verifier": verifier, "client_id": client, "client_secret": SECRET}
        return json.loads(self.browser.visit(f"{self.issuer}/oauth2/token", fields).text)["id_token"]

    def call(self, method, body, who="console", headers=()):
        path = f"/strongroom.identity.v1.IdentityService/{method}"
        body = json.dumps(body | {"idempotencyKey": os.urandom(8).hex()})
        return self.trial.request(who, "POST", path, body, dict(headers)).text

    def log_in(self, digest, id_token, expected):
        body = {"tokenSha256": base64.b64encode(digest).decode(), "origin": self.browser.origin, "idToken": id_token}
        answer = self.call("OpenSsoLogin", body)
        require(expected in answer, f"this token gives: {expected}", answer)


def sign_on(world):
    """Officers log in by the agency's provider, through its gateway, and nobody by a token that is not theirs."""
    port, console_port, provider_port = reserve_ports()
    origin, issuer = f"https://localhost:{port}", f"http://127.0.0.1:{provider_port}"
    (world.folder / "sso.secret").write_text(f"{SECRET}\n")
    line = (
        f"console run --origin {origin} --listen 127.0.0.1:{console_port} --gateway 127.0.0.9 --sso-secret sso.secret"
    )
    serving = peers.serving(world, "console", [world.binary, *line.split()], lambda: peers.listens(console_port))

    def provider(options=""):
        return peers.provider(world, provider_port, f"{origin}/login/sso", options)

    with serving, peers.gateway(world, port, console_port):
        browser, other = (Browser(world, origin, f"127.0.0.{last}") for last in (21, 22))
        console = Console(world, other, issuer)
        with provider():
            admit_and_link(world, browser, issuer)
            log_in_and_out(world, browser, other)
            digests = [os.urandom(32) for _ in range(3)]
            first, kept = map(console.id_token, digests[:2])
            head, claims, signature = first.split(".")
            edited = base64.urlsafe_b64encode(base64.urlsafe_b64decode(f"{claims}==").replace(b"dwho", b"head"))
            console.log_in(digests[0], f"{head}.{edited.decode().strip('=')}.{signature}", "no key")
            console.log_in(digests[2], first, "another login")
            console.log_in(digests[2], console.id_token(digests[2], cluster="0" * 32), "another system")
            console.log_in(digests[0], first, "recordSeq")
            console.log_in(digests[0], first, "used before")
        require("改用密钥登录" in other.visit("/login/sso").text, "while the provider is down, the page offers the key")
        with provider("--key second --token-seconds 1"):
            console.log_in(digests[1], kept, "no key")
            brief = console.id_token(digests[1])
            time.sleep(2.1)
            console.log_in(digests[1], brief, "compare the clocks")
        with provider("--key second --client-id mail"):
            console.log_in(digests[2], console.id_token(digests[2], client="mail"), "another system")
        require(browser.is_in(), "a login outlasts its provider's outage and keys")
        world.must("head", "sso remove --reason r")
        is_offered = "/login/sso" in other.visit("/login").text
        require(not browser.is_in() and not is_offered, "logins end with their provider")
        sources(world, console, console_port)
        shares(browser, other)


def admit_and_link(world, browser, issuer):
    admitting = f"sso admit {issuer} --client-id console --name <b>市平台"
    require(not world.run("security", "sso admit http://sso.example --client-id c --name n"), "a provider needs TLS")
    for _ in range(2):
        require(not world.must("security", admitting).json["provider"], "one person admits no provider")
    require("/login/sso" not in browser.visit("/login").text, "a provider that waits is not offered")
    world.must("head", admitting)
    require("&lt;b&gt;市平台" in browser.visit("/login").text, "the login page names the provider")
    (world.folder / "links.txt").write_bytes("recorder=dwho\r\n\r\nlegal = rtyler\r\n".encode("utf-16"))
    world.must("security", "sso link --from links.txt")
    require("SAME_PERSON" in world.run("security", "sso confirm").err, "one person links no account")
    require("dwho" in browser.sign_on("dwho").text and not browser.is_in(), "a link that waits logs nobody in")
    require(world.must("head", "sso confirm").json["count"] == 2, "the head confirms what waits")


def log_in_and_out(world, browser, other):
    require("msmith" in other.sign_on("msmith").text and not other.is_in(), "the provider alone lets nobody in")
    foreign = other.at_provider(other.visit("/login/sso").location, "rtyler")
    require(browser.come_back(foreign).status >= 400 and not browser.is_in(), "a code is good in its own browser alone")
    require(other.sign_on("rtyler", "//example.org").location == "/", "a login leads to no other site")
    require(other.visit("/cases").status == 200, "legal has the role of legal")
    url = Browser(world, other.origin, "127.0.0.23").visit("/login/sso").location
    require("max_age=1800" in url and "prompt" not in url, "the provider's session counts within the idle timeout", url)
    world.must("security", "sso unlink legal --reason r")
    require(not other.is_in(), "a login ends with its link")
    require("prompt=login" in other.visit("/login/sso").location, "after a login has ended, the provider asks again")
    require(other.sign_on("dwho").status == 303, "the next person signs on")
    require("prompt=login" in other.visit("/login/sso").location, "also over a login that was left open")
    require(browser.sign_on("dwho", "/items").location == "/items" and browser.is_in(), "an officer needs no passkey")
    require(browser.visit("/disposals").status == 403, "the provider grants no role")


def sources(world, console, console_port):
    console.call("RemoveProvider", {"reason": "r"}, "legal", {"strongroom-source": "203.0.113.7"})
    records = world.look("auditor", "ledger records --limit 100000")
    logins = [it["facts"] for it in records if it["act"] == "login.sso"]
    found = [(it["principal"], it["source"]) for it in logins[1:3]]
    require(found == [("recorder", "127.0.0.22"), ("recorder", "127.0.0.21")], "a login names its browser", found)
    require("203.0.113.7" not in json.dumps(records), "only gateways and consoles name another's address")
    with socket.create_connection(("127.0.0.1", console_port)) as direct, contextlib.suppress(ConnectionError):
        direct.sendall(b"GET /login HTTP/1.1\r\nhost: localhost\r\n\r\n")
        require(not direct.recv(1), "without TLS of its own, a console serves only its gateway")


def shares(greedy, other):
    with contextlib.ExitStack() as held:
        for _ in range(190):
            connection = held.enter_context(contextlib.closing(greedy.connect(greedy.origin)))
            connection.request("POST", "/login", b"a", {"origin": greedy.origin, "content-length": "9"})
        eventually(lambda: greedy.visit("/guide").status == 429, "one browser has only its share")
        require(other.visit("/guide").status == 200, "the others behind the gateway are served")
    eventually(lambda: greedy.visit("/guide").status == 200, "a share is given back")
