"""Reads texts aloud with the voices of Piper or Kokoro: OpenAI's /v1/audio/speech.

    python -m model_servers.speech OWNER/MODEL
"""

import base64
from collections.abc import AsyncIterator
from typing import Any

from starlette.responses import Response, StreamingResponse

from .api import arguments, model_folder, serve
from .events import event_stream
from .fields import ApiError, Fields
from .sound_files import FORMATS, encoded
from .turns import Turns
from .voices import Speak, find_voices

# Enough for a chapter. OpenAI takes 4,096.
MAX_CHARS = 100_000
# Programs that were made for OpenAI ask for one of these if nobody chooses another.
OPENAI_VOICES = "alloy ash ballad cedar coral echo fable marin nova onyx sage shimmer verse".split()


class Speech:
    def __init__(self, voices: dict[str, Speak]) -> None:
        self.voices = voices
        self.turns = Turns()

    async def answer(self, fields: Fields) -> Response:
        text = fields.text("input")
        if not any(char.isalnum() for char in text):
            raise fields.wrong("input", "a text with words")
        if len(text) > MAX_CHARS:
            raise fields.wrong("input", f"a text of at most {MAX_CHARS} characters")
        speak = self.voice(fields)
        speed = fields.number("speed", 1, 0.25, 4)
        written = fields.choice("response_format", list(FORMATS), "mp3")
        way = fields.choice("stream_format", ["audio", "sse"], "audio")
        parts = self.turns.each(encoded(speak(text, speed), written))
        # What goes wrong before the first sound can still be told as an error.
        first = await anext(parts)
        sound = chain(first, parts)
        if way == "sse":
            return event_stream(events(sound))
        return StreamingResponse(sound, media_type=FORMATS[written][2])

    def voice(self, fields: Fields) -> Speak:
        given = fields.values.get("voice", "alloy")
        # The newest clients send an object for voices of one's own.
        name = given.get("id") if isinstance(given, dict) else given
        if name in OPENAI_VOICES and name not in self.voices:
            return next(iter(self.voices.values()))
        if name not in self.voices:
            raise ApiError(f"there is no voice '{name}', only {', '.join(self.voices)}"[:2000], param="voice")
        return self.voices[name]


async def chain(first: bytes, parts: AsyncIterator[bytes]) -> AsyncIterator[bytes]:
    yield first
    async for part in parts:
        yield part


async def events(sound: AsyncIterator[bytes]) -> AsyncIterator[dict[str, Any]]:
    async for part in sound:
        yield {"type": "speech.audio.delta", "audio": base64.b64encode(part).decode()}
    yield {"type": "speech.audio.done"}


def main() -> None:
    given = arguments(__doc__).parse_args()
    voices = find_voices(model_folder())
    print("voices:", ", ".join(voices), flush=True)
    serve(given.model, {"/v1/audio/speech": Speech(voices).answer})


if __name__ == "__main__":
    main()
