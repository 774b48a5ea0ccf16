"""Merges a LoRA adapter into a copy of a model's safetensors files, a block of rows at a time.

The copy keeps the original's tensor names, dtypes, config and tokenizer, so it loads wherever the original does.
`swarm serve --adapter` uses this file, and `swarm finetune --export` sends it to its job.
"""

from __future__ import annotations

import json
import math
import re
import shutil
import zlib
from collections import defaultdict
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple, Protocol

import torch
from safetensors.torch import load_file

SINGLE = "model.safetensors"
INDEX = "model.safetensors.index.json"
DESCRIPTION = re.compile(r"(additional_chat_templates/)?[^/]+(?<!\.index)\.(json|jinja|txt|model|tiktoken|py)|(LICENSE|NOTICE)[^/]*")
MATRIX = re.compile(r"base_model\.model\.(.+)\.lora_([AB])\.weight")
DTYPES = {"F32": torch.float32, "F16": torch.float16, "BF16": torch.bfloat16}
# How many bits of a float32's mantissa each lacks.
DROPPED_BITS = {"F32": 0, "F16": 13, "BF16": 16}
# These store their weights transposed. An adapter that was trained with QLoRA does not record that.
CONV1D_TYPES = ("gpt2", "gpt-sw3", "openai-gpt")
# transformers renames tensors when it loads them, and PEFT uses the new names.
WRAPPERS = re.compile(r"^((model|language_model|transformer|backbone)\.)+")
SYNONYMS = {"block_sparse_moe": "mlp", "router": "gate", "w1": "gate_proj", "w2": "down_proj", "w3": "up_proj"}
CHUNK_BYTES = 4 << 20
BLOCK_WEIGHTS = 4 << 20
# What a provider keeps free by default.
FREE_BYTES = 2 << 30
FREE_SHARE = 0.05


class MergeError(Exception):
    pass


class Source(Protocol):
    def files(self) -> dict[str, int]: ...

    def chunks(self, path: str, offset: int, length: int) -> Iterator[bytes]: ...


class Folder:
    def __init__(self, root: Path) -> None:
        self._root = root

    def files(self) -> dict[str, int]:
        found = (path for path in self._root.rglob("*") if path.is_file())
        return {path.relative_to(self._root).as_posix(): path.stat().st_size for path in found}

    def chunks(self, path: str, offset: int, length: int) -> Iterator[bytes]:
        with (self._root / path).open("rb") as file:
            file.seek(offset)
            for start in range(0, length, CHUNK_BYTES):
                yield file.read(min(CHUNK_BYTES, length - start))


class Stored(NamedTuple):
    name: str
    file: Path
    offset: int
    dtype: str
    shape: tuple[int, ...]


class Update(NamedTuple):
    """Adds `scale * left @ right` to a tensor."""

    tensor: Stored
    left: torch.Tensor
    right: torch.Tensor
    scale: float


def model_files(source: Source) -> dict[str, int]:
    """The sizes of the files that transformers loads. Weights in other formats would not be merged, so they are left out."""
    sizes = source.files()
    if SINGLE in sizes:
        weights = {SINGLE}
    elif INDEX in sizes:
        index = json.loads(b"".join(source.chunks(INDEX, 0, sizes[INDEX])))
        weights = {INDEX, *index["weight_map"].values()}
    else:
        raise MergeError(f"the model has no {SINGLE}; convert it with transformers' save_pretrained()")
    return {path: size for path, size in sizes.items() if path in weights or DESCRIPTION.fullmatch(path)}


def require_space(folder: Path, needed_bytes: int) -> None:
    disk = shutil.disk_usage(folder)
    usable = max(0, disk.free - max(FREE_BYTES, FREE_SHARE * disk.total))
    if needed_bytes > usable:
        raise MergeError(
            f"it needs {needed_bytes / 1e9:.1f} GB of disk space, but this provider has {usable / 1e9:.1f} GB; "
            "choose another with --only"
        )


def copy_model(source: Source, target: Path, *, headers_only: bool = False) -> None:
    """With `headers_only`, the weights are zeros that take no disk space."""
    for path, size in model_files(source).items():
        length = size
        if headers_only and path.endswith(".safetensors"):
            length = 8 + int.from_bytes(b"".join(source.chunks(path, 0, 8)), "little")
        (target / path).parent.mkdir(parents=True, exist_ok=True)
        with (target / path).open("wb") as file:
            file.writelines(source.chunks(path, 0, length))
            if headers_only:
                file.truncate(size)


def read_adapter(folder: Path) -> tuple[dict[str, torch.Tensor], dict[str, Any]]:
    return load_file(folder / "adapter_model.safetensors"), json.loads((folder / "adapter_config.json").read_bytes())


def merge(model: Path, adapter: Mapping[str, torch.Tensor], config: dict[str, Any]) -> None:
    """Changes the files in `model`."""
    for update in plan(model, adapter, config):
        _apply(update)


def plan(model: Path, adapter: Mapping[str, torch.Tensor], config: dict[str, Any]) -> list[Update]:
    """Raises MergeError unless every tensor of the adapter fits one of the model. Reads only shapes."""
    tensors = _stored_tensors(model)
    is_transposed = json.loads((model / "config.json").read_bytes()).get("model_type") in CONV1D_TYPES
    updates = []
    for module, (a, b) in _pairs(adapter).items():
        for name, left, right, scale in _products(module, a, b, config, tensors):
            found = tensors.get(_key(f"{name}.weight"), [])
            if len(found) != 1:
                raise MergeError(f"the model's files have {len(found)} tensors for the adapter's {name}")
            update = Update(found[0], right.T, left.T, scale) if is_transposed else Update(found[0], left, right, scale)
            _check(update)
            updates.append(update)
    return updates


def _key(name: str) -> str:
    return ".".join(SYNONYMS.get(part, part) for part in WRAPPERS.sub("", name).split("."))


def _stored_tensors(model: Path) -> dict[str, list[Stored]]:
    tensors = defaultdict(list)
    for path in sorted(model.glob("*.safetensors")):
        with path.open("rb") as file:
            size = int.from_bytes(file.read(8), "little")
            header = json.loads(file.read(size))
        header.pop("__metadata__", None)
        for name, entry in header.items():
            offset = 8 + size + entry["data_offsets"][0]
            tensors[_key(name)].append(Stored(name, path, offset, entry["dtype"], tuple(entry["shape"])))
    return dict(tensors)


def _pairs(adapter: Mapping[str, torch.Tensor]) -> dict[str, tuple[torch.Tensor, torch.Tensor]]:
    pairs = {}
    for name in adapter:
        match = MATRIX.fullmatch(name)
        a, b = (adapter.get(f"base_model.model.{match[1]}.lora_{side}.weight") if match else None for side in "AB")
        if match is None or a is None or b is None:
            raise MergeError(f"the adapter's {name} is not one of a pair of LoRA matrices")
        pairs[match[1]] = (a, b)
    return pairs


def _products(
    module: str, a: torch.Tensor, b: torch.Tensor, config: dict[str, Any], tensors: Mapping[str, object]
) -> Iterator[tuple[str, torch.Tensor, torch.Tensor, float]]:
    """The layers of the model's files that one pair of matrices changes, each with its factors and their scale."""
    experts = module.removesuffix(".base_layer")
    if not experts.endswith(".experts"):
        yield module, b, a, _scale(config, module, len(a))
        return
    # transformers stacks all experts into two tensors. PEFT wraps the adapter of the second around that of the first.
    has_second = any(name.endswith("down_proj") for name in config.get("target_parameters") or [])
    is_first = module != experts or not has_second
    count = sum(_key(f"{experts}.{expert}.down_proj.weight") in tensors for expert in range(len(a)))
    if count == 0:
        raise MergeError(
            f"the adapter trains {experts}, which the model's files do not store as separate experts; "
            "use PEFT's merge_and_unload()"
        )
    if len(a) % count != 0:
        raise MergeError(f"the model's {count} experts do not fit the adapter's {module}")
    rank = len(a) // count
    scale = _scale(config, f"{experts}.{'gate_up_proj' if is_first else 'down_proj'}", rank)
    layers = ("gate_proj", "up_proj") if is_first else ("down_proj",)
    for expert, right in enumerate(a.split(rank)):
        for layer, left in zip(layers, b[:, expert::count].chunk(len(layers)), strict=True):
            yield f"{experts}.{expert}.{layer}", left, right, scale


def _scale(config: dict[str, Any], name: str, rank: int) -> float:
    patterns = (config.get("alpha_pattern") or {}).items()
    alpha = next((value for key, value in patterns if re.fullmatch(rf"(.*\.)?({key})", name)), config["lora_alpha"])
    return float(alpha / (math.sqrt(rank) if config.get("use_rslora") else rank))


def _check(update: Update) -> None:
    tensor = update.tensor
    shape = (update.left.shape[0], update.right.shape[1])
    if tensor.dtype not in DTYPES or tensor.shape != shape:
        raise MergeError(f"the model's {tensor.name} is {tensor.dtype} {tensor.shape}, but the adapter needs floats {shape}")


def _apply(update: Update) -> None:
    tensor, left, right, scale = update
    dtype = DTYPES[tensor.dtype]
    columns = tensor.shape[1]
    right = right.float()
    position = tensor.offset
    # All replicas and stages round alike.
    generator = torch.Generator().manual_seed(zlib.crc32(tensor.name.encode()))
    with tensor.file.open("r+b") as file:
        for rows in left.split(max(1, BLOCK_WEIGHTS // columns)):
            file.seek(position)
            data = bytearray(file.read(len(rows) * columns * dtype.itemsize))
            # This shares its memory with `data`.
            weights = torch.frombuffer(data, dtype=dtype).view(len(rows), columns)
            merged = torch.addmm(weights.float(), rows.float(), right, alpha=scale)
            if not (merged.abs() <= torch.finfo(dtype).max).all():
                raise MergeError(f"the merged {tensor.name} has values that {tensor.dtype} cannot hold")
            weights.copy_(_round_stochastically(merged, DROPPED_BITS[tensor.dtype], generator))
            file.seek(position)
            position += file.write(data)


def _round_stochastically(values: torch.Tensor, bits: int, generator: torch.Generator) -> torch.Tensor:
    """Rounding to the nearest would undo each update below half a step, and most of an adapter's can be that small."""
    step = 1 << bits
    noise = torch.randint(step, values.shape, dtype=torch.int32, generator=generator)
    return ((values.view(torch.int32) + noise) & -step).view(torch.float32)
