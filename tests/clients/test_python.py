"""What only the Python package has."""

import os
import shutil
import sys
from base64 import b64decode
from datetime import datetime

import pytest
import strongroom
from trial import CHECKOUT, call


def test_pip_installs_it_from_a_git_url_with_its_types(tmp_path):
    clone, site = tmp_path / "clone", tmp_path / "site"
    for folder in ("clients/python", "proto"):
        shutil.copytree(CHECKOUT / folder, clone / folder)
    for file in ("Cargo.toml", "LICENSE"):
        shutil.copy(CHECKOUT / file, clone)
    # In a hook, git's variables name the real repository.
    bare = {"PATH": os.environ["PATH"]}
    for words in ("init", "add .", "-c user.name=test -c user.email=test@example.org commit -m test"):
        call("git", *words.split(), cwd=clone, env=bare)
    pip = [sys.executable, "-m", "pip", "install", "--no-index", "--no-deps", "--no-build-isolation", "--no-compile"]
    url = f"git+{clone.as_uri()}#subdirectory=clients/python"
    call(*pip, "--check-build-dependencies", "--no-cache-dir", "--target", site, url, env=bare)
    call(sys.executable, "-c", "from strongroom import Dock", cwd=site, env=bare)
    assert (site / "strongroom/py.typed").exists() and (site / "strongroom/hold/v1/hold_service_pb2.pyi").exists()


def test_a_time_needs_its_zone():
    with pytest.raises(ValueError, match="no time zone"):
        strongroom.Recording("a.mp4", datetime(2026, 1, 5))
    with pytest.raises(TypeError, match="give a datetime"):
        strongroom.Recording("a.mp4", 1767571200)


def test_an_id_is_hex_or_bytes():
    assert strongroom.id_bytes("Ab" * 16) == strongroom.id_bytes(b"\xab" * 16) == b"\xab" * 16


def test_a_name_in_gbk_is_kept_byte_for_byte(cluster, camera):
    name = "执法.mp4".encode("gbk")
    camera.record(10, os.fsdecode(name))
    camera.dock()
    assert [b64decode(item["fileNameBytes"]) for item in cluster.items(camera.device)] == [name]


def test_both_pages_show_the_same_dock(library):
    assert library.dock_source in (CHECKOUT / "docs/clients/dock.zh-CN.md").read_text()
