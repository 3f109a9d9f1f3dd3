"""What lies beside the packages of a bundle, for whoever checks them: a bill of materials, the API and checksums."""

import hashlib
import json
import re
import ssl
import tempfile
import tomllib
import uuid
from collections import defaultdict
from datetime import UTC, datetime
from http.client import HTTPSConnection
from pathlib import Path
from typing import Any

from carried import Component, output, put_text
from compiled import PROGRAM

SUMS = "SHA256SUMS"
SIGNATURE = f"{SUMS}.asc"
# An SPDX expression, as far as its form shows.
EXPRESSION = re.compile(r"\(*[\w.+-]+\)*( (AND|OR|WITH) \(*[\w.+-]+\)*)*")


def bill(line: str, architecture: str, packages: dict[str, list[Component]]) -> dict[str, Any]:
    """CycloneDX 1.5, for the components of each package. `line` is what `strongroom --version` prints.

    Its dependencies say what holds what, and not which crate calls which.
    """
    version = line.split()[1]
    entries: dict[str, dict[str, Any]] = {}
    holds: defaultdict[str, set[str]] = defaultdict(set)
    for name, components in packages.items():
        entries[name] = {"type": "application", "bom-ref": name, "name": name, "version": version}
        holds["bundle"].add(name)
        for component in components:
            entries.setdefault(component.purl, entry(component))
            holds[name if component.within in ("", PROGRAM) else component.within].add(component.purl)
    bundle = {"type": "application", "bom-ref": "bundle", "name": f"strongroom-{architecture}", "version": version}
    return {
        "bomFormat": "CycloneDX",
        "specVersion": "1.5",
        "serialNumber": uuid.uuid4().urn,
        "version": 1,
        "metadata": {
            "timestamp": datetime.now(UTC).isoformat(timespec="seconds"),
            "component": bundle | {"description": line},
        },
        "components": [entries[reference] for reference in sorted(entries)],
        "dependencies": [{"ref": holder, "dependsOn": sorted(held)} for holder, held in sorted(holds.items())],
    }


def entry(component: Component) -> dict[str, Any]:
    # Older crates write a slash for OR. Debian's names of licences only look like those of SPDX.
    expression = re.sub(r" */ *", " OR ", component.licence)
    is_spdx = EXPRESSION.fullmatch(expression) and not component.purl.startswith("pkg:deb/")
    return {
        "type": "library",
        "bom-ref": component.purl,
        "name": component.name,
        **({"version": component.version} if component.version else {}),
        "purl": component.purl,
        "licenses": [{"expression": expression} if is_spdx else {"license": {"name": component.licence}}],
        "properties": [{"name": "strongroom:source", "value": component.source}],
    }


def put_json(document: Any, path: Path) -> None:
    put_text(json.dumps(document, indent=1) + "\n", path)


def openapi(binary: Path) -> Any:
    """Only a node makes this document, so the binary runs a trial cluster for a moment."""
    with tempfile.TemporaryDirectory() as work:
        trial = Path(work, "trial")
        try:
            output(binary, "dev", "up", "--nodes=2", "--districts=2", "--scheme=1+1", "--no-console", "--dir", trial)
            tls = ssl.create_default_context(cafile=trial / "pki/client-ca.pem")
            tls.load_cert_chain(trial / "identities/legal.pem", trial / "identities/legal.key")
            endpoint = tomllib.loads((trial / "context.toml").read_text())["endpoints"][0]
            node = HTTPSConnection(endpoint, context=tls, timeout=60)
            node.request("GET", "/openapi.json", headers={"Connection": "close"})
            with node.getresponse() as answer:
                if answer.status != 200:
                    raise SystemExit(f"a trial node of {binary} refused /openapi.json: {answer.read()!r}")
                return json.load(answer)
        finally:
            if trial.exists():
                output(binary, "dev", "down", "--dir", trial)


def put_checksums(folder: Path) -> None:
    """Of every file in the folder. A signature of the earlier list goes, since it would only look like a forgery."""
    (folder / SIGNATURE).unlink(missing_ok=True)
    files = sorted(file for file in folder.iterdir() if file.name != SUMS)
    sums = (f"{hashlib.sha256(file.read_bytes()).hexdigest()}  {file.name}\n" for file in files)
    put_text("".join(sums), folder / SUMS)
