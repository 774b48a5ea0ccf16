"""Turns a file of examples into tokens and micro-batches."""

from __future__ import annotations

import codecs
import json
import sys
from collections.abc import Iterator
from typing import Any, NamedTuple

import torch

import swarm

IGNORED = -100  # The label of prompts and padding.
MICRO_BATCH_ROWS = 4

Row = tuple[list[int], list[int]]  # Tokens and their labels.


class MicroBatch(NamedTuple):
    tokens: torch.Tensor
    mask: torch.Tensor
    targets: torch.Tensor  # The label of each position's next token.


def lines_of(name: str) -> list[dict[str, Any]]:
    path = next(swarm.data.files(name))
    with open(path, "rb") as binary:
        is_utf16 = binary.read(2) in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)  # As PowerShell writes it.
    with open(path, encoding="utf-16" if is_utf16 else "utf-8") as file:
        # Files that were concatenated have several byte-order marks.
        lines = (line.lstrip("\ufeff").strip() for line in file)
        return [json.loads(line) for line in lines if line]


def text_of(message: dict[str, Any]) -> dict[str, Any]:
    """Templates take plain text, and the API also lists of parts."""
    content = message.get("content")
    if isinstance(content, list):
        message = {**message, "content": "".join(part.get("text", "") for part in content)}
    return message


def questions_and_answers(example: dict[str, Any], tokenizer: Any) -> Iterator[tuple[str, str]]:
    """Every answer of the assistant is learned, with all that was said before it."""
    if "messages" not in example:
        yield example["prompt"], example["completion"] + tokenizer.eos_token
        return
    messages = [text_of(message) for message in example["messages"]]
    render = lambda part, **more: tokenizer.apply_chat_template(part, tools=example.get("tools"), tokenize=False, **more)
    for at, message in enumerate(messages):
        if message["role"] != "assistant" or message.get("weight") == 0:
            continue
        before, whole = render(messages[:at], add_generation_prompt=True), render(messages[: at + 1])
        isprefix = whole.startswith(before)
        answer = whole[len(before) :] if isprefix else (message.get("content") or "") + tokenizer.eos_token
        if any(call.get("function", call)["name"] not in answer for call in message.get("tool_calls") or []):
            raise ValueError("its tool calls are lost; write them as text, or choose a model that supports tools")
        yield before, answer


def rows_of(name: str, tokenizer: Any, max_tokens: int) -> list[Row]:
    rows, truncated, skipped = [], 0, 0
    # Engines start a plain prompt with BOS if the tokenizer does. Chat templates have their own.
    bos = [token for token in tokenizer("")["input_ids"][:1] if token == tokenizer.bos_token_id]
    for number, example in enumerate(lines_of(name), 1):
        try:
            pairs = list(questions_and_answers(example, tokenizer))
        except Exception as error:  # A template can raise anything.
            sys.exit(f"{name} example {number} does not fit the model's chat template: {error}")
        for question, answer in pairs:
            asked, said = (tokenizer(text, add_special_tokens=False)["input_ids"] for text in (question, answer))
            if "messages" not in example and asked[:1] != bos:
                asked = bos + asked
            tokens, labels = asked + said, [IGNORED] * len(asked) + said
            if len(asked) < max_tokens and said:
                rows.append((tokens[:max_tokens], labels[:max_tokens]))
                truncated += len(tokens) > max_tokens
            elif said:
                skipped += 1
    if not rows:
        sys.exit(f"the {name} file has no answer of the assistant that fits into {max_tokens} tokens")
    if truncated or skipped:
        print(f"warning: {name} examples exceed {max_tokens} tokens: {truncated} truncated, {skipped} skipped", flush=True)
    return rows


def count_targets(rows: list[Row]) -> int:
    return sum(label != IGNORED for _, labels in rows for label in labels[1:])


def micro_batches(rows: list[Row], max_tokens: int) -> Iterator[MicroBatch]:
    """Groups rows of similar length, which need little padding."""
    group: list[Row] = []
    for row in sorted(rows, key=lambda row: len(row[0])):
        if len(group) == MICRO_BATCH_ROWS or group and (len(group) + 1) * len(row[0]) > max_tokens:
            yield _padded(group)
            group = []
        group.append(row)
    yield _padded(group)


def _padded(rows: list[Row]) -> MicroBatch:
    longest = max(len(tokens) for tokens, _ in rows)
    pad = lambda values, filler: torch.tensor([each + [filler] * (longest - len(each)) for each in values])
    return MicroBatch(
        tokens=pad([tokens for tokens, _ in rows], 0),
        mask=pad([[1] * len(tokens) for tokens, _ in rows], 0),
        targets=pad([labels[1:] for _, labels in rows], IGNORED),
    )
