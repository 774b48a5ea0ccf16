"""Writes sound as the files that OpenAI's API has, part by part."""

import io
from collections.abc import Iterator

import av
import numpy as np

# What players of bare samples (`pcm`) expect of OpenAI's API.
SAMPLES_PER_SECOND = 24_000
# The container and codec of each format, and what its files are.
FORMATS = {
    "mp3": ("mp3", "libmp3lame", "audio/mpeg"),
    "opus": ("ogg", "libopus", "audio/ogg"),
    "aac": ("adts", "aac", "audio/aac"),
    "flac": ("flac", "flac", "audio/flac"),
    "wav": ("wav", "pcm_s16le", "audio/wav"),
    "pcm": ("s16le", "pcm_s16le", "audio/pcm"),
}


class Unread(io.RawIOBase):
    """Keeps what was written until somebody takes it."""

    def __init__(self) -> None:
        self.parts: list[bytes] = []

    def writable(self) -> bool:
        return True

    def write(self, data: bytes) -> int:  # type: ignore[override]
        self.parts.append(bytes(data))
        return len(data)

    def take(self) -> bytes:
        taken = b"".join(self.parts)
        self.parts.clear()
        return taken


def encoded(sounds: Iterator[tuple[np.ndarray, int]], name: str) -> Iterator[bytes]:
    """@param sounds numbers from -1 to 1, with how many there are in a second"""
    container_format, codec, _ = FORMATS[name]
    # The beginning of these files says how long they are.
    is_whole = name in ("wav", "flac")
    output: Unread | io.BytesIO = io.BytesIO() if is_whole else Unread()
    with av.open(output, "w", format=container_format) as container:
        stream = container.add_stream(codec, rate=SAMPLES_PER_SECOND, layout="mono")
        for numbers, rate in sounds:
            frame = av.AudioFrame.from_ndarray(np.int16(np.clip(numbers, -1, 1) * 32767)[None, :], "s16", "mono")
            frame.sample_rate = rate
            container.mux(stream.encode(frame))
            if isinstance(output, Unread):
                yield output.take()
        container.mux(stream.encode(None))
    yield output.take() if isinstance(output, Unread) else output.getvalue()
