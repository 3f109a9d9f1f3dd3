"""The steps of browser.sh. This Chromium has no H.264, so only pictures and sound are shown in it."""

import base64
import hashlib
import json
import os
import subprocess
import sys
import time
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from PyQt5.QtCore import QPoint, Qt, QUrl
from PyQt5.QtTest import QTest
from PyQt5.QtWebEngineWidgets import QWebEnginePage, QWebEngineView
from PyQt5.QtWidgets import QApplication
from trial import Trial, call, temporary_trial

TIMEOUT_S = 60
PRELUDE = """const one = (css) => document.querySelector(css), box = (css) => one(css).getBoundingClientRect();
    const seen = (css) => box(css).height > 0, same = (a, b) => JSON.stringify(box(a)) === JSON.stringify(box(b));"""
IS_MARKED = "seen('.watermark > span') && same('.watermark', '#footage') && !seen('#unmarked')"


class Browser(QWebEnginePage):
    def __init__(self, pictures):
        super().__init__()
        self.pictures, self.errors, self.window = pictures, [], QWebEngineView()
        self.window.setPage(self)
        self.window.resize(1366, 900)
        self.window.show()

    def javaScriptConsoleMessage(self, _level, message, line, source):
        if message.startswith("Uncaught"):
            self.errors.append(f"{source}:{line}: {message}")

    def value(self, expression):
        answers, deadline = [], time.monotonic() + TIMEOUT_S
        script = f"(() => {{ {PRELUDE} try {{ return {expression}; }} catch {{ return null; }} }})()"
        self.runJavaScript(script, answers.append)
        while not answers and time.monotonic() < deadline:
            QTest.qWait(20)
        return answers[0]

    def until(self, condition):
        deadline = time.monotonic() + TIMEOUT_S
        while not self.value(f"Boolean({condition})") and not self.errors:
            assert time.monotonic() < deadline, f"never {condition}: {self.value('document.body.innerText')}"
            QTest.qWait(100)
        assert not self.errors, self.errors

    def follow(self, action):
        self.value(f"(window.isLeft = true, {action})")
        self.until("!window.isLeft && document.readyState === 'complete'")

    def open(self, address):
        self.value("window.isLeft = true")
        self.load(QUrl(address))
        self.until("!window.isLeft && document.readyState === 'complete' && one('main')")

    def click(self, css):
        x, y = self.value(f"(at => [at.x + at.width / 2, at.y + at.height / 2])(box('{css}'))")
        QTest.mouseClick(self.window.focusProxy(), Qt.LeftButton, pos=QPoint(int(x), int(y)))

    def look(self, name, condition):
        self.until(condition)
        print(f"browser: {name}", flush=True)
        if self.pictures:
            QTest.qWait(500)
            self.window.grab().save(f"{self.pictures}/{name}.png")


def ingest(trial, name, source):
    subprocess.run(f"ffmpeg -nostdin -v error -f lavfi -i {source} -t 5 {name}".split(), check=True)
    times = "--recorded-start 2026-03-01T09:30:00 --recorded-end 2026-03-01T09:30:05"
    return trial.run(f"ingest {name} --device D1 --unit U1 {times}")[0]["item"]


def console(browser, trial, origin):
    def log_in(who):
        browser.open(f"{origin}/login")
        browser.until("window.PublicKeyCredential || seen('[data-no-passkeys]')")
        browser.follow(f"one('[name=who][value={who}]').click()")

    def view(item):
        browser.open(f"{origin}/view/{item}")
        browser.follow("one('[name=reason]').value = 'test', one('main .go').click()")

    browser.open(f"{origin}/check")
    browser.look("check", "seen('[data-check=script] .green') && seen('[data-check=new-key] .amber')")
    code = trial.run("--as security passkey invite legal")["invitation"]
    browser.open(f"{origin}/enrol")
    browser.value(f"one('[name=code]').value = one('main [name=name]').value = '{code}'")
    browser.follow("one('main .go').click()")
    browser.look("enrol", "seen('#cannot-make') && one('main .go').disabled")
    for who, screens in [("ops", "health"), ("custodian", "devices upload"), ("legal", "items cases requests reports")]:
        log_in(who)
        for screen in ["", *screens.split()]:
            browser.open(f"{origin}/{screen}")
            browser.look(screen or "inbox", "!one('#too-old') && !one('.refusal') && seen('.menu')")
            if screen == "health":
                browser.until("location.search.includes('unattended')")

    view(ingest(trial, "sound.wav", "sine"))
    browser.click("#play")
    browser.look("sound", f"footage.currentTime > 0.5 && {IS_MARKED}")
    view(ingest(trial, "picture.png", "testsrc -frames:v 1"))
    browser.look("picture", f"footage.naturalWidth && {IS_MARKED}")
    browser.value("one('.watermark').style.bottom = 'auto'")
    browser.look("no-watermark", "seen('#unmarked') && !one('#footage')")
    item = ingest(trial, "film.mp4", "testsrc -pix_fmt yuv420p -c:v libx264")
    view(item)
    browser.look("no-h264", f"seen('#no-h264') && {IS_MARKED}")

    request = trial.run(f"--as legal request submit --act copy --item {item} --reason test")["request"]
    trial.run(f"--as head request approve {request}")
    log_in("archivist")
    browser.open(f"{origin}/copy/{request}")
    browser.follow("one('main .go').click()")
    browser.follow("one(`a[href$='/edit/0']`).click()")
    browser.until("told.textContent === desk.dataset.unplayable")
    browser.click("#another")
    browser.look("desk", "seen('#drawn > div') && same('#stage', '#film') && box('#stage').height > 200")


def wall(browser, address):
    browser.open(address)
    browser.value("one('h1').textContent = 'old'")
    browser.look("wall", "one('h1').textContent !== 'old' && document.body.className === 'refreshed'")


def package(browser, folder):
    def check(name, state):
        browser.open((folder / "核验.html").as_uri())
        # Qt's chooser of folders gives files without their paths, so the test hands them over.
        paths = [path for path in folder.rglob("*") if path.is_file()]
        files = [[str(path.relative_to(folder.parent)), base64.b64encode(path.read_bytes()).decode()] for path in paths]
        blob = "new Blob([Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0))])"
        browser.value(f"seen('#drop') && void take({json.dumps(files)}.map(([path, text]) => [path, {blob}]))")
        browser.look(name, f"document.body.dataset.state === '{state}'")

    check("package", "self-consistent")
    fingerprint = hashlib.sha256(Path("cluster/policy.tlog-policy").read_bytes()).hexdigest()
    for typed, state in [("0" * 24, "other-policy"), (fingerprint, "trusted")]:
        browser.value(f"given.value = '{typed}', given.oninput()")
        browser.look(f"package-{state}", f"seen('[role=status] [data-in={state}]')")
    original = next(folder.glob("data/originals/*"))
    original.chmod(0o600)
    original.write_bytes(original.read_bytes()[::-1])
    check("package-tampered", "bad")
    browser.until(f"faults.innerText.includes('{original.name}')")


def main():
    sys.argv[1:] = map(os.path.abspath, sys.argv[1:])
    application = QApplication(["browser"])
    browser = Browser(sys.argv[2] if sys.argv[2:] else None)
    assert "Chrome/80." in browser.profile().httpUserAgent(), browser.profile().httpUserAgent()
    with temporary_trial(sys.argv[1], "trial") as trial:
        with Trial(trial.binary, trial.work, "cluster") as demo:
            call(demo.binary, "demo", "--keep", "--dir", demo.work, env=demo.environment)
        places = trial.up("--nodes 3 --scheme 2+1 --samples")
        package(browser, trial.work / "package/REQ-1")
        wall(browser, places["wall"])
        console(browser, trial, places["consoles"][0])
    application.quit()
    print("browser: passed")


if __name__ == "__main__":
    main()
