"""Reads single tensors from a model's safetensors files, so that a member downloads only its own."""

from __future__ import annotations

import sys

import torch

from _swarm_weights import Weights, tensors

DTYPES = {"F32": torch.float32, "F16": torch.float16, "BF16": torch.bfloat16}


class Shards:
    def __init__(self, dataset: str) -> None:
        self._weights = Weights(dataset)
        self._tensors = {_text_name(name): stored for name, stored in tensors(self._weights).items()}
        self.folder = self._weights.small_files()

    def __contains__(self, name: str) -> bool:
        return _text_name(name) in self._tensors

    def read(self, name: str, shape: tuple[int, ...]) -> torch.Tensor:
        if name not in self:
            sys.exit(f"the model's files lack the tensor {name}")
        stored = self._tensors[_text_name(name)]
        if stored.dtype not in DTYPES or stored.shape != shape:
            sys.exit(f"{name} is {stored.dtype} {stored.shape}, but config.json implies floats {tuple(shape)}")
        data = bytearray()
        for chunk in self._weights.chunks(stored.file, stored.offset, stored.length):
            data += chunk
        return torch.frombuffer(data, dtype=DTYPES[stored.dtype]).view(shape)


def _text_name(name: str) -> str:
    """A multimodal model's files have `language_model.model`, where transformers has `model.language_model`."""
    return name.replace("language_model.", "")
