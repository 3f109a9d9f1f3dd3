"""Generates the messages of proto/ into the wheel, so that users run no protoc and the repository has no copy."""

import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

from hatchling.builders.hooks.plugin.interface import BuildHookInterface


class Messages(BuildHookInterface[Any]):
    def initialize(self, version: str, build_data: dict[str, Any]) -> None:
        if version == "editable":
            raise ValueError("an editable install would lack the generated messages: install without --editable")
        repository = Path(self.root).parents[1]
        proto = repository / "proto"
        self.scratch = tempfile.TemporaryDirectory()
        out = Path(self.scratch.name)
        files = [str(file) for file in sorted(proto.glob("strongroom/*/v1/*.proto")) if file.parts[-3] != "peer"]
        protoc = [sys.executable, "-m", "grpc_tools.protoc", f"-I{proto}", f"--python_out={out}", f"--pyi_out={out}"]
        subprocess.run(protoc + files, check=True)
        for package in (out / "strongroom").iterdir():
            (package / "__init__.py").touch()
            (package / "v1/__init__.py").touch()
            build_data["force_include"][str(package)] = f"strongroom/{package.name}"
        build_data["extra_metadata"][str(repository / "LICENSE")] = "LICENSE"

    def finalize(self, version: str, build_data: dict[str, Any], artifact_path: str) -> None:
        self.scratch.cleanup()
