"""Starts vLLM as one pipeline stage if the job was split, and unchanged otherwise.

    python vllm_split.py ends|everywhere vllm serve MODEL [FLAG…]

The first argument says on which stages vLLM allocates the embedding and the output layer.
"""

import json
import os
import re
import shutil
import sys
from pathlib import Path

LAYER = re.compile(r"model\.layers\.(\d+)\.")


def is_needed(name: str, own: range, layers: int, at_ends: bool, is_tied: bool) -> bool:
    """Unknown tensors are kept, since vLLM does not notice missing ones in a quantized model."""
    is_first, is_last = own.start == 0, own.stop == layers
    if layer := LAYER.match(name):
        return int(layer[1]) in own or int(layer[1]) >= layers
    if at_ends and name.startswith("model.embed_tokens."):
        return is_first or (is_last and is_tied)
    if at_ends and name.startswith("lm_head."):
        return is_last
    return True


def write_stage(directory: Path, own: range, layers: int, at_ends: bool) -> None:
    """Writes a model directory that has only this stage's tensors."""
    from _swarm_weights import Weights, tensors

    weights = Weights("model")
    without_weights = shutil.ignore_patterns("*.safetensors", "*.safetensors.index.json")
    shutil.copytree(weights.small_files(), directory, ignore=without_weights)
    is_tied = json.loads((directory / "config.json").read_bytes()).get("tie_word_embeddings", True)
    needed = {name: each for name, each in tensors(weights).items() if is_needed(name, own, layers, at_ends, is_tied)}
    entries, size = {}, 0
    for name, tensor in needed.items():
        entries[name] = {"dtype": tensor.dtype, "shape": tensor.shape, "data_offsets": [size, size + tensor.length]}
        size += tensor.length
    header = json.dumps(entries).encode()
    header += b" " * (-len(header) % 8)
    print(f"loading {len(own)} of {layers} layers ({size / 1e9:.1f} GB)", flush=True)
    with (directory / "model.safetensors").open("wb") as file:
        file.write(len(header).to_bytes(8, "little") + header)
        for tensor in needed.values():
            file.writelines(weights.chunks(tensor.file, tensor.offset, tensor.length))


def layers_of(partition: str) -> range:
    """This stage's layers."""
    counts = [int(count) for count in partition.split(",")]
    rank = int(os.environ["SWARM_NODE_RANK"])
    return range(sum(counts[:rank]), sum(counts[: rank + 1]))


def main() -> None:
    where, *command = sys.argv[1:]
    if partition := os.environ.get("SWARM_SPLIT_LAYERS"):
        # The home directory is on disk, and is not part of the result.
        directory = Path.home() / "stage"
        write_stage(directory, layers_of(partition), sum(map(int, partition.split(","))), where == "ends")
        command[command.index("serve") + 1] = str(directory)
        command = [sys.executable, str(Path(__file__).with_name("vllm_nodes.py")), *command]
        os.environ["VLLM_PP_LAYER_PARTITION"] = partition
    os.execvp(command[0], command)


if __name__ == "__main__":
    main()
