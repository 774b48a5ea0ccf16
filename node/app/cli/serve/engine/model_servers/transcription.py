"""Turns speech into text with Whisper's models: OpenAI's /v1/audio/transcriptions and /v1/audio/translations.

    python -m model_servers.transcription OWNER/MODEL [FLAG…]
"""

import subprocess
import sys
import tempfile
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any, BinaryIO

import av
import numpy as np
from faster_whisper import WhisperModel, decode_audio
from faster_whisper.transcribe import Segment
from starlette.datastructures import UploadFile
from starlette.responses import PlainTextResponse, Response

from . import whisper_files
from .api import arguments, model_folder, serve, threads
from .events import event_stream
from .fields import ApiError, Fields
from .long_recordings import SAMPLES_PER_SECOND, transcribe
from .subtitles import srt, vtt
from .turns import Turns

# What OpenAI says of each segment.
DETAILS = ["id", "seek", "start", "end", "text", "tokens", "temperature"]
DETAILS += ["avg_logprob", "compression_ratio", "no_speech_prob"]
FORMATS = ["json", "text", "srt", "verbose_json", "vtt"]
# Larger models get weights of 8 bits, since CPUs would be too slow otherwise.
LARGE_BYTES = 1_000_000_000


class Transcription:
    def __init__(self, model: WhisperModel, beams: int, most_minutes: float) -> None:
        self.model = model
        self.beams = beams
        self.most_minutes = most_minutes
        self.turns = Turns()

    async def transcribe(self, fields: Fields) -> Response | dict[str, Any]:
        return await self.answer(fields, "transcribe")

    async def translate(self, fields: Fields) -> Response | dict[str, Any]:
        """Into English."""
        return await self.answer(fields, "translate")

    async def answer(self, fields: Fields, task: str) -> Response | dict[str, Any]:
        written = fields.choice("response_format", FORMATS, "json")
        with_words = "word" in granularities(fields)
        if with_words and written != "verbose_json":
            raise ApiError("word timestamps need the response_format 'verbose_json'", param="timestamp_granularities")
        wishes = {
            "task": task,
            "language": self.language(fields),
            "initial_prompt": fields.text("prompt") or None,
            "word_timestamps": with_words,
            "beam_size": self.beams,
        }
        # Whisper tries higher temperatures by itself if a text makes no sense.
        if temperature := fields.number("temperature", 0, 0, 1):
            wishes["temperature"] = temperature
        is_streamed = fields.yes("stream")
        recording = fields.required("file", "a recording")
        if not isinstance(recording, UploadFile):
            raise fields.wrong("file", "a recording, as a file in a form")
        sound = await self.turns.run(lambda: self.read(recording.file))
        usage = {"type": "duration", "seconds": round(len(sound) / SAMPLES_PER_SECOND)}
        language, heard = await self.turns.run(lambda: transcribe(self.model, sound, wishes))
        parts = self.turns.each(heard)
        if is_streamed and written in ("json", "text"):
            return event_stream(events(parts, usage))
        found = [part async for part in parts]
        text = "".join(part.text for part in found).strip()
        if written == "json":
            return {"text": text, "usage": usage}
        if written == "verbose_json":
            known = {"task": task, "language": language, "duration": len(sound) / SAMPLES_PER_SECOND, "text": text}
            return {**known, **in_detail(found, with_words), "usage": usage}
        return PlainTextResponse({"srt": srt, "vtt": vtt}[written](found) if written != "text" else f"{text}\n")

    def language(self, fields: Fields) -> str | None:
        return fields.choice("language", self.model.supported_languages, "en") if fields.text("language") else None

    def read(self, file: BinaryIO) -> np.ndarray:
        try:
            # Sizes in bytes say little: an hour of speech can have 10 MB or 600.
            with av.open(file, "r", metadata_errors="ignore") as container:
                minutes = (container.duration or 0) / av.time_base / 60
            if minutes <= self.most_minutes:
                file.seek(0)
                return decode_audio(file, SAMPLES_PER_SECOND)
        except (av.FFmpegError, IndexError, ValueError) as error:
            reason = getattr(error, "strerror", None) or error
            raise ApiError(f"'file' is not a readable audio file: {reason}", param="file") from error
        raise ApiError(
            f"the recording is {minutes:.0f} minutes long, and the limit is {self.most_minutes:g}: send it in parts",
            param="file",
            status=413,
        )


def granularities(fields: Fields) -> list[str]:
    given = fields.values.get("timestamp_granularities", ["segment"])
    rows = given if isinstance(given, list) else [given]
    if not all(row in ("word", "segment") for row in rows):
        raise fields.wrong("timestamp_granularities", "'word', 'segment' or both")
    return rows


async def events(parts: AsyncIterator[Segment], usage: dict[str, Any]) -> AsyncIterator[dict[str, Any]]:
    text = ""
    async for part in parts:
        delta = part.text if text else part.text.lstrip()
        text += delta
        yield {"type": "transcript.text.delta", "delta": delta}
    yield {"type": "transcript.text.done", "text": text, "usage": usage}


def in_detail(segments: list[Segment], with_words: bool) -> dict[str, Any]:
    words = [
        {"word": word.word.strip(), "start": word.start, "end": word.end}
        for segment in segments
        for word in segment.words or []
    ]
    return {
        "segments": [{name: getattr(segment, name) for name in DETAILS} for segment in segments],
        **({"words": words} if with_words else {}),
    }


def load(folder: Path, numbers: str | None) -> WhisperModel:
    if whisper_files.is_converted(folder):
        return WhisperModel(str(folder), device="cpu", compute_type=numbers or "default", cpu_threads=threads())
    size = sum(file.stat().st_size for file in folder.glob("*.safetensors"))
    chosen = numbers or ("int8" if size > LARGE_BYTES else "float32")
    # In jobs, /tmp is in memory, and the working directory on the disk.
    with tempfile.TemporaryDirectory(dir=".") as converted:
        # The converter's memory is free again when it has ended.
        converter = [sys.executable, "-m", whisper_files.__spec__.name, str(folder), converted, chosen]
        if subprocess.run(converter, check=False).returncode != 0:
            sys.exit("this model cannot be converted for faster-whisper")
        return WhisperModel(converted, device="cpu", compute_type=chosen, cpu_threads=threads())


def main() -> None:
    parser = arguments(__doc__)
    parser.add_argument("--numbers", choices=["float32", "int8"], help="int8 is faster and slightly less accurate")
    parser.add_argument("--beams", type=int, default=1, help="5 is slower and slightly more accurate")
    parser.add_argument("--minutes", type=float, default=120, help="maximum recording length")
    given = parser.parse_args()
    answers = Transcription(load(model_folder(), given.numbers), given.beams, given.minutes)
    serve(
        given.model,
        {"/v1/audio/transcriptions": answers.transcribe, "/v1/audio/translations": answers.translate},
    )


if __name__ == "__main__":
    main()
