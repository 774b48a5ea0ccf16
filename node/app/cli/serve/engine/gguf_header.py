"""The header of a GGUF file: the model's metadata, and where its tensors are."""

import io
import re
import struct
from collections.abc import Callable
from typing import Any, NamedTuple

# The types of values, by their numbers in the file.
NUMBERS = dict(enumerate("BbHhIif?")) | {10: "Q", 11: "q", 12: "d"}
TEXT, LIST = 8, 9
# A header does not state its length, so it is downloaded in steps.
STEP_BYTES = 256 << 10


class Parser:
    def __init__(self, read: Callable[[int], bytes]) -> None:
        self.read = read

    def number(self, code: str) -> Any:
        return struct.unpack(f"<{code}", self.read(struct.calcsize(f"<{code}")))[0]

    def value(self, kind: int) -> Any:
        if kind == TEXT:
            return self.read(self.number("Q")).decode("utf-8", "replace")
        if kind == LIST:
            of, length = self.number("I"), self.number("Q")
            return [self.value(of) for _ in range(length)]
        return self.number(NUMBERS[kind])


def read_header(path: str) -> dict[str, Any]:
    """The values by name, such as `llama.block_count`."""
    with open(path, "rb") as file:
        if file.read(16)[:4] != b"GGUF":
            return {}
        parser, found = Parser(file.read), {}
        for _ in range(parser.number("Q")):
            name = parser.value(TEXT)
            # The vocabulary follows, which is long. What comes after it is not needed.
            if name.startswith("tokenizer."):
                break
            found[name] = parser.value(parser.number("I"))
        return found


class Tensor(NamedTuple):
    # -1 outside the layers.
    layer: int
    path: str
    offset: int
    size: int


def read_tensors(read_range: Callable[[str, int, int], bytes], path: str, size: int) -> list[Tensor]:
    """A tensor's size is the distance to the next, whatever its quantization. Large tensors have no padding."""
    loaded = io.BytesIO()

    def read(length: int) -> bytes:
        at, end = loaded.tell(), loaded.seek(0, io.SEEK_END)
        if at + length > end:
            loaded.write(read_range(path, end, min(max(length, STEP_BYTES), size - end)))
        loaded.seek(at)
        return loaded.read(length)

    if read(8)[:4] != b"GGUF":
        raise ValueError(f"{path} is not a GGUF file")
    parser = Parser(read)
    count = parser.number("Q")
    values = {parser.value(TEXT): parser.value(parser.number("I")) for _ in range(parser.number("Q"))}
    places = []
    for _ in range(count):
        layer = re.match(r"blk\.(\d+)\.", parser.value(TEXT))
        # The shape and the type.
        read(8 * parser.number("I") + 4)
        places.append((parser.number("Q"), int(layer[1]) if layer else -1))
    start = loaded.tell() + -loaded.tell() % values.get("general.alignment", 32)
    places.sort()
    ends = [offset for offset, _ in places[1:]] + [size - start]
    return [Tensor(layer, path, start + offset, ends[at] - offset) for at, (offset, layer) in enumerate(places)]


class Header:
    def __init__(self, path: str) -> None:
        self.values = read_header(path)
        self.kind = self.values.get("general.architecture", "")

    def get(self, name: str, default: Any = 0) -> Any:
        return self.values.get(f"{self.kind}.{name}", default)

    @property
    def embeds(self) -> bool:
        """Whether the model turns texts into vectors or scores, and answers nothing."""
        return self.get("pooling_type") > 0

    @property
    def bytes_for_token(self) -> int:
        """What each token of a context takes. Some models need less."""
        heads = self.get("attention.head_count", 1)
        each = self.get("embedding_length") // max(1, heads if isinstance(heads, int) else max(heads))
        length = self.get("attention.key_length", each) + self.get("attention.value_length", each)
        kept = self.get("attention.head_count_kv", heads)
        layers = self.get("block_count")
        return 2 * length * (sum(kept) if isinstance(kept, list) else kept * layers)
