"""Single sign-on at oidc-provider: `sso test`, names from UserInfo, a shared computer, and no `auth_time`."""

import base64
import hashlib
import html
import json
import os
import re
import subprocess
import time
import urllib.parse
from pathlib import Path

import peers
from signing_on import SECRET, Console
from trial import CHECKOUT, Browser, Outcome, reserve_ports
from world import World, require

BY_NAME = "--claim preferred_username"


class Computer(Browser):
    """A browser that keeps the cookies of both sites, and can be closed."""

    was_asked = False

    def close(self) -> None:
        self.cookies = {key: it for key, it in self.cookies.items() if re.search("(?i)max-age=|expires=", it)}

    def follow(self, url: str, fields: dict[str, str] | None = None) -> str:
        """The full address that a page or a form leads to."""
        location = self.visit(url, fields).location
        require(location, "the provider leads on", url)
        return urllib.parse.urljoin(url, location)

    def at_provider(self, url: str, user: str | None, seconds_ago: int = 0) -> str | None:
        """Where the provider sends the browser back to. Without a user, the way ends at its login page."""
        url = self.follow(url)
        self.was_asked = "/interaction/" in url
        if not self.was_asked:
            return url
        return user and self.follow(self.follow(url, {"user": user, "seconds_ago": str(seconds_ago)}))

    def sign_on(self, user: str | None, seconds_ago: int = 0) -> str:
        if not (back := self.at_provider(self.visit("/login/sso").location, user, seconds_ago)):
            return ""
        form = re.search("<form[^>]*data-send.*?</form>", self.visit(back, cookies={}).text)[0]
        return self.visit("/login/sso", fields_of(form)).text

    def log_out(self) -> None:
        self.visit("/logout", {"_key": fields_of(self.visit("/").text)["_key"]})
        require(not self.is_in(), "a logout ends the login")

    def is_in(self) -> bool:
        return self.visit("/").status == 200


def fields_of(form: str) -> dict[str, str]:
    return {name: html.unescape(value) for name, value in re.findall(r'name="(\w+)" value="([^"]*)"', form)}


def second_provider(world: World) -> None:
    port, provider_port, _ = reserve_ports()
    origin, issuer = f"http://localhost:{port}", f"http://127.0.0.1:{provider_port}"
    (world.folder / "sso.secret").write_text(f"{SECRET}\n")
    library = subprocess.check_output([CHECKOUT / "scripts/tools.sh", "oidc-provider"], text=True).strip()
    provider = ["node", Path(__file__).with_suffix(".mjs"), library, str(provider_port), SECRET, f"{origin}/login/sso"]
    console = f"console run --origin {origin} --listen 127.0.0.1:{port} --sso-secret sso.secret --packages packages"
    with (
        peers.serving(world, "console", [world.binary, *console.split()], lambda: peers.listens(port)),
        peers.serving(world, "provider", provider, lambda: peers.listens(provider_port)),
    ):
        before_signing(world, origin, issuer)
        admit(world, f"{issuer} --client-id console")
        world.must("security", "sso link legal=wangfang recorder=liqiang")
        world.must("head", "sso confirm")
        shared_computer(Computer(origin))
        mixed_tokens(world, origin, issuer)
        without_auth_time(world, Computer(origin), issuer)


def admit(world: World, terms: str) -> str:
    """Gives what the second signer was told."""
    world.must("security", line := f"sso admit {terms} {BY_NAME} --name 市平台")
    return world.must("head", line, lang="en").err


def tested(world: World, origin: str, terms: str, form: str = "--lang en --output json") -> Outcome:
    """Runs `sso test`, and carries its addresses to a browser and back."""
    words = [world.binary, *f"sso test {terms} --redirect {origin}/login/sso {form}".split()]
    computer, ages, told = Computer(origin), [20, 0, 0], ""
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    with subprocess.Popen(words, cwd=world.folder, env=world.environment, text=True, **pipes) as process:
        for line in process.stderr:
            told += line
            if line.startswith("http://"):
                if "lying" in terms:
                    # A person is no faster, and within one second the provider's clock would not advance.
                    time.sleep(1)
                back = computer.at_provider(line.strip(), "wangfang", ages.pop(0))
                page = computer.visit(back, cookies={}).text
                require("复制到您的终端" in page and "data-send" not in page, "a console spends no code of a test")
                print(back, file=process.stdin, flush=True)
        out = process.stdout.read()
    require(SECRET not in out + told and not re.search(r"eyJ[\w-]+\.", out + told), "no secret or token is shown")
    return Outcome(process.returncode, out, told)


def before_signing(world: World, origin: str, issuer: str) -> None:
    terms = f"{issuer} --secret sso.secret --client-id"
    good = tested(world, origin, f"{terms} console {BY_NAME}")
    require(good and good.json["account"] == "wangfang", "a good provider passes", good)
    sources = [it["source"] for it in good.json["claims"] if it["name"] == "preferred_username"]
    require(sources == ["userinfo"], "the test says where a claim comes from", good)
    for options, code, *said in (
        ("timeless --claim badge", 1, "--without-auth-time", "badge", "wangfang"),
        ("timeless --without-auth-time", 0, "公用电脑"),
        ("deaf", 1, "prompt=login"),
        ("lying", 1, "prompt=none"),
    ):
        done = tested(world, origin, f"{terms} {options}", "--lang zh")
        require(done.code == code and all(it in done.out for it in said), "the test says what is missing", done)
    (world.folder / "old.secret").write_text("another")
    done = tested(world, origin, f"{issuer} --secret old.secret --client-id console")
    require(not done and "client id and secret" in done.err, "a wrong secret is named", done)
    done = world.run("security", f"sso test {terms} console --redirect {origin}/login/sso")
    require(not done and "paste the whole address" in done.err, "a test without a sign-on does not pass", done)
    require(not world.look("security", "sso show")["proposed"], "a test proposes nothing")


def shared_computer(computer: Computer) -> None:
    for seconds_ago, logs_out in ((600, True), (300, False)):
        page = computer.sign_on("wangfang", seconds_ago)
        require(computer.is_in(), "a name that only UserInfo gives logs in", page)
        if logs_out:
            computer.log_out()
        computer.close()
        computer.sign_on(None)
        require(computer.was_asked and not computer.is_in(), "after the browser was closed, the next person is asked")
    # Another console has none of this one's cookies.
    computer.cookies = {key: it for key, it in computer.cookies.items() if key[0] not in computer.origin}
    page = computer.sign_on(None)
    require(not computer.was_asked, "the provider's session has outlasted the browser")
    require("上一位使用者" in page and not computer.is_in(), "the cluster takes no password twice", page)
    computer.sign_on("wangfang")
    require(computer.was_asked and computer.is_in(), "after that refusal, the owner types the password and is in")


def mixed_tokens(world: World, origin: str, issuer: str) -> None:
    console, digest = Console(world, None, issuer), os.urandom(32)
    said = f"strongroom sign-on v1\n{console.context['cluster']}\n{digest.hex()}\n{origin}"

    def tokens(user: str) -> dict[str, str]:
        computer, client = Computer(origin), {"client_id": "console", "redirect_uri": f"{origin}/login/sso"}
        challenge = base64.urlsafe_b64encode(hashlib.sha256(b"v" * 43).digest()).strip(b"=")
        asked = client | {"response_type": "code", "scope": "openid profile", "max_age": "600"}
        asked |= {"code_challenge": challenge, "code_challenge_method": "S256"}
        asked["nonce"] = hashlib.sha256(said.encode()).hexdigest()
        back = computer.at_provider(f"{issuer}/auth?{urllib.parse.urlencode(asked)}", user)
        fields = client | {"grant_type": "authorization_code", "code": re.search("code=([^&]+)", back)[1]}
        fields |= {"code_verifier": "v" * 43, "client_secret": SECRET}
        return json.loads(computer.visit(f"{issuer}/token", fields).text)

    own, others = tokens("liqiang"), tokens("wangfang")
    body = {"tokenSha256": base64.b64encode(digest).decode(), "origin": origin, "idToken": own["id_token"]}
    for access_token, expected in (
        (others["access_token"], "the same person"),
        ("unknown", "HTTP 401"),
        ("", "the access token must have 1 to"),
        (own["access_token"], "recordSeq"),
    ):
        answer = console.call("OpenSsoLogin", body | {"accessToken": access_token})
        require(expected in answer, f"this access token gives: {expected}", answer)


def without_auth_time(world: World, computer: Computer, issuer: str) -> None:
    admit(world, f"{issuer} --client-id timeless")
    require("auth_time" in computer.sign_on("liqiang") and not computer.is_in(), "auth_time is needed unless waived")
    told = admit(world, f"{issuer} --client-id timeless --without-auth-time")
    require("next person" in told, "the signers read what they give up", told)
    require("prompt=login" in Computer(computer.origin).visit("/login/sso").location, "it is always told to ask")
    page = computer.sign_on("liqiang")
    require(computer.is_in(), "people sign on without auth_time, and by a signed answer of UserInfo", page)
    computer.log_out()
    link = re.search(r'href="([^"]+)"[^>]*>同时退出', computer.visit("/login").text)[1]
    question = computer.visit(computer.follow(link)).text
    computer.visit(re.search('action="([^"]+)"', question)[1], fields_of(question) | {"logout": "yes"})
    computer.sign_on(None)
    require(computer.was_asked and not computer.is_in(), "the login page leads to the provider's own logout")
