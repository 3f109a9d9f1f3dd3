#!/usr/bin/env python3
"""Writes a release's interface into tests/releases/COMMIT/, from that release's own sources and binary.

    tests/releases/record.py COMMIT [LIST...]

It needs the history, and grpcio-tools for Python. docs/dev/releases.md explains the lists.
"""

import hashlib
import importlib
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent


@dataclass
class Release:
    sources: Path
    binary: str

    def found(self, pattern: str, files: str) -> Iterator[Any]:
        for file in self.sources.glob(files):
            yield from re.findall(pattern, file.read_text().split("#[cfg(test)]\nmod tests {")[0], re.MULTILINE)

    def help(self, *words: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.binary, *words, "--help"], capture_output=True, text=True, env={"LANG": "C"})


def calls(release: Release) -> Iterator[str]:
    proto, compiled = release.sources / "proto", release.sources / "descriptors"
    files = [str(file) for file in proto.rglob("*.proto")]
    subprocess.run([sys.executable, "-m", "grpc_tools.protoc", f"-I{proto}", f"-o{compiled}", *files], check=True)
    descriptors = importlib.import_module("google.protobuf.descriptor_pb2")
    for file in descriptors.FileDescriptorSet.FromString(compiled.read_bytes()).file:
        for service in file.service:
            for call in service.method:
                request = "stream " * call.client_streaming + short(call.input_type)
                answer = "stream " * call.server_streaming + short(call.output_type)
                yield f"{short(file.package)}.{service.name}.{call.name}: {request} -> {answer}"
        yield from definitions(short(file.package), file.message_type, file.enum_type)


def definitions(scope: str, messages: Any, enums: Any) -> Iterator[str]:
    for enum in enums:
        yield from (f"{scope}.{enum.name}.{value.name}: {value.number}" for value in enum.value)
    for message in messages:
        name = f"{scope}.{message.name}"
        for field in message.field:
            kind = short(field.type_name) or field.Type.Name(field.type).removeprefix("TYPE_").lower()
            if field.label == field.LABEL_REPEATED:
                kind = f"repeated {kind}"
            elif field.proto3_optional:
                kind = f"optional {kind}"
            elif field.HasField("oneof_index"):
                kind = f"oneof {message.oneof_decl[field.oneof_index].name} {kind}"
            yield f"{name}.{field.name}: {field.number} {kind}"
        yield from definitions(name, message.nested_type, message.enum_type)


def short(name: str) -> str:
    return name.removeprefix(".").removeprefix("strongroom.")


def commands(release: Release) -> Iterator[str]:
    """Walks the help. What help hides is found in the sources, and counts if the binary takes it."""
    code = "crates/*/src/**/*.rs"
    variants = release.found(r"#\[command\(hide = true\)\]\s+(\w+)", code)
    hidden = {re.sub(r"(?<=.)([A-Z])", r"-\1", variant).lower() for variant in variants}
    aliases = set(release.found(r'alias = "([^"]+)"', code))
    common = set(arguments(release.help().stdout))

    def walk(path: list[str]) -> Iterator[str]:
        text, name = release.help(*path).stdout, " ".join(["strongroom", *path])
        usage = text.split("Usage: ")[1].split("\n")[0]
        if not usage.endswith("<COMMAND>"):
            yield f"{name}: runs"
        position = 0
        for head, about in arguments(text):
            if "--help" in head or "--version" in head or (path and (head, about) in common):
                continue
            flags = re.findall(r"(?:^| )(--?[\w-]+)", head)
            position += not flags
            facts = ["value" if "<" in head or not flags else "switch"]
            facts += [f"{kind} {value}" for kind, value in re.findall(r"\[(env|default): ([^]]*?)=?\]", about)]
            facts += ["many"] * head.endswith("...")
            # In the usage, what is optional has square brackets, and a choice has bars.
            needed = re.sub(r"\[[^]]*\]|<\S*(?: <\w+>)?\|.*>", "", usage).split()
            facts += ["required"] * ((flags[-1] in needed) if flags else head.startswith("<"))
            listed = re.findall(r"^ +- ([^\s:]+)", about, re.MULTILINE)
            for values in re.findall(r"\[possible values: ([^]]*)\]", about):
                listed += values.split(", ")
            if flags and "value" in facts:
                listed += accepted(release, path, flags[-1], about, aliases if listed else set())
            facts += [f"takes {value}" for value in listed]
            yield from (f"{name}: {argument} {fact}" for argument in flags or [f"#{position}"] for fact in facts)
        if "\nCommands:\n" in text:
            shown = re.findall(r"^  (\S+)", text.split("\nCommands:\n")[1].split("\n\n")[0], re.MULTILINE)
            unshown = {word for word in hidden | aliases if f"{word} " in release.help(*path, word).stdout}
            for word in {*shown, *unshown} - {"help"}:
                yield from walk([*path, word])

    return walk([])


def arguments(text: str) -> list[tuple[str, str]]:
    """The head of each argument in a help, with what is said of it."""
    parts = re.split(r"^ {2,6}((?:-\w, )?--[\w-]+(?: \[?<\S+)*|[<\[]\S+)", text.split("Usage: ")[1], flags=re.MULTILINE)
    abouts = (re.split(r"\n\n\S", about)[0].strip() for about in parts[2::2])
    return list(zip(parts[1::2], abouts, strict=True))


def accepted(release: Release, path: list[str], flag: str, about: str, aliases: set[str]) -> list[str]:
    """Of the words that a flag's help quotes or its refusal lists, those that it takes. None if it takes any word."""
    refusal = release.help(*path, f"{flag}=no-such-word").stderr.split("\n")[0]
    words = re.findall(r"`([\w-]+)`", about) + re.findall(r"([\w-]+)(?=, | or |$)", refusal) + list(aliases)
    return [word for word in set(words) if refusal and release.help(*path, f"{flag}={word}").returncode == 0]


def keys(release: Release) -> Iterator[str]:
    for field, key in release.found(r'^    \("(\w+\.v1\.[\w.]+)", "([\w.]*)"\),', "crates/*/src/json.rs"):
        yield f"{field}: {key or '-'}"


def routes(release: Release) -> Iterator[str]:
    methods = {"Page": ["GET"], "Form": ["GET", "POST"], "Public": ["GET", "POST"], "Post": ["POST"], "Put": ["PUT"]}
    for kind, path in release.found(rf'\b({"|".join(methods)}) "(/[^"]*)"\s+\[', "crates/console/src/**/*.rs"):
        yield from (f"{re.sub(r'{[^}]*}', '{}', path)}: {method}" for method in methods[kind])


def metrics(release: Release) -> Iterator[str]:
    return release.found(r'"(strongroom_\w+)"', "crates/node/src/metrics.rs")


def records(release: Release) -> Iterator[str]:
    """The numbers in records with their names, which packages hold too."""
    for kind, pattern, file in [
        ("act", r'^    (\d+) \w+ "([^"]+)" \[', "declarations/src/table.rs"),
        ("fact", r'^        (\d+) \w+ = "(\w+)",', "*/src/**/record.rs"),
        ("reason", r'^    (\d+) \w+ "(\w+)" \w+;', "types/src/reason.rs"),
    ]:
        yield from (f"{kind} {number}: {name}" for number, name in release.found(pattern, f"crates/{file}"))


def version(release: Release) -> list[str]:
    return output(release.binary, "--version").splitlines()


def frozen(release: Release) -> Iterator[str]:
    for file in release.sources.glob("crates/engine/tests/replay/*"):
        yield f"{file.relative_to(release.sources)}: {hashlib.sha256(file.read_bytes()).hexdigest()}"
    # The texts that 0.2.0 signs were written down after it, so these come from the checkout.
    number = version(release)[0].split()[1]
    for file in HERE.parents[1].glob(f"crates/engine/tests/signed/{number}.txt"):
        yield f"{file.relative_to(HERE.parents[1])}: {hashlib.sha256(file.read_bytes()).hexdigest()}"


def tour(release: Release) -> list[str]:
    return output(sys.executable, str(HERE / "tour.py"), release.binary).splitlines()


def output(*words: str) -> str:
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True).stdout


def main(commit: str, *names: str) -> None:
    lists: list[Callable[[Release], Iterable[str]]]
    lists = [calls, commands, frozen, keys, metrics, records, routes, tour, version]
    binary = output(str(HERE / "build.sh"), commit).strip()
    folder = HERE / binary.rsplit("-", 1)[1]
    folder.mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory() as sources:
        archive = subprocess.run(["git", "archive", commit], cwd=HERE.parents[1], check=True, stdout=subprocess.PIPE)
        subprocess.run(["tar", "--extract", "--directory", sources], input=archive.stdout, check=True)
        for make in lists:
            if make.__name__ in names or not names:
                lines = sorted(set(make(Release(Path(sources), binary))))
                (folder / f"{make.__name__}.txt").write_text("".join(f"{line}\n" for line in lines))


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(*sys.argv[1:])
