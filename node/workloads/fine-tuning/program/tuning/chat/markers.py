"""Adds a unique word to each part of a conversation. A template's output then shows which parts it has left out."""

from __future__ import annotations

import copy
from typing import NamedTuple

from .conversation import Conversation
from .dialect import END_THINK

TOOLS_MARKER = "swarm_tools_marker"


class Marker(NamedTuple):
    word: str
    at: int  # The position of its message.
    part: str
    is_context: bool  # Whether later prompts need it. Templates may shorten earlier answers.


def with_markers(conversation: Conversation) -> tuple[Conversation, list[Marker]]:
    """Empty parts get no marker, since templates treat them differently."""
    marked = copy.deepcopy(conversation)
    markers: list[Marker] = []

    def mark(at: int, part: str) -> str:
        is_context = part == "tool calls" or marked.messages[at]["role"] != "assistant"
        markers.append(Marker(f"swarm_{len(markers)}_marker", at, part, is_context))
        return markers[-1].word

    for at, message in enumerate(marked.messages):
        reasoning, end, content = message["content"].rpartition(END_THINK)
        if end and message["role"] == "assistant":
            reasoning += mark(at, "reasoning")
        message["content"] = reasoning + end + content + (mark(at, "content") if content.strip() else "")
        if message.get("reasoning_content"):
            message["reasoning_content"] += mark(at, "reasoning")
        for call in message.get("tool_calls", []):
            call["function"]["name"] += mark(at, "tool calls")
    if marked.tools:
        marked.tools[0]["function"]["name"] += TOOLS_MARKER
    return marked, markers
