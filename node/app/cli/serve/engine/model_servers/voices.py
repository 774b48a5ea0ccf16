"""The voices of a model: those of Piper, each in a file of its own, or those of Kokoro."""

import json
import re
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path

import numpy as np
from onnxruntime import InferenceSession, SessionOptions

from .api import threads

# Numbers from -1 to 1, and how many there are in a second.
Sound = tuple[np.ndarray, int]
# Speaks a text, sentence by sentence. 2 is twice as fast.
Speak = Callable[[str, float], Iterator[Sound]]

# Kokoro's voices begin with a letter for their language. espeak-ng reads these languages as Kokoro learned them.
KOKORO_LANGUAGES = {"a": "en-us", "b": "en-gb", "e": "es", "f": "fr-fr", "h": "hi", "i": "it", "p": "pt-br"}
KOKORO_SPEEDS = (0.5, 2.0)
KOKORO_PAUSE_SECONDS = 0.25
SENTENCE = re.compile(r"(?<=[.!?…])\s+|\n+")


def find_voices(folder: Path) -> dict[str, Speak]:
    configs = sorted(folder.rglob("*.onnx.json"))
    return {name: speak for config in configs for name, speak in piper(config).items()} if configs else kokoro(folder)


def session(model: Path) -> InferenceSession:
    options = SessionOptions()
    options.intra_op_num_threads = threads()
    return InferenceSession(str(model), options, providers=["CPUExecutionProvider"])


def piper(file: Path) -> dict[str, Speak]:
    """One voice, or one for each speaker whom the model knows."""
    from piper import PiperVoice, SynthesisConfig
    from piper.config import PiperConfig

    config = PiperConfig.from_dict(json.loads(file.read_text()))
    voice = PiperVoice(session(file.with_suffix("")), config)
    name = file.name.removesuffix(".onnx.json")

    def speaker(number: int | None) -> Speak:
        def speak(text: str, speed: float) -> Iterator[Sound]:
            wishes = SynthesisConfig(speaker_id=number, length_scale=config.length_scale / speed)
            return ((part.audio_float_array, part.sample_rate) for part in voice.synthesize(text, wishes))

        return speak

    speakers = {f"{name}-{each}": speaker(number) for each, number in config.speaker_id_map.items()}
    return {name: speaker(None), **(speakers if len(speakers) > 1 else {})}


def kokoro(folder: Path) -> dict[str, Speak]:
    from kokoro_onnx import SAMPLE_RATE, Kokoro

    models = sorted(folder.rglob("*.onnx"))
    styles = {
        file.stem: np.fromfile(file, "<f4").reshape(-1, 1, 256)
        for file in sorted(folder.glob("voices/*.bin"))
        if file.stem[0] in KOKORO_LANGUAGES
    }
    if not models or not styles:
        sys.exit("this model has no voices: Piper's have a file .onnx.json, and Kokoro's are in the directory voices")
    vocabulary = {"vocab": json.loads((folder / "tokenizer.json").read_text())["model"]["vocab"]}
    with tempfile.NamedTemporaryFile(suffix=".npz") as file:
        np.savez(file, **styles)
        file.flush()
        model = Kokoro.from_session(session(models[0]), file.name, vocab_config=vocabulary)

    def speaker(name: str) -> Speak:
        def speak(text: str, speed: float) -> Iterator[Sound]:
            pace = min(max(speed, KOKORO_SPEEDS[0]), KOKORO_SPEEDS[1])
            for sentence in filter(re.compile(r"\w").search, SENTENCE.split(text)):
                numbers, rate = model.create(sentence, styles[name], pace, KOKORO_LANGUAGES[name[0]])
                yield np.append(numbers, np.zeros(int(rate * KOKORO_PAUSE_SECONDS), numbers.dtype)), SAMPLE_RATE

        return speak

    return {name: speaker(name) for name in styles}
