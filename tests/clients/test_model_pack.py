"""The model pack takes a pinned Whisper only with the bytes that were measured. A folder stands in for the hub."""

import hashlib
import importlib.util

import pytest
from trial import CHECKOUT

NAME = "openai/whisper-tiny"
FILES = ["config.json", "generation_config.json", "model.safetensors", "preprocessor_config.json", "tokenizer.json"]


@pytest.fixture
def hub(tmp_path):
    (tmp_path / "hub").mkdir()
    for file in FILES:
        (tmp_path / "hub" / file).write_text(file)
    return tmp_path / "hub"


@pytest.fixture
def pack(hub):
    spec = importlib.util.spec_from_file_location("pack", CHECKOUT / "deploy/models/pack.py")
    pack = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(pack)
    pack.download = lambda *_: hub
    pack.install = lambda *_: None
    pack.convert = lambda _, model: model.mkdir(parents=True)
    return pack


@pytest.mark.parametrize("name", ["openai/whisper-large-v3-turbo", NAME, NAME.upper()])
def test_other_bytes_under_a_pinned_name_are_refused(name, pack, tmp_path):
    with pytest.raises(ValueError, match="is not the file that was pinned.*--speech"):
        pack.speech(tmp_path / "speech", name)
    assert not (tmp_path / "speech").exists()


@pytest.mark.parametrize("file", FILES)
def test_every_file_that_is_read_is_compared(file, pack, hub, tmp_path):
    assert all(sorted(digests) == FILES for _, digests in pack.WHISPERS.values())
    pack.WHISPERS[NAME] = "0", {one: hashlib.sha256(one.encode()).hexdigest() for one in FILES}
    (hub / "model.bin").write_text("weights that nobody has pinned")
    pack.speech(tmp_path / "first", NAME)
    assert not (tmp_path / "first/model/model.bin").exists()
    (hub / file).write_text("other bytes")
    with pytest.raises(ValueError, match=f"/{file} is not the file that was pinned"):
        pack.speech(tmp_path / "second", NAME)


def test_another_name_is_taken_with_a_warning_and_a_folder_without(pack, hub, tmp_path, capsys):
    pack.speech(tmp_path / "first", str(hub))
    assert "pinned" not in capsys.readouterr().err
    pack.speech(tmp_path / "second", "somebody/whisper")
    assert "no digest is pinned for somebody/whisper" in capsys.readouterr().err
