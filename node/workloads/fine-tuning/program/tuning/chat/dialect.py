"""Templates differ in how they want roles, reasoning and tool calls. This finds out, and adapts conversations."""

from __future__ import annotations

import json
import re
from dataclasses import replace
from functools import cached_property
from typing import Any

from .conversation import Conversation, Message, short_call_id
from .template import ChatTemplate

THINK, END_THINK = "<think>", "</think>"
OPEN_REASONING = re.compile(rf"{THINK}\s*\Z")
# A model whose prompt opens the reasoning writes only the closing tag, on a line of its own.
INLINE_REASONING = re.compile(rf"\s*(?:{THINK}(.*?)|((?:(?!{THINK}).)*?)\n){END_THINK}\s*(.*)", re.DOTALL)
TAGGED_RESULT = re.compile(r"\s*<tool_response>\s*(.*?)\s*</tool_response>\s*", re.DOTALL)
QUESTION = {"role": "user", "content": "?"}


class Dialect:
    def __init__(self, template: ChatTemplate) -> None:
        self._template = template
        answer = {"role": "assistant", "reasoning_content": "[reasoning]", "content": "[content]"}
        text = self._try(Conversation([QUESTION, answer]).with_thinking())
        self.has_reasoning_field = "[reasoning]" in text
        self._writes_opening = re.search(rf"{THINK}\s*\[content\]", text) is not None

    def adapt(self, conversation: Conversation) -> Conversation:
        conversation = replace(conversation, messages=self._adapt_calls(self._adapt_roles(conversation.messages)))
        has_reasoning = any(_split_reasoning(conversation.messages[at])[0] for at in conversation.answers())
        if has_reasoning and conversation.variables.get("enable_thinking") is False:
            raise ValueError("it has reasoning, but sets enable_thinking to false; remove one of them")
        if has_reasoning:
            conversation = self._in_thinking_mode(conversation)
        if self.has_reasoning_field:
            return replace(conversation, messages=[self._with_reasoning_field(each) for each in conversation.messages])
        return conversation

    def with_inline_reasoning(self, conversation: Conversation, positions: list[int]) -> Conversation:
        """If the template has no field for it, the content of these answers must close the reasoning that a prompt opens."""
        if self.has_reasoning_field or not OPEN_REASONING.search(self.first_prompt(conversation)):
            return conversation
        for at in positions:
            conversation = self._inline_reasoning(conversation, at)
        return conversation

    def first_prompt(self, conversation: Conversation) -> str:
        """Skips a greeting, since some templates have no prompt without a question."""
        roles = [message["role"] for message in conversation.messages]
        answers = conversation.answers()
        at = next((at for at in answers if "user" in roles[:at]), answers[-1])
        return self._template.prompt(conversation, at) if at > 0 else ""

    def _in_thinking_mode(self, conversation: Conversation) -> Conversation:
        """Turns thinking on, if the model is a hybrid that has it off by default."""
        prompt = self.first_prompt(conversation)
        if '"reasoning_effort": "none"' in prompt:  # Mistral's switch.
            return conversation.with_defaults(reasoning_effort="high")
        switched = (conversation.with_defaults(**{name: True}) for name in ("enable_thinking", "thinking"))
        return next((each for each in switched if self.first_prompt(each) != prompt), conversation)

    def _adapt_roles(self, messages: list[Message]) -> list[Message]:
        """Engines treat `developer` as `system`, unless the template knows that role."""
        if re.search(r"""['"]developer['"]""", self._template.source):
            return messages
        adapted: list[Message] = []
        for message in messages:
            if message["role"] != "developer":
                adapted.append(message)
            elif adapted and adapted[-1]["role"] == "system":
                adapted[-1] = {**adapted[-1], "content": f"{adapted[-1]['content']}\n\n{message['content']}"}
            else:
                adapted.append({**message, "role": "system"})
        return adapted

    def _with_reasoning_field(self, message: Message) -> Message:
        if message["role"] != "assistant":
            return message
        reasoning, content = _split_reasoning(message)
        # Without the field, a template that knows the closing tag cuts an answer that mentions it in two.
        has_field = reasoning or (END_THINK in content and END_THINK in self._template.source)
        return {**message, "content": content, **({"reasoning_content": reasoning} if has_field else {})}

    def _inline_reasoning(self, conversation: Conversation, at: int) -> Conversation:
        opening = at > 0 and OPEN_REASONING.search(self._template.prompt(conversation, at))
        if not opening:
            return conversation
        reasoning, content = _split_reasoning(conversation.messages[at])
        space = opening[0].removeprefix(THINK)
        inline = f"{'' if self._writes_opening else opening[0]}{reasoning}{space}{END_THINK}{space * 2}{content}"
        return conversation.with_message(at, content=inline, reasoning_content=None)

    def _adapt_calls(self, messages: list[Message]) -> list[Message]:
        if "<tool_response>" in self._template.source:
            messages = [_without_result_tags(message) for message in messages]
        if not any("tool_calls" in message for message in messages):
            return messages
        return _with_call_style(messages, **self._call_style)

    @cached_property
    def _call_style(self) -> dict[str, bool]:
        call = {"id": "call_1", "type": "function", "function": {"name": "f", "arguments": {"key": "value"}}}
        messages: list[Message] = [QUESTION, {"role": "assistant", "content": "", "tool_calls": [call]}]
        for style in ({}, {"short_ids": True}, {"string_arguments": True}):
            text = self._try(Conversation(_with_call_style(messages, **style)))
            # A template that expects a string prints an object in Python's syntax.
            if "value" in text and "{'key': " not in text:
                return style
        return {}

    def _try(self, conversation: Conversation) -> str:
        try:
            return self._template.render(conversation)
        except Exception:  # A template can raise anything.
            return ""


def _split_reasoning(message: Message) -> tuple[str, str]:
    """Returns the reasoning and the content."""
    inline = INLINE_REASONING.fullmatch(message["content"])
    reasoning, content = ((inline[1] or inline[2] or "").strip(), inline[3]) if inline else ("", message["content"])
    return message.get("reasoning_content") or reasoning, content


def _without_result_tags(message: Message) -> Message:
    """Datasets in Hermes's format have the tags that a template adds."""
    tagged = message["role"] == "tool" and TAGGED_RESULT.fullmatch(message["content"])
    return {**message, "content": tagged[1]} if tagged else message


def _with_call_style(messages: list[Message], short_ids: bool = False, string_arguments: bool = False) -> list[Message]:
    ids: dict[str, str] = {}

    def id_of(given: str) -> str:
        return ids.setdefault(given, short_call_id(len(ids) + 1)) if short_ids else given

    def styled(call: dict[str, Any]) -> dict[str, Any]:
        function = call["function"]
        if string_arguments:
            function = {**function, "arguments": json.dumps(function["arguments"], ensure_ascii=False)}
        return {**call, "id": id_of(call["id"]), "function": function}

    adapted = [dict(message) for message in messages]
    for message in adapted:
        if "tool_calls" in message:
            message["tool_calls"] = [styled(call) for call in message["tool_calls"]]
        if "tool_call_id" in message:
            message["tool_call_id"] = id_of(message["tool_call_id"])
    return adapted
