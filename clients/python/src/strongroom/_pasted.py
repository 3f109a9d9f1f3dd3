"""What word processors and input methods put into TOML. Nothing between quotes is ever changed."""

import re
import unicodedata

from . import _text

INVISIBLE = re.compile("[\u00a0\u2000-\u200d\u202f\u205f\u2060\u3000\ufeff]")
CURLY = re.compile("[\u2018-\u201f\u300c-\u300f\uff02\uff07]")
STRINGS = (r'"""(?:[^\\]|\\[\s\S])*?"{3,5}', r"'''[\s\S]*?'{3,5}", r'"(?:[^"\\\n]|\\.)*+"', r"'[^'\n]*'")
TOKEN = re.compile(rf"""(?P<string>{"|".join(STRINGS)})|(?P<comment>#.*)|(?P<unclosed>["'].*)|[^\x00-\x7f]""")


def mended(toml: str) -> str:
    """Makes invisible characters outside quotes plain spaces. It refuses others, whose meaning would be a guess."""

    def mend(token: re.Match[str]) -> str:
        if token["string"] or token["comment"]:
            return token[0]
        if INVISIBLE.fullmatch(token[0]):
            return " "
        raise ValueError(f"line {_text.line_at(toml, token.start())} {mistake_in(token[0])}")

    return TOKEN.sub(mend, toml)


def invisible_in_quotes(toml: str) -> str:
    """A remark to add to an error, because nobody can see this cause. It is empty if there is none."""
    for token in TOKEN.finditer(toml):
        if found := INVISIBLE.search(token["string"] or ""):
            line = _text.line_at(toml, token.start() + found.start())
            return f"; line {line} has the invisible U+{ord(found[0]):04X} inside quotes: delete it unless it is meant"
    return ""


def mistake_in(token: str) -> str:
    if curly := CURLY.search(token):
        return f'has {named(curly[0])}: type a straight quote (") in its place'
    if token[0] in "\"'":
        return "has a quote that is not closed: close it on the same line"
    usual = unicodedata.normalize("NFKC", token)
    if usual.isascii():
        return f"has {named(token)}: type {usual} in its place"
    return f"has {named(token)} outside quotes: put the text in quotes, or begin a comment with #"


def named(letter: str) -> str:
    return f"{letter} (U+{ord(letter):04X})"
