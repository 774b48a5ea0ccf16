"""Locates the tensors of a safetensors model from its headers."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import NamedTuple

from .weights import Weights, WeightsError

SINGLE = "model.safetensors"
INDEX = "model.safetensors.index.json"
# The format's own limit.
MAX_HEADER_BYTES = 100_000_000


class Tensor(NamedTuple):
    file: str
    # From the start of the file.
    offset: int
    length: int
    # As safetensors names it, such as "BF16".
    dtype: str
    shape: tuple[int, ...]


def tensors(weights: Weights) -> dict[str, Tensor]:
    """The model's tensors by name, in the order in which they are stored."""
    found: dict[str, Tensor] = {}
    for file in _shards(weights):
        for name, tensor in _header(weights, file):
            if name in found:
                raise WeightsError(f"the tensor {name} is in both {found[name].file} and {file}")
            found[name] = tensor
    return found


def _shards(weights: Weights) -> list[str]:
    """Prefers the files that transformers loads, since a repository may have the same weights twice."""
    files = weights.files()
    if SINGLE in files:
        return [SINGLE]
    if INDEX in files:
        return sorted(set(json.loads(weights.read(INDEX, 0, files[INDEX]))["weight_map"].values()))
    shards = [path for path in files if path.endswith(".safetensors") and "/" not in path]
    if not shards:
        raise WeightsError("the model has no .safetensors files: convert it with save_pretrained()")
    return shards


def _header(weights: Weights, file: str) -> Iterator[tuple[str, Tensor]]:
    size = int.from_bytes(weights.read(file, 0, 8), "little")
    if not 0 < size <= MAX_HEADER_BYTES:
        raise WeightsError(f"{file} is not a safetensors file")
    header = json.loads(weights.read(file, 8, size))
    header.pop("__metadata__", None)
    for name, entry in sorted(header.items(), key=lambda item: item[1]["data_offsets"]):
        start, end = entry["data_offsets"]
        yield name, Tensor(file, 8 + size + start, end - start, entry["dtype"], tuple(entry["shape"]))
