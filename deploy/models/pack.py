#!/usr/bin/env python3
"""Makes the folder that STRONGROOM_MODELS names: a speech recogniser and a face detector that need no network.

Run it on a machine with internet and python3-pip, and carry the folder to one with the same system and processor
family. There, `sha256sum --quiet -c SHA256SUMS` checks it. PIP_INDEX_URL and HF_ENDPOINT name mirrors.
"""

import argparse
import hashlib
import importlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

# The libraries are built for one version of Python, and this is the one that a confined program may read.
PYTHON = "/usr/bin/python3"
RUNTIME = {"numpy==2.4.6": "BSD-3-Clause", "onnxruntime==1.32.0": "MIT"}
SPEECH_LIBRARIES = RUNTIME | {
    "ctranslate2==4.9.5": "MIT",
    "faster-whisper==1.2.1": "MIT, as is the Silero voice detector in it",
    "opencc==1.4.2": "Apache-2.0",
    "pyyaml==6.0.5": "MIT",
    "tokenizers==0.23.3": "Apache-2.0",
    "tqdm==4.70.2": "MPL-2.0 AND MIT",
}
FACE_LIBRARIES = RUNTIME | {"opencv-python-headless==4.14.0.94": "Apache-2.0, with FFmpeg under LGPL-2.1"}
HUB_CLIENT, ONNX_EDITOR = "huggingface-hub==2.9.0", "onnx==1.19.1"
WHISPER = "openai/whisper-large-v3-turbo"
# Each with its commit on the hub, and the SHA-256 of every file that is read.
WHISPERS = {
    WHISPER: (
        "41f01f3fe87f28c78e2fbf8b568835947dd65ed9",
        {
            "config.json": "c5b526b3e3cd64cd8940dabb45e8ba726629e22d8ed389c29b552f9140daf04a",
            "generation_config.json": "cce11bfe3aaa6ae9e072ea2637caaec8795e68d9b67e655a5af16ee509681a4c",
            "model.safetensors": "542566a422ae4f3fd23f1ba11add198fca01bbf82e66e6a2857b3f608b1eb9d1",
            "preprocessor_config.json": "7ccc62c6f2765af1f3b46c00c9b5894426835a05021c8b9c01eecb6dfb542711",
            "tokenizer.json": "297b13372ac43916285644fb9687add3cc62ee2a1adb60da3dc25cc94c1871fd",
        },
    ),
    "openai/whisper-small": (
        "973afd24965f72e36ca33b3055d56a652f456b4d",
        {
            "config.json": "e6a2b489da1b5aed65a8eb8d1e7466fa867ad5643a8bc138ba708bd56b2875c4",
            "generation_config.json": "71565b8ef50d0bf7a1193ed4bbed195b94e70c18894d81bba2f1233dcec3ab53",
            "model.safetensors": "1d7734884874f1a1513ed9aa760a4f8e97aaa02fd6d93a3a85d27b2ae9ca596b",
            "preprocessor_config.json": "9b5cd03a36fbb8a627c64d98a5b5b126ead95a77720723944487311f0110b666",
            "tokenizer.json": "27fc476bfe7f17299480be2273fc0608e4d5a99aba2ab5dec5374b4482d1a566",
        },
    ),
    "openai/whisper-base": (
        "e37978b90ca9030d5170a5c07aadb050351a65bb",
        {
            "config.json": "a153c53883a6799b6f056b4a8d1a515c9926d03994682ba88a7616618d7da0c1",
            "generation_config.json": "444b3f636d2fff89dd9ecf549e2a085b61f7ff0fa0246d4628bac6a3b8cc9ba4",
            "model.safetensors": "07cadb9f25677c8d50df603e66a98fbd842cce45047139baeb16e6219a1e807b",
            "preprocessor_config.json": "9b5cd03a36fbb8a627c64d98a5b5b126ead95a77720723944487311f0110b666",
            "tokenizer.json": "27fc476bfe7f17299480be2273fc0608e4d5a99aba2ab5dec5374b4482d1a566",
        },
    ),
    "openai/whisper-tiny": (
        "169d4a4341b33bc18d8881c4b69c2e104e1cc0af",
        {
            "config.json": "ffdccec4f3211f4c63310f2b7098f309fe70f3952cedc5e4d11e43f5b2379b98",
            "generation_config.json": "a5d5325911f16e74001a72fa13d6e208eee51548f994646de1f4b4cc8b35b512",
            "model.safetensors": "7ebd0e69e78190ffe1438491fa05cc1f5c1aa3a4c4db3bc1723adbb551ea2395",
            "preprocessor_config.json": "9b5cd03a36fbb8a627c64d98a5b5b126ead95a77720723944487311f0110b666",
            "tokenizer.json": "27fc476bfe7f17299480be2273fc0608e4d5a99aba2ab5dec5374b4482d1a566",
        },
    ),
}
YUNET = "opencv/face_detection_yunet", "face_detection_yunet_2023mar.onnx"
YUNET_SHA256 = "8f2383e4dd3cfbb4553ea8718107fc0423210dc964f9f4280604804ed2552fa4"
# The recogniser reads these beside the weights.
WHISPER_SETTINGS = ["tokenizer.json", "preprocessor_config.json"]
# These run in processes of their own, so that their libraries never mix with the pack's.
BRIEF_ERRORS = "import sys; sys.excepthook = lambda _, error, __: print(error, file=sys.stderr)\n"
FETCH = """
import huggingface_hub as hub
print(hub.snapshot_download(sys.argv[1], revision=sys.argv[2], allow_patterns=sys.argv[3:]))
"""
# YuNet works at any size of picture, but its file declares one.
ANY_SIZE = """
import onnx
model = onnx.load(sys.argv[1])
height, width = model.graph.input[0].type.tensor_type.shape.dim[2:]
height.dim_param, width.dim_param = "height", "width"
for output in model.graph.output:
    output.type.tensor_type.ClearField("shape")
model.graph.ClearField("value_info")
onnx.save(model, sys.argv[2])
"""


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, help="made if it is missing; a half that is in it is replaced")
    parser.add_argument("--only", choices=["speech", "faces"], help="make one half, and leave the other as it is")
    parser.add_argument(
        "--speech",
        default=WHISPER,
        metavar="NAME_OR_FOLDER",
        help="a Whisper on the model hub or in a folder, as safetensors or for CTranslate2 (default: %(default)s)",
    )
    parser.add_argument("--faces", metavar="FILE", help=f"YuNet as ONNX (default: {YUNET[0]} on the model hub)")
    options = parser.parse_args()
    if not Path(PYTHON).exists():
        sys.exit(f"pack: {PYTHON} is missing: install the packages python3 and python3-pip")
    if not Path(PYTHON).samefile(sys.executable) or not sys.flags.no_site:
        # Without the system's own libraries, none of them can stand in for one that the pack lacks.
        os.execv(PYTHON, [PYTHON, "-IBS", *sys.argv])
    # The console runs the pack as another user.
    os.umask(0o022)
    pack = options.folder.resolve()
    if pack.is_dir() and any(pack.iterdir()) and not (pack / "SHA256SUMS").exists():
        sys.exit(f"pack: {pack} holds other files, which the confined programs could read: name a new folder")
    pack.mkdir(parents=True, exist_ok=True)
    (pack / "SHA256SUMS").touch()
    failures = []
    for half, program, fill in [("speech", "recognise", speech), ("faces", "find-faces", faces)]:
        if options.only in (None, half):
            try:
                make(pack / half, program, fill, getattr(options, half))
                say(f"{pack / program} is ready")
            except Exception as error:
                failures.append(f"pack: {program} was not made: {error}")
    files = sorted(file for file in pack.rglob("*") if file.is_file() and file != pack / "SHA256SUMS")
    (pack / "SHA256SUMS").write_text("".join(f"{digest(file)}  {file.relative_to(pack)}\n" for file in files))
    sys.exit("\n".join(failures) or None)


def make(half: Path, program: str, fill: Callable[[Path, Any], dict[str, str]], source: str | None) -> None:
    """Builds a half aside. Its program is put in place last, and only after it has passed its check."""
    pack = half.parent
    with tempfile.TemporaryDirectory(prefix=".unfinished-", dir=pack) as scratch:
        new, script = Path(scratch, half.name), Path(scratch, program)
        new.mkdir()
        licences = "".join(f"{name}: {licence}\n" for name, licence in fill(new, source).items())
        (new / "LICENCES.txt").write_text(f"{licences}\nThe libraries' own notices are below lib.\n")
        # A confined program cannot write bytecode, and a copy of the folder may change the files' times.
        run(PYTHON, "-Im", "compileall", "-qq", "--invalidation-mode=unchecked-hash", "-s", scratch, new / "lib")
        shutil.copyfile(Path(__file__).with_name(program.replace("-", "_") + ".py"), script)
        script.chmod(0o755)
        run(script, "--check")
        (pack / program).unlink(missing_ok=True)
        if half.exists():
            shutil.rmtree(half)
        new.rename(half)
        script.rename(pack / program)


def speech(half: Path, name: str) -> dict[str, str]:
    source, model = Path(name), half / "model"
    # The hub takes a name in any case.
    is_pinned = not source.is_dir() and name.lower() in WHISPERS
    if is_pinned:
        source = download_pinned(name.lower(), half.parent)
    elif not source.is_dir():
        say(f"no digest is pinned for {name}, so the hub or its mirror is trusted for what it sends")
        files = ["config.json", "generation_config.json", "model.safetensors", "model.bin", "vocabulary.*"]
        source = download(name, "main", files + WHISPER_SETTINGS, half.parent, "--speech FOLDER")
    if not any((source / weights).is_file() for weights in ["model.bin", "model.safetensors"]):
        raise ValueError(f"{name} has neither model.safetensors nor model.bin: name a Whisper model with --speech")
    install(half / "lib", "--no-deps", *SPEECH_LIBRARIES)
    # The hub's cache may hold more files than those that were compared.
    if not is_pinned and (source / "model.bin").is_file():
        shutil.copytree(source, model, copy_function=shutil.copyfile, ignore=shutil.ignore_patterns(".*"))
        model.chmod(0o755)
    else:
        say("converting the model to int8, which takes a minute or two")
        sys.path.insert(0, str(half / "lib"))
        convert(source, model)
    licence = "MIT, or Apache-2.0 where its card says so" if name.startswith("openai/whisper-") else "ask its maker"
    return {name: licence} | SPEECH_LIBRARIES


def faces(half: Path, file: str | None) -> dict[str, str]:
    if file:
        source = Path(file)
    else:
        source = download(YUNET[0], "main", [YUNET[1]], half.parent, "--only faces --faces FILE") / YUNET[1]
    is_known = digest(source) == YUNET_SHA256
    if not file and not is_known:
        raise ValueError(f"{source} is not the file that was tested; if you trust it, name it with --faces")
    install(half.parent / "editor", ONNX_EDITOR)
    environment = os.environ | {"PYTHONPATH": str(half.parent / "editor")}
    try:
        run(PYTHON, "-Sc", BRIEF_ERRORS + ANY_SIZE, source, half / "yunet.onnx", env=environment)
    except ChildProcessError as error:
        raise ValueError(f"{source} is not an ONNX model: name {YUNET[1]} with --faces") from error
    install(half / "lib", "--no-deps", *FACE_LIBRARIES)
    return {source.name: "MIT" if is_known else "ask its maker"} | FACE_LIBRARIES


def convert(source: Path, model: Path) -> None:
    """Writes Whisper's weights for CTranslate2, whose own converter would need gigabytes of PyTorch for this."""
    numpy, specs, tokenizers = map(importlib.import_module, ["numpy", "ctranslate2.specs", "tokenizers"])
    sizes, rules = (json.loads((source / name).read_text()) for name in ["config.json", "generation_config.json"])
    # A safetensors file is the length of a table, the table, and the numbers.
    raw = numpy.memmap(source / "model.safetensors", mode="r")
    start = 8 + int.from_bytes(raw[:8].tobytes(), "little")
    table = json.loads(raw[8:start].tobytes())

    def tensor(name: str) -> Any:
        entry = table[f"model.{name}"]
        if entry["dtype"] not in ("F16", "F32"):
            raise ValueError(f"the weights are {entry['dtype']}: convert them with ct2-transformers-converter first")
        numbers = raw[start:][slice(*entry["data_offsets"])].view(f"<f{int(entry['dtype'][1:]) // 8}")
        return numpy.array(numbers).reshape(entry["shape"])

    def norm(to: Any, name: str) -> None:
        to.gamma, to.beta = tensor(f"{name}.weight"), tensor(f"{name}.bias")

    def linear(to: Any, *names: str) -> None:
        weights = [tensor(f"{name}.weight") for name in names]
        # Whisper's keys have no bias.
        zeros = numpy.zeros(len(weights[0]), weights[0].dtype)
        to.weight = numpy.concatenate(weights)
        to.bias = numpy.concatenate([zeros if name.endswith("k_proj") else tensor(f"{name}.bias") for name in names])

    def attention(to: Any, name: str, groups: list[list[str]]) -> None:
        norm(to.layer_norm, f"{name}_layer_norm")
        for joined, group in zip(to.linear, groups, strict=True):
            linear(joined, *(f"{name}.{part}_proj" for part in group))

    sides = ["encoder", "decoder"]
    spec = specs.WhisperSpec(*(sizes[f"{side}_{what}"] for side in sides for what in ["layers", "attention_heads"]))
    for side in sides:
        stack = getattr(spec, side)
        stack.position_encodings.encodings = tensor(f"{side}.embed_positions.weight")
        norm(stack.layer_norm, f"{side}.layer_norm")
        for index, layer in enumerate(stack.layer):
            name = f"{side}.layers.{index}"
            attention(layer.self_attention, f"{name}.self_attn", [["q", "k", "v"], ["out"]])
            if side == "decoder":
                attention(layer.attention, f"{name}.encoder_attn", [["q"], ["k", "v"], ["out"]])
            norm(layer.ffn.layer_norm, f"{name}.final_layer_norm")
            linear(layer.ffn.linear_0, f"{name}.fc1")
            linear(layer.ffn.linear_1, f"{name}.fc2")
    linear(spec.encoder.conv1, "encoder.conv1")
    linear(spec.encoder.conv2, "encoder.conv2")
    spec.decoder.embeddings.weight = tensor("decoder.embed_tokens.weight")
    spec.decoder.projection.weight = tensor("decoder.embed_tokens.weight")

    known = tokenizers.Tokenizer.from_file(str(source / "tokenizer.json")).get_vocab()
    # Older tokenizers leave out the tokens for times, which come last.
    times = [f"<|{step / 50:.2f}|>" for step in range(sizes["vocab_size"] - len(known))]
    spec.register_vocabulary(sorted(known, key=known.get) + times)
    spec.config.suppress_ids, spec.config.suppress_ids_begin = rules["suppress_tokens"], rules["begin_suppress_tokens"]
    spec.config.lang_ids = sorted(rules.get("lang_to_id", {}).values())
    spec.config.alignment_heads = rules["alignment_heads"]
    spec.validate()
    spec.optimize(quantization="int8_float32")
    model.mkdir()
    spec.save(str(model))
    for name in WHISPER_SETTINGS:
        shutil.copyfile(source / name, model / name)


def download_pinned(name: str, scratch: Path) -> Path:
    revision, digests = WHISPERS[name]
    source = download(name, revision, list(digests), scratch, "--speech FOLDER")
    for file, pinned in digests.items():
        if (found := digest(source / file)) != pinned:
            raise ValueError(
                f"{source / file} is not the file that was pinned: its SHA-256 is {found}, not {pinned}. "
                f"Delete {source.parent.parent} and try another mirror; if you trust it, name its folder with --speech"
            )
    return source


def download(name: str, revision: str, files: list[str], scratch: Path, option: str) -> Path:
    """Fetches into the hub's usual cache, so that a second try need not fetch again."""
    install(scratch / "hub", HUB_CLIENT)
    say(f"downloading {name}")
    environment = os.environ | {"PYTHONPATH": str(scratch / "hub")}
    try:
        return Path(run(PYTHON, "-Sc", BRIEF_ERRORS + FETCH, name, revision, *files, env=environment))
    except ChildProcessError as error:
        remedy = f"check the name, set HF_ENDPOINT to a mirror, or fetch the model elsewhere and pass {option}"
        raise OSError(f"the model hub did not give {name}, for the reason above: {remedy}") from error


def install(to: Path, *packages: str) -> None:
    say(f"installing {', '.join(name for name in packages if '==' in name)}")
    try:
        options = ["--quiet", "--no-compile", "--no-warn-conflicts", "--only-binary=:all:"]
        run(PYTHON, "-Im", "pip", "install", *options, "--target", to, *packages)
    except ChildProcessError as error:
        remedy = "it needs python3-pip, Python 3.11 or later, and PyPI or a mirror in PIP_INDEX_URL"
        raise OSError(f"pip failed, for the reason above: {remedy}") from error
    shutil.rmtree(to / "bin", ignore_errors=True)


def run(*command: str | Path, env: dict[str, str] | None = None) -> str:
    done = subprocess.run(command, stdout=subprocess.PIPE, text=True, env=env)
    if done.returncode:
        raise ChildProcessError(f"{Path(command[0]).name} failed, for the reason above")
    return done.stdout.strip()


def digest(path: Path) -> str:
    with path.open("rb") as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def say(step: str) -> None:
    print(f"pack: {step}", file=sys.stderr)


if __name__ == "__main__":
    try:
        main()
    except OSError as failure:
        sys.exit(f"pack: {failure}")
    except KeyboardInterrupt:
        sys.exit("pack: stopped; run it again to finish the folder")
