#!/usr/bin/env python3
"""Builds the fuzzer of one parser, writes its seeds and runs it for an hour. Further options go to libFuzzer.

It fails at an input that takes a second of processor time or 256 MiB, or at which our own code panics.
"""

import argparse
import os
import subprocess
from pathlib import Path

import media
import sheets

ROOT = Path(__file__).resolve().parents[2]
# What cargo-fuzz gives the compiler, without the sanitizers, which need a nightly one.
RUSTFLAGS = [
    "-Cpasses=sancov-module",
    "-Cllvm-args=-sanitizer-coverage-level=4",
    "-Cllvm-args=-sanitizer-coverage-inline-8bit-counters",
    "-Cllvm-args=-sanitizer-coverage-pc-table",
    "-Cllvm-args=-sanitizer-coverage-trace-compares",
]
# The targets measure their second themselves, because libFuzzer's timeout also counts time in which others have the
# processor. So this one only ends an endless loop.
LIMITS = ["-max_total_time=3600", "-max_len=65536", "-rss_limit_mb=256", "-timeout=120"]


def build(crate: str, target: str, folder: Path) -> Path:
    # With a named platform, build scripts and macros do not get the flags.
    platform = subprocess.check_output(["rustc", "--print", "host-tuple"], text=True).strip()
    command = ["cargo", "build", "--release", "--target", platform, "--target-dir", str(folder)]
    environment = os.environ | {"RUSTFLAGS": " ".join(RUSTFLAGS)}
    subprocess.run(command, cwd=ROOT / "crates" / crate / "fuzz", env=environment, check=True)
    return folder / platform / "release" / target


def main() -> None:
    seeds = media.SEEDS | sheets.SEEDS
    parser = argparse.ArgumentParser(description=__doc__, allow_abbrev=False)
    parser.add_argument("format", choices=seeds)
    parser.add_argument("--folder", type=Path, default=ROOT / "target/fuzz", help="for builds, corpora and findings")
    arguments, options = parser.parse_known_args()
    folder = arguments.folder.resolve()
    crate, target = ("media", "probe") if arguments.format in media.SEEDS else ("import", "sheet")
    fuzzer = build(crate, target, folder / "build")

    corpus = folder / "corpus" / arguments.format
    corpus.mkdir(parents=True, exist_ok=True)
    for number, seed in enumerate(seeds[arguments.format]()):
        (corpus / f"seed-{number}").write_bytes(seed)
    os.execv(fuzzer, [str(fuzzer), str(corpus), f"-artifact_prefix={folder}/{arguments.format}-", *LIMITS, *options])


if __name__ == "__main__":
    main()
