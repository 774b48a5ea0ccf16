"""Reads the scalars of TensorBoard's events."""

from __future__ import annotations

import os
import struct
from collections.abc import Iterator
from typing import Any

# By TensorFlow's DataType: the field with the value, and its format if it is packed instead.
_FLOATS = {1: ("float_val", "<f"), 2: ("double_val", "<d")}
# A record has its length and a checksum, the event, and another checksum.
_HEADER = struct.Struct("<Q4x")
_FOOTER_BYTES = 4
# Larger events are images and graphs.
_MAX_EVENT_BYTES = 1 << 16


def scalars_in(event: Any) -> Iterator[tuple[str, float]]:
    for value in event.summary.value:
        if value.HasField("simple_value"):
            yield value.tag, value.simple_value
        elif value.metadata.plugin_data.plugin_name == "scalars" and value.tensor.dtype in _FLOATS:
            field, packing = _FLOATS[value.tensor.dtype]
            packed = value.tensor.tensor_content
            numbers = struct.unpack_from(packing, packed) if packed else getattr(value.tensor, field)
            yield value.tag, numbers[0] if numbers else 0.0


class EventFile:
    """A file that is still being written."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._offset = 0

    def new_records(self) -> Iterator[bytes]:
        try:
            size = os.path.getsize(self._path)
            if size == self._offset:
                return
            with open(self._path, "rb") as file:
                while self._offset + _HEADER.size <= size:
                    file.seek(self._offset)
                    (length,) = _HEADER.unpack(file.read(_HEADER.size))
                    end = self._offset + _HEADER.size + length + _FOOTER_BYTES
                    if end > size:
                        return
                    self._offset = end
                    if length <= _MAX_EVENT_BYTES:
                        yield file.read(length)
        except OSError:
            # The program may delete its logs.
            return
