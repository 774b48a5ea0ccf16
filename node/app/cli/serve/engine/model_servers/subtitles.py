"""Subtitles as SubRip (.srt) and WebVTT (.vtt) files."""

from collections.abc import Iterable
from typing import Protocol


class Spoken(Protocol):
    """What was said from one second to another."""

    start: float
    end: float
    text: str


def srt(parts: Iterable[Spoken]) -> str:
    blocks = [
        f"{number}\n{clock(part.start, ',')} --> {clock(part.end, ',')}\n{line(part)}\n\n"
        for number, part in enumerate(parts, 1)
    ]
    return "".join(blocks)


def vtt(parts: Iterable[Spoken]) -> str:
    blocks = [f"{clock(part.start, '.')} --> {clock(part.end, '.')}\n{line(part)}\n\n" for part in parts]
    return "".join(["WEBVTT\n\n", *blocks])


def line(part: Spoken) -> str:
    # An arrow would begin another subtitle.
    return part.text.strip().replace("-->", "->")


def clock(seconds: float, point: str) -> str:
    whole, millis = divmod(round(seconds * 1000), 1000)
    return f"{whole // 3600:02}:{whole // 60 % 60:02}:{whole % 60:02}{point}{millis:03}"
