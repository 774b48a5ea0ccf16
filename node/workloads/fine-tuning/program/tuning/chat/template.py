"""A model's chat template, in TRL's version for training if TRL has one."""

from __future__ import annotations

import copy
import re
from datetime import datetime
from typing import Any

from .conversation import Conversation

Span = tuple[int, int]  # The start and the end of a part of a text.

DATE_CALL = re.compile(r"""strftime_now\(\s*(['"])(.*?)\1\s*\)""")


class ChatTemplate:
    def __init__(self, tokenizer: Any, source: str, date: datetime) -> None:
        """`date` replaces today's date, which would change the examples of a run that continues tomorrow."""
        training_source = _training_source(tokenizer, source)
        self.has_masks = training_source is not None
        self.source = _with_date(training_source or source, date)
        self._original = _with_date(source, date)
        self._tokenizer = tokenizer

    def render(self, conversation: Conversation) -> str:
        return self._apply(self.source, conversation, add_generation_prompt=False)

    def prompt(self, conversation: Conversation, at: int) -> str:
        """The text before the message at this position."""
        return self._apply(self.source, conversation.until(at), add_generation_prompt=True)

    def engine_prompt(self, conversation: Conversation, at: int) -> str:
        """Engines use the original template, which may drop parts of earlier answers that TRL's version keeps."""
        try:
            return self._apply(self._original, conversation.until(at), add_generation_prompt=True)
        except TypeError:  # Some originals cannot render arguments that are objects.
            return self.prompt(conversation, at)

    def render_with_spans(self, conversation: Conversation) -> tuple[str, list[Span]]:
        """Also returns the parts that the model generates. Needs `has_masks`."""
        from transformers.utils.chat_template_utils import render_jinja_template

        [text], [spans] = render_jinja_template(
            [conversation.messages],
            tools=conversation.tools,
            chat_template=self.source,
            return_assistant_tokens_mask=True,
            **{**self._tokenizer.special_tokens_map, **conversation.variables},
        )
        return text, spans

    def _apply(self, source: str, conversation: Conversation, add_generation_prompt: bool) -> str:
        return self._tokenizer.apply_chat_template(
            conversation.messages,
            tools=conversation.tools,
            chat_template=source,
            tokenize=False,
            add_generation_prompt=add_generation_prompt,
            **conversation.variables,
        )


def _with_date(source: str, date: datetime) -> str:
    return DATE_CALL.sub(lambda call: call[1] + date.strftime(call[2]) + call[1], source)


def _training_source(tokenizer: Any, source: str) -> str | None:
    """TRL's version, which marks what the model generates. A model's own marks often include parts of the prompt."""
    try:
        from trl.chat_template_utils import get_training_chat_template
    except ModuleNotFoundError:  # The user's own requirements may lack TRL.
        return None
    # Of a model's several templates, TRL would look only at the default one.
    chosen = copy.copy(tokenizer)
    chosen.chat_template = source
    try:
        return get_training_chat_template(chosen, require_prefix_preservation=False)
    except ValueError:  # TRL does not know it.
        return None
