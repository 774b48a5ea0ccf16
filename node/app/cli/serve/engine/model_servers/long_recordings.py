"""Hears long recordings in blocks, because faster-whisper takes 50 MB for each minute before it hears the first word. Where a
block ends within a sentence, the next one begins with that sentence."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

import numpy as np
from faster_whisper import WhisperModel
from faster_whisper.transcribe import Segment

SAMPLES_PER_SECOND = 16_000
BLOCK_SECONDS = 300
# Whisper hears this much at one time, so no segment is longer.
WINDOW_SECONDS = 30
# The text before a block that helps Whisper to go on in the same way.
MAX_EARLIER_CHARS = 400


def transcribe(model: WhisperModel, sound: np.ndarray, wishes: dict[str, Any]) -> tuple[str, Iterator[Segment]]:
    """The language, and what is said. The second part is computed as it is taken."""
    first, info = model.transcribe(block(sound, 0), **wishes)
    return info.language, segments(model, sound, {**wishes, "language": info.language}, first)


def segments(model: WhisperModel, sound: np.ndarray, wishes: dict[str, Any], first: Any) -> Iterator[Segment]:
    start = 0.0
    number = 0
    found = first
    while True:
        is_last = (start + BLOCK_SECONDS) * SAMPLES_PER_SECOND >= len(sound)
        following = start + BLOCK_SECONDS
        earlier = ""
        waiting = None
        for segment in found:
            if waiting is not None:
                yield waiting
                earlier += waiting.text
            number += 1
            waiting = moved(segment, start, number)
        if waiting is not None:
            if is_last or waiting.end < following - WINDOW_SECONDS or waiting.start <= start:
                yield waiting
            else:
                # It may go on after the end of this block.
                following = waiting.start
                number -= 1
        if is_last:
            return
        start = following
        prompt = {"initial_prompt": earlier[-MAX_EARLIER_CHARS:]} if earlier else {}
        found, _ = model.transcribe(block(sound, start), **{**wishes, **prompt})


def block(sound: np.ndarray, start: float) -> np.ndarray:
    first = int(start * SAMPLES_PER_SECOND)
    return sound[first : first + BLOCK_SECONDS * SAMPLES_PER_SECOND]


def moved(segment: Segment, seconds: float, number: int) -> Segment:
    words = segment.words
    if words:
        words = [replace(word, start=word.start + seconds, end=word.end + seconds) for word in words]
    return replace(segment, id=number, start=segment.start + seconds, end=segment.end + seconds, words=words)
