"""Turns one example into tokens and labels."""

from __future__ import annotations

import contextlib
from datetime import datetime
from itertools import groupby, repeat
from typing import Any, NamedTuple

from transformers import AutoConfig, GenerationConfig

from .batches import IGNORED, Row
from .chat.conversation import read_conversation
from .chat.renderer import Rendered, Renderer
from .chat.template import ChatTemplate

MAX_SHOWN_CHARACTERS = 600


class Token(NamedTuple):
    number: int
    start: int  # In the text.
    end: int


class Encoder:
    def __init__(self, tokenizer: Any, date: datetime, row_per_answer: bool = False) -> None:
        self._row_per_answer = row_per_answer
        self._tokenizer = tokenizer
        self._date = date
        self._renderers: dict[str, Renderer] = {}
        self._warnings: set[str] = set()
        # Engines start a plain prompt with BOS if the tokenizer does. Chat templates have their own.
        self._bos = [token for token in tokenizer("")["input_ids"][:1] if token == tokenizer.bos_token_id]

    def encode(self, example: dict[str, Any]) -> list[Row]:
        if example.get("messages") is not None:
            return self._encode_conversation(example)
        if example.get("completion") is not None:
            return [self._encode_plain(example["prompt"], example["completion"])]
        return [self._encode_plain("", example["text"])]

    def show(self, row: Row) -> str:
        """The row as text, with ⟦ and ⟧ around what is learned."""
        shown = ""
        for is_learned, pairs in groupby(zip(*row), key=lambda pair: pair[1] != IGNORED):
            text = self._tokenizer.decode([token for token, _ in pairs])
            if len(text) > MAX_SHOWN_CHARACTERS:
                text = f"{text[: MAX_SHOWN_CHARACTERS // 2]} […] {text[-MAX_SHOWN_CHARACTERS // 2 :]}"
            shown += f"⟦{text}⟧" if is_learned else text
        return shown

    def _encode_plain(self, prompt: str, completion: str) -> Row:
        eos = self._tokenizer.eos_token
        text = prompt + completion.removesuffix(eos) + eos
        tokens, labels = self._encode_text(Rendered(text, [(len(prompt), len(text))]), joins_spaces=False)
        bos = [] if tokens[:1] == self._bos else self._bos
        return bos + tokens, [IGNORED] * len(bos) + labels

    def _encode_conversation(self, example: dict[str, Any]) -> list[Row]:
        conversation = read_conversation(example)
        if not conversation.messages:
            return []
        # A model can have another template for conversations with tools.
        source = self._tokenizer.get_chat_template(tools=conversation.tools)
        if source not in self._renderers:
            template = ChatTemplate(self._tokenizer, source, self._date)
            self._renderers[source] = Renderer(template, _stop_tokens(self._tokenizer), self._row_per_answer, self._warn)
        return [self._encode_text(text, joins_spaces=True) for text in self._renderers[source].render(conversation)]

    def _encode_text(self, rendered: Rendered, joins_spaces: bool) -> Row:
        """Tokenizes the whole text, since SentencePiece would begin each part with a space.

        An answer must begin with a new token, as it does in an engine. With `joins_spaces`, as in TRL, that token may
        include a space that ends the prompt.
        """
        text = rendered.text
        tokens = self._tokenize(text, 0, len(text))
        if self._tokenizer.is_fast:
            boundaries = {0, *(token.end for token in tokens)}
            inside_token = [at for at, _ in rendered.learned if at not in boundaries]
            cuts = [at for at in inside_token if not (joins_spaces and text[at - 1] == " ")]
        else:
            cuts = [at for span in rendered.learned for at in span]
        if cuts:
            tokens = [token for start, end in zip([0, *cuts], [*cuts, len(text)]) for token in self._tokenize(text, start, end)]
        is_learned = bytearray(len(text))
        for start, end in rendered.learned:
            is_learned[start:end] = b"\1" * (end - start)
        # Tokenizers that trim offsets give a space no characters.
        labels = [number if any(is_learned[min(start, end - 1) : end]) else IGNORED for number, start, end in tokens]
        return [token.number for token in tokens], labels

    def _tokenize(self, text: str, start: int, end: int) -> list[Token]:
        has_offsets = self._tokenizer.is_fast
        encoded = self._tokenizer(text[start:end], add_special_tokens=False, return_offsets_mapping=has_offsets, verbose=False)
        offsets = encoded["offset_mapping"] if has_offsets else repeat((0, end - start))
        return [Token(number, start + first, start + last) for number, (first, last) in zip(encoded["input_ids"], offsets)]

    def _warn(self, warning: str) -> None:
        if warning not in self._warnings:
            self._warnings.add(warning)
            print(f"warning: {warning}", flush=True)


def _stop_tokens(tokenizer: Any) -> list[str]:
    """The tokens at which engines end an answer."""
    tokens = [tokenizer.eos_token_id]
    for kind in (GenerationConfig, AutoConfig):
        with contextlib.suppress(OSError):  # Not every model has a generation config.
            ids = getattr(kind.from_pretrained(tokenizer.name_or_path), "eos_token_id", None)
            tokens += ids if isinstance(ids, list) else [ids]
    return sorted({text for token in tokens if token is not None and (text := tokenizer.decode([token]))})
