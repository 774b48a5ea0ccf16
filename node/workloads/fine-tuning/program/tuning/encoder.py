"""Turns one example into tokens and labels."""

from __future__ import annotations

import contextlib
from datetime import datetime
from itertools import groupby
from typing import Any

from transformers import AutoConfig, GenerationConfig

from .batches import IGNORED, Row
from .chat.conversation import read_conversation
from .chat.renderer import Rendered, Renderer
from .chat.template import ChatTemplate

MAX_SHOWN_CHARACTERS = 600


class Encoder:
    def __init__(self, tokenizer: Any, date: datetime) -> None:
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
        asked, said = self._tokens(prompt), self._tokens(completion.removesuffix(eos) + eos)
        if (asked + said)[:1] != self._bos:
            asked = self._bos + asked
        return asked + said, [IGNORED] * len(asked) + said

    def _encode_conversation(self, example: dict[str, Any]) -> list[Row]:
        conversation = read_conversation(example)
        if not conversation.messages:
            return []
        # A model can have another template for conversations with tools.
        source = self._tokenizer.get_chat_template(tools=conversation.tools)
        if source not in self._renderers:
            template = ChatTemplate(self._tokenizer, source, self._date)
            self._renderers[source] = Renderer(template, _stop_tokens(self._tokenizer), self._warn)
        texts = self._renderers[source].render(conversation)
        return [self._encode_whole(text) if text.is_tokenized_whole else self._encode_parts(text) for text in texts]

    def _encode_whole(self, rendered: Rendered) -> Row:
        """As TRL does: a token is learned if any of its characters is."""
        is_learned = bytearray(len(rendered.text))
        for start, end in rendered.learned:
            is_learned[start:end] = b"\1" * (end - start)
        encoded = self._tokenizer(rendered.text, add_special_tokens=False, return_offsets_mapping=True, verbose=False)
        # Tokenizers that trim offsets give a space no characters.
        pairs = zip(encoded["input_ids"], encoded["offset_mapping"])
        labels = [token if any(is_learned[min(start, end - 1) : end]) else IGNORED for token, (start, end) in pairs]
        return encoded["input_ids"], labels

    def _encode_parts(self, rendered: Rendered) -> Row:
        """No token spans the end of a prompt, as in an engine."""
        tokens: list[int] = []
        labels: list[int] = []
        done = 0
        for start, end in rendered.learned:
            asked, said = self._tokens(rendered.text[done:start]), self._tokens(rendered.text[start:end])
            tokens += asked + said
            labels += [IGNORED] * len(asked) + said
            done = end
        return tokens, labels

    def _tokens(self, text: str) -> list[int]:
        return self._tokenizer(text, add_special_tokens=False, verbose=False)["input_ids"]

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
