#!/usr/bin/env python3
"""Starts a release's lived-in cluster with a later program, and checks its items, its ledger and what it handed out.

    tests/releases/open_lived_in.py PROGRAM COMMIT
"""

import sys

import lived_in
import terms

HANDED_OUT = ["package/", "copies", "statement.pdf.receipt", "disposal.json", "removal.json"]


def main(program: str, commit: str) -> None:
    archive = lived_in.archive_of(commit)
    with terms.running(archive, program) as trial:
        terms.compare(trial, archive)
        for proof in HANDED_OUT:
            trial.run(f"verify {proof}")
        trial.run("draw verify proof.draw")
        trial.run("ledger recompute records.jsonl --rows rows.jsonl")
        trial.run("ledger checkpoint --since checkpoint")

        trial.run("ledger rows --to upgraded-rows.jsonl")
        trial.run("ledger export --to upgraded-records.jsonl")
        trial.run("ledger recompute upgraded-records.jsonl --rows upgraded-rows.jsonl")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(*sys.argv[1:])
