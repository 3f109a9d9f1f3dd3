#!/usr/bin/env python3
"""A speech recogniser for STRONGROOM_RECOGNISER: takes a WAV file of 16 kHz, and prints WebVTT.

It needs the packages torch and transformers. WHISPER_MODEL is a folder or a name on the model hub,
and WHISPER_LANGUAGE the language that is spoken. The sound does not leave this machine.
"""

import importlib
import os
import sys
import wave

RATE = 16_000


def position(seconds: float) -> str:
    ms = round(seconds * 1000)
    return f"{ms // 3_600_000:02}:{ms // 60_000 % 60:02}:{ms // 1000 % 60:02}.{ms % 1000:03}"


def main() -> None:
    numpy, transformers = (importlib.import_module(name) for name in ("numpy", "transformers"))
    model = os.environ.get("WHISPER_MODEL", "openai/whisper-large-v3-turbo")
    listen = transformers.pipeline("automatic-speech-recognition", model=model)
    with wave.open(sys.argv[1]) as sound:
        samples = numpy.frombuffer(sound.readframes(sound.getnframes()), "<i2").astype("float32") / 32768
    options = {"language": os.environ.get("WHISPER_LANGUAGE", "zh"), "task": "transcribe"}
    heard = listen({"raw": samples, "sampling_rate": RATE}, return_timestamps=True, generate_kwargs=options)
    print("WEBVTT\n")
    for chunk in heard["chunks"]:
        start, end = chunk["timestamp"]
        words = " ".join(chunk["text"].split()).replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")
        if words:
            end = max(end or len(samples) / RATE, start + 0.1)
            print(f"{position(start)} --> {position(end)}\n{words}\n")


if __name__ == "__main__":
    main()
