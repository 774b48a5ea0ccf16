"""One conversation, in the form that transformers documents for chat templates."""

from __future__ import annotations

import json
from dataclasses import dataclass, field, replace
from typing import Any

Message = dict[str, Any]

REASONING_KEYS = ("reasoning_content", "reasoning", "thinking")


@dataclass(frozen=True)
class Conversation:
    messages: list[Message]
    tools: list[dict[str, Any]] | None = None
    variables: dict[str, Any] = field(default_factory=dict)  # For the template, such as `enable_thinking`.

    def until(self, count: int) -> Conversation:
        return replace(self, messages=self.messages[:count])

    def with_message(self, at: int, **changes: Any) -> Conversation:
        """None removes a key."""
        changed = {key: value for key, value in {**self.messages[at], **changes}.items() if value is not None}
        return replace(self, messages=[*self.messages[:at], changed, *self.messages[at + 1 :]])

    def with_defaults(self, **variables: Any) -> Conversation:
        return replace(self, variables={**variables, **self.variables})

    def with_thinking(self) -> Conversation:
        """DeepSeek's templates have another name for the switch."""
        return self.with_defaults(enable_thinking=True, thinking=True)

    def answers(self) -> list[int]:
        """The positions of the messages that are learned."""
        return [at for at, each in enumerate(self.messages) if each["role"] == "assistant" and each.get("weight") != 0]


def read_conversation(example: dict[str, Any]) -> Conversation:
    """Leaves out the messages after the last answer, which change nothing that is learned."""
    tools = _parsed(example.get("tools") or example.get("functions")) or []
    conversation = Conversation(
        messages=_with_call_ids([_read_message(message) for message in example["messages"]]),
        tools=[tool if "function" in tool else {"type": "function", "function": tool} for tool in tools] or None,
        variables=example.get("chat_template_kwargs") or {},
    )
    return conversation.until(max(conversation.answers(), default=-1) + 1)


def short_call_id(number: int) -> str:
    """Mistral's templates accept only nine letters and digits."""
    return f"call{number:05d}"


def _read_message(given: Message) -> Message:
    converted = (*REASONING_KEYS, "tool_calls", "function_call")
    message = {key: value for key, value in given.items() if value is not None and key not in converted}
    message["content"] = _text_of(given.get("content") or "")
    if message["role"] == "function":
        message["role"] = "tool"
    if reasoning := next((given[key] for key in REASONING_KEYS if given.get(key)), None):
        message["reasoning_content"] = reasoning
    if calls := given.get("tool_calls") or given.get("function_call") and [given["function_call"]]:
        message["tool_calls"] = [_read_call(call) for call in calls]
    return message


def _text_of(content: str | list[dict[str, Any]]) -> str:
    if isinstance(content, str):
        return content
    if any(part.get("text") is None for part in content):
        raise ValueError("it has content other than text, such as an image")
    return "".join(part["text"] for part in content)


def _read_call(call: dict[str, Any]) -> dict[str, Any]:
    """OpenAI's `arguments` are a JSON string. Engines parse it before they render a prompt, and so must training."""
    function = call.get("function") or call
    arguments = _parsed(function.get("arguments")) or {}
    if not isinstance(arguments, dict):
        raise ValueError(f"the arguments of {function['name']} are no JSON object")
    return {"id": call.get("id"), "type": "function", "function": {"name": function["name"], "arguments": arguments}}


def _parsed(value: Any) -> Any:
    return json.loads(value) if value and isinstance(value, str) else value


def _with_call_ids(messages: list[Message]) -> list[Message]:
    """Some templates match a result with its call by id. Results without one answer the calls in order."""
    unanswered: list[str] = []
    count = 0
    for message in messages:
        if "tool_calls" in message:
            for call in message["tool_calls"]:
                count += 1
                call["id"] = call["id"] or short_call_id(count)
            unanswered = [call["id"] for call in message["tool_calls"]]
        elif message["role"] == "tool" and unanswered:
            message.setdefault("tool_call_id", unanswered.pop(0))
    return messages
