"""A visitor of the console without a browser: it finds a page's links and forms, and fills the forms in."""

from __future__ import annotations

import html
import itertools
import re
import sys
from dataclasses import dataclass
from datetime import datetime, timedelta
from pathlib import Path
from urllib.parse import urlencode

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "common"))

from trial import Browser

Fields = list[tuple[str, str]]
NAMES = (f"示例{number}" for number in itertools.count(1))


def elements(text: str, name: str) -> list[tuple[dict[str, str], str]]:
    """The attributes and the content of each such element. The console escapes every `<`, `>` and `"` of a text."""
    content = "()" if name == "input" else f"(.*?)</{name}>"
    return [
        ({key: html.unescape(value) for key, value in re.findall(r' ([\w-]+)(?:="([^"]*)")?', tag)}, inside)
        for tag, inside in re.findall(f"<{name}( [^>]*)?>{content}", text, re.DOTALL)
    ]


def words(text: str) -> str:
    return " ".join(html.unescape(re.sub("<[^>]*>", " ", text)).split())


@dataclass(frozen=True)
class Offer:
    """A link, or a button that sends a form."""

    address: str
    words: str
    is_button: bool
    method: str = "get"
    form: str = ""
    own: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True)
class Page:
    status: int
    address: str
    text: str

    def offers(self) -> list[Offer]:
        found = [
            Offer(link["href"].split("#")[0], words(inside), "btn" in link.get("class", ""))
            for link, inside in elements(self.text, "a")
            if link.get("href", "").startswith("/")
        ]
        main = self.text.partition("<main")[2]
        for form, inside in elements(main, "form"):
            buttons = [it for it in elements(inside, "button") if "form" not in it[0]]
            buttons += [it for it in elements(main, "button") if "id" in form and it[0].get("form") == form["id"]]
            for button, label in buttons:
                if button.get("type") != "button" and not {"disabled", "hidden"} & set(button):
                    address = button.get("formaction") or form.get("action") or self.address
                    method = button.get("formmethod") or form.get("method", "get")
                    own = ((button["name"], button.get("value", "")),) if "name" in button else ()
                    found.append(Offer(address, words(label), True, method, inside, own))
        return found

    def find(self, wanted: Offer) -> Offer | None:
        """The same offer as this page makes it, with a form key of its own."""
        return next((it for it in self.offers() if (it.address, it.words) == (wanted.address, wanted.words)), None)

    def refusal(self) -> str:
        """What the page says was refused, or would be."""
        box = re.search(r'class="box refusal"[^>]*>(.*?)(<h3|<blockquote|<div class="buttons)', self.text, re.DOTALL)
        return words(box[1]) if box else words(self.text)[:200] if self.status >= 400 else ""

    def now(self) -> datetime:
        """The cluster's time in Beijing, to the minute."""
        return datetime.fromisoformat(re.findall(r"\d{4}-\d\d-\d\d \d\d:\d\d", self.text)[-1])


def filled(offer: Offer, now: datetime, typed: dict[str, str]) -> Fields:
    """What a person would send: `typed` where the form has such fields, and anything fitting where more is required."""
    fields: Fields = list(offer.own)
    inputs = [it for it, _ in elements(offer.form, "input") if "name" in it and "disabled" not in it]
    inputs += [it | {"value": html.unescape(inside)} for it, inside in elements(offer.form, "textarea") if "name" in it]
    lists = {it["id"]: elements(inside, "option") for it, inside in elements(offer.form, "datalist")}
    usual = {"number": "0", "date": f"{now + timedelta(days=20):%F}", "datetime-local": f"{now:%FT%T}"}
    ticked = {it["name"] for it in inputs if "checked" in it}
    for field in inputs:
        name, kind, value = field["name"], field.get("type", ""), field.get("value", "")
        if kind in ("checkbox", "radio"):
            if "checked" not in field and (name in ticked or (kind == "checkbox" and value == "yes")):
                continue
            ticked.add(name)
        elif "required" in field and not value:
            suggested = [option["value"] for option, _ in lists.get(field.get("list", ""), [])]
            value = suggested[0] if suggested else usual.get(kind) or next(NAMES)
        fields.append((name, value))
    for select, inside in elements(offer.form, "select"):
        options = [option for option, _ in elements(inside, "option")]
        chosen = [option["value"] for option in options if "selected" in option]
        # An interruption needs a statement or a voice note, so neither is marked as required.
        if "required" in select or select.get("name") in ("paper", "keeper"):
            # Two lists of people want two people.
            taken = {value for _, value in fields}
            chosen += sorted((option["value"] for option in options if option["value"]), key=taken.__contains__)
        fields.append((select.get("name", ""), chosen[0] if chosen else ""))
    typed = {name: value for name, value in typed.items() if f' name="{name}"' in offer.form}
    return [(name, value) for name, value in fields if name not in typed] + list(typed.items())


class Visitor:
    def __init__(self, origin: str) -> None:
        self.browser = Browser(origin)

    def get(self, address: str) -> Page:
        page = self.send("GET", address, None)
        return self.get(page.address) if page.status == 303 else page

    def press(self, page: Page, offer: Offer, typed: dict[str, str]) -> Page:
        """The redirect after a form is not followed: its page has the status 303, and the address that it leads to."""
        if not offer.form:
            return self.get(offer.address)
        sent = urlencode(filled(offer, page.now(), typed))
        if offer.method == "post":
            return self.send("POST", offer.address, sent)
        return self.get(f"{offer.address.split('?')[0]}?{sent}")

    def send(self, method: str, address: str, body: str | None) -> Page:
        with self.browser.stream(method, address, body) as answer:
            content = answer.read()
        if answer.status == 303:
            return Page(303, answer.headers["location"].split("#")[0], "")
        is_text = answer.headers.get("content-type", "").startswith(("text/html", "text/plain"))
        return Page(answer.status, address, content.decode() if is_text else "")
