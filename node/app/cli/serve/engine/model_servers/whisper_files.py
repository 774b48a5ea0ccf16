"""Converts Whisper's models to the files of CTranslate2, which faster-whisper runs. CTranslate2's own converter needs PyTorch
and Transformers, which would be most of what a provider has to install. So it gets the weights as numpy reads them.

    python -m model_servers.whisper_files MODEL_FOLDER NEW_FOLDER NUMBERS
"""

import json
import re
import shutil
import sys
from collections.abc import Iterator
from itertools import count
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import numpy as np
from ctranslate2.converters.transformers import WhisperLoader
from safetensors import safe_open
from tokenizers import Tokenizer

TOKENIZER = "tokenizer.json"
# What faster-whisper reads beside the weights.
COPIED = [TOKENIZER, "preprocessor_config.json"]


class Weights:
    """A part of a model, with the attributes that it has in PyTorch."""

    def __init__(self, tensors: dict[str, np.ndarray], name: str) -> None:
        self.tensors = tensors
        self.name = name

    def __getattr__(self, name: str) -> Any:
        full = f"{self.name}.{name}"
        if full in self.tensors:
            return self.tensors[full]
        if any(each.startswith(f"{full}.") for each in self.tensors):
            return Weights(self.tensors, full)
        raise AttributeError(full)

    def __iter__(self) -> Iterator["Weights"]:
        for layer in count():
            if not hasattr(self, str(layer)):
                return
            yield getattr(self, str(layer))


class NumpyLoader(WhisperLoader):
    def set_linear(self, spec: Any, module: Any, quant_type: Any = None) -> None:
        """The original asks Transformers what kind of layer it is. Whisper has only one."""
        spec.weight = module.weight
        if hasattr(module, "bias"):
            spec.bias = module.bias


def is_converted(folder: Path) -> bool:
    return (folder / "model.bin").exists()


def convert(folder: Path, target: Path, numbers: str) -> None:
    """@param numbers how the new files store weights, such as `int8`"""
    config = settings(folder, "config.json")
    tensors: dict[str, np.ndarray] = {}
    for file in folder.glob("*.safetensors"):
        with safe_open(file, framework="numpy") as weights:
            tensors.update({name: weights.get_tensor(name) for name in weights.keys()})
    if not tensors:
        sys.exit("this model has no safetensors files, which Whisper is converted from")
    model = Weights(tensors, "model")
    generation = folder / "generation_config.json"
    parts = SimpleNamespace(
        config=config,
        generation_config=settings(folder, generation.name) if generation.exists() else None,
        name_or_path="",
        model=model,
        # Words are read and written with the same weights.
        proj_out=SimpleNamespace(weight=model.decoder.embed_tokens.weight),
    )
    spec = NumpyLoader()(parts, vocabulary(folder / TOKENIZER))
    spec.validate()
    spec.optimize(quantization=numbers)
    target.mkdir(parents=True, exist_ok=True)
    spec.save(str(target))
    for name in COPIED:
        if (folder / name).exists():
            shutil.copy(folder / name, target)


def settings(folder: Path, name: str) -> SimpleNamespace:
    return SimpleNamespace(**json.loads((folder / name).read_text()))


def vocabulary(file: Path) -> SimpleNamespace:
    if not file.exists():
        sys.exit(f"this model has no {file.name}, which Whisper needs")
    tokens = Tokenizer.from_file(str(file)).get_vocab()
    languages = [token for token in tokens if re.fullmatch(r"<\|[a-z]{2,3}\|>", token)]
    return SimpleNamespace(
        get_vocab=lambda: tokens, additional_special_tokens=languages, convert_tokens_to_ids=tokens.__getitem__
    )


if __name__ == "__main__":
    convert(Path(sys.argv[1]), Path(sys.argv[2]), sys.argv[3])
