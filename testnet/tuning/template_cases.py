"""Conversations for every chat template, each as people write it and as transformers documents it."""

from __future__ import annotations

import json
from typing import Any, NamedTuple

Message = dict[str, Any]

PARAMETERS = {"type": "object", "properties": {"city": {"type": "string", "description": "Its name."}}, "required": ["city"]}
FUNCTION = {"name": "weather", "description": "Reports the weather.", "parameters": PARAMETERS}
TOOLS = [{"type": "function", "function": FUNCTION}]
ARGUMENTS = {"city": "Tromsø"}


class Case(NamedTuple):
    example: dict[str, Any]  # For Swarm.
    messages: list[Message]  # For TRL.
    tools: list[Any] | None = None


def _say(role: str, content: str | None, **more: Any) -> Message:
    return {"role": role, "content": content, **more}


def _same(*messages: Message) -> Case:
    return Case({"messages": list(messages)}, list(messages))


def _call(arguments: Any, call_id: str) -> list[Any]:
    return [{"id": call_id, "type": "function", "function": {"name": "weather", "arguments": arguments}}]


SYSTEM, QUESTION, ANSWER = _say("system", "Be brief."), _say("user", "Who goes there?"), _say("assistant", "A pirate.")
SECOND_QUESTION, SECOND_ANSWER = _say("user", "Which ship?"), _say("assistant", "The Pearl.")
THOUGHT = {**ANSWER, "reasoning_content": "Honesty pays."}
FORECAST = _say("assistant", "It snows.")
CALL = _say("assistant", "", tool_calls=_call(ARGUMENTS, "call00001"))
TOOL_USE = [QUESTION, CALL, _say("tool", "minus four", tool_call_id="call00001"), FORECAST]
OPENAI_CALL = _say("assistant", None, tool_calls=_call(json.dumps(ARGUMENTS), "call00001"))
LEGACY_CALL = _say("assistant", None, function_call={"name": "weather", "arguments": json.dumps(ARGUMENTS)})

CASES = {
    "plain": _same(QUESTION, ANSWER),
    "system": _same(SYSTEM, QUESTION, ANSWER),
    "developer": Case({"messages": [{**SYSTEM, "role": "developer"}, QUESTION, ANSWER]}, [SYSTEM, QUESTION, ANSWER]),
    "multi-turn": _same(QUESTION, ANSWER, SECOND_QUESTION, SECOND_ANSWER),
    "weight 0": _same(QUESTION, {**ANSWER, "weight": 0}, SECOND_QUESTION, SECOND_ANSWER),
    "reasoning": _same(QUESTION, THOUGHT),
    "multi-turn reasoning": _same(QUESTION, THOUGHT, SECOND_QUESTION, {**SECOND_ANSWER, "reasoning_content": "Name it."}),
    "tool call": Case({"messages": [QUESTION, OPENAI_CALL], "tools": TOOLS}, [QUESTION, CALL], TOOLS),
    "tool result": Case({"messages": [QUESTION, OPENAI_CALL, *TOOL_USE[2:]], "tools": TOOLS}, TOOL_USE, TOOLS),
    "function_call": Case({"messages": [QUESTION, LEGACY_CALL], "functions": [FUNCTION]}, [QUESTION, CALL], TOOLS),
    "tool call with weight 0": Case(
        {"messages": [QUESTION, {**OPENAI_CALL, "weight": 0}, *TOOL_USE[2:]], "tools": TOOLS},
        [QUESTION, {**CALL, "weight": 0}, *TOOL_USE[2:]],
        TOOLS,
    ),
}
