"""Seeds a worker's RPC cache, so that rank 0 does not have to upload its layers.

Rank 0 asks for each large tensor by its hash, and uploads it on a miss. The RPC server trusts the names of its cache
files. So the cache is new at each start, and a name is computed from the file's bytes: a damaged tensor is a miss.
"""

import os
import re
import tempfile
from pathlib import Path
from typing import Protocol

from gguf_header import read_tensors

# llama.cpp always uploads tensors up to this size.
HASH_THRESHOLD = 10 << 20


class Source(Protocol):
    def files(self) -> dict[str, int]: ...

    def read(self, path: str, offset: int, length: int) -> bytes: ...


class LocalFiles:
    """The whole model on this provider."""

    def __init__(self) -> None:
        self.folder = Path(os.environ["SWARM_DATA"], "model")

    def files(self) -> dict[str, int]:
        return {str(file): file.stat().st_size for file in self.folder.rglob("*") if file.is_file()}

    def read(self, path: str, offset: int, length: int) -> bytes:
        with open(path, "rb") as file:
            file.seek(offset)
            return file.read(length)


def model_files(source: Source) -> list[str]:
    """The parts of the first model, without the projector for images."""
    paths = sorted(path for path in source.files() if re.fullmatch(r"(?!.*mmproj).*\.gguf", Path(path).name.lower()))
    models = [re.sub(r"-\d{5}-of-\d{5}", "", path) for path in paths]
    return [path for path, model in zip(paths, models, strict=True) if model == models[0]]


def seed_cache(source: Source, shares: list[int], place: int) -> str:
    """Returns the value for LLAMA_CACHE, with the layers that `--tensor-split SHARES` gives to the share at `place`."""
    from fnv_c import fnv1a_64

    sizes = source.files()
    tensors = [tensor for path in model_files(source) for tensor in read_tensors(source.read, path, sizes[path])]
    # llama.cpp counts the output as one more layer.
    count = max(tensor.layer for tensor in tensors) + 2
    first, stop = (-(-count * sum(shares[:end]) // sum(shares)) for end in (place, place + 1))
    own = [tensor for tensor in tensors if first <= tensor.layer < stop and tensor.size > HASH_THRESHOLD]
    print(f"loading layers {first} to {stop - 1} ({sum(tensor.size for tensor in own) >> 20} MiB)", flush=True)
    folder = Path(tempfile.mkdtemp(dir=Path.home()), "rpc")
    folder.mkdir()
    for tensor in own:
        data = source.read(tensor.path, tensor.offset, tensor.size)
        (folder / f"{fnv1a_64(data):016x}").write_bytes(data)
    # The server would add the activations of every long prompt until the disk is full, and then trust a truncated file.
    folder.chmod(0o555)
    return str(folder.parent)
