"""Converts the PEFT adapter of `swarm serve --adapter` to GGUF, which llama.cpp applies to a model of any quantization.

`engines/adapter-files.ts` has checked that it is plain LoRA. llama.cpp refuses tensors that do not fit the model.
"""

import json
import math
import os
import re
import struct
import sys
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

from gguf_header import Header

# Other architectures may store their weights in another order, which would give wrong text without an error.
ARCHITECTURES = ("llama", "qwen2", "qwen3", "gemma", "gemma2", "gemma3", "phi3", "gpt2")
MODULES = {
    "self_attn.q_proj": "attn_q",
    "self_attn.k_proj": "attn_k",
    "self_attn.v_proj": "attn_v",
    "self_attn.o_proj": "attn_output",
    "self_attn.qkv_proj": "attn_qkv",
    "mlp.gate_up_proj": "ffn_up",
    "mlp.gate_proj": "ffn_gate",
    "mlp.up_proj": "ffn_up",
    "mlp.down_proj": "ffn_down",
    "attn.c_attn": "attn_qkv",
    "attn.c_proj": "attn_output",
    "mlp.c_fc": "ffn_up",
    "mlp.c_proj": "ffn_down",
}
MATRIX = re.compile(r"base_model\.model\.(?:(?:model\.|language_model\.)+layers|transformer\.h)\.(\d+)\.(.+)\.lora_([AB])\.weight")
TENSOR_TYPES = {"F32": 0, "F16": 1, "BF16": 30}
FLOAT, TEXT = 6, 8
ALIGNMENT = 32
USE_VLLM = "serve the model's safetensors with vLLM: add --gpus 1, or -- --max-model-len auto"


class Matrix(NamedTuple):
    name: str
    rows: int
    columns: int
    dtype: int
    data: bytes | memoryview


def adapter_for(model_files: Sequence[str]) -> str | None:
    """The path of the converted adapter, or None if the service has none."""
    if "MODEL_ADAPTER" not in os.environ:
        return None
    model = Header(model_files[0])
    if model.kind not in ARCHITECTURES:
        sys.exit(f"--adapter with llama.cpp supports {', '.join(ARCHITECTURES)}, but not {model.kind}; {USE_VLLM}")
    folder = Path(os.environ["SWARM_DATA"], "adapter")
    config = json.loads((folder / "adapter_config.json").read_bytes())
    stored = memoryview((folder / "adapter_model.safetensors").read_bytes())
    start = 8 + int.from_bytes(stored[:8], "little")
    tensors = json.loads(bytes(stored[8:start]))
    tensors.pop("__metadata__", None)
    matrices = [convert(name, info, stored[start:], model) for name, info in tensors.items()]
    # llama.cpp divides alpha by the rank, and rsLoRA by its square root.
    alpha = config["lora_alpha"] * (math.sqrt(config["r"]) if config.get("use_rslora") else 1)
    target = Path.home() / "adapter.gguf"
    write(target, model.kind, alpha, matrices)
    return str(target)


def convert(name: str, info: dict[str, Any], stored: memoryview, model: Header) -> Matrix:
    match = MATRIX.fullmatch(name)
    if match is None or match[2] not in MODULES or info["dtype"] not in TENSOR_TYPES:
        sys.exit(f"the adapter's {name} cannot be converted for llama.cpp; {USE_VLLM}")
    layer, module, side = int(match[1]), MODULES[match[2]], match[3].lower()
    rows, columns = info["shape"]
    layers, hidden = model.get("block_count"), model.get("embedding_length")
    if layer >= layers or (side == "a" and module not in ("attn_output", "ffn_down") and columns != hidden):
        sys.exit(
            f"the adapter does not match the model: {name} is {rows} x {columns}, "
            f"but the model has {layers} layers with a hidden size of {hidden}"
        )
    data: bytes | memoryview = stored[slice(*info["data_offsets"])]
    if model.kind == "llama" and side == "b" and module in ("attn_q", "attn_k"):
        heads = model.get("attention.head_count")
        data = interleave(data, rows, heads if module == "attn_q" else model.get("attention.head_count_kv", heads))
    return Matrix(f"blk.{layer}.{module}.weight.lora_{side}", rows, columns, TENSOR_TYPES[info["dtype"]], data)


def interleave(data: bytes | memoryview, rows: int, heads: int) -> bytes:
    """For rotary embeddings, a Llama GGUF alternates the rows of the two halves of each head."""
    size, head = len(data) // rows, rows // heads
    order = (row - row % head + row % head // 2 + row % 2 * (head // 2) for row in range(rows))
    return b"".join(data[row * size : (row + 1) * size] for row in order)


def write(target: Path, architecture: str, alpha: float, matrices: list[Matrix]) -> None:
    def text(value: str) -> bytes:
        return struct.pack("<Q", len(value)) + value.encode("ascii")

    fields = {"general.architecture": architecture, "general.type": "adapter", "adapter.type": "lora"}
    with target.open("wb") as file:
        file.write(b"GGUF" + struct.pack("<IQQ", 3, len(matrices), len(fields) + 1))
        for key, value in fields.items():
            file.write(text(key) + struct.pack("<I", TEXT) + text(value))
        file.write(text("adapter.lora.alpha") + struct.pack("<If", FLOAT, alpha))
        offset = 0
        for name, rows, columns, dtype, data in matrices:
            file.write(text(name) + struct.pack("<IQQIQ", 2, columns, rows, dtype, offset))
            offset += len(data) + -len(data) % ALIGNMENT
        for matrix in matrices:
            file.write(bytes(-file.tell() % ALIGNMENT))
            file.write(matrix.data)
