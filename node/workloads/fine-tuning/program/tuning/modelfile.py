"""Writes an Ollama Modelfile for a model.

Ollama's templates are in Go's syntax, and a model's are in Jinja. So the model's template renders a few conversations,
and the text between their messages becomes the Go template.
"""

from __future__ import annotations

import json
import re
from itertools import pairwise
from pathlib import Path
from typing import Any

from transformers import AutoTokenizer

GGUF_FILE = "model.gguf"
# From `generation_config.json`.
SAMPLING = ("temperature", "top_k", "top_p", "min_p")
PLACEHOLDER = "PLACEHOLDER"
# A conversation is a string of these letters. "n" is a system message that is not the first message.
ROLES = {"s": "system", "n": "system", "u": "user", "a": "assistant"}
# Many templates refuse these. The conversations of a group are used together or not at all.
UNUSUAL = (["au"], ["sau"], ["uanu", "unau", "uan"])
# Ollama separates reasoning from the answer by the tags that a template has around `.Thinking`.
THINKING_TAGS = "{{ if false }}<think>{{ .Thinking }}</think>{{ end }}"
# Sets $role to a letter of ROLES. A tool's result counts as the user's message.
GO_TEMPLATE = """{{- $last := "^" }}
{{- range $i, $_ := .Messages }}
{{- $role := "u" }}
{{- if eq .Role "assistant" }}{{ $role = "a" }}{{ end }}
{{- if eq .Role "system" }}{{ $role = "n" }}{{ if eq $i 0 }}{{ $role = "s" }}{{ end }}{{ end }}
%(between)s
{{- .Content }}%(thinking)s
{{- $last = $role }}
{{- end }}
{{- $role := "$" }}
%(end)s"""

# The text between two neighbours in a conversation, such as "ua". "^" is the start, and "$" the answer to be generated.
Layout = dict[str, str]


def modelfile(model: Path) -> str:
    tokenizer = AutoTokenizer.from_pretrained(model, local_files_only=True)
    config_file = model / "generation_config.json"
    generation = json.loads(config_file.read_bytes()) if config_file.exists() else {}
    lines = [f"FROM ./{GGUF_FILE}"]
    end_ids = generation.get("eos_token_id") or []
    stops = [tokenizer.eos_token, *tokenizer.convert_ids_to_tokens(end_ids if isinstance(end_ids, list) else [end_ids])]
    if not tokenizer.chat_template:
        lines.append('TEMPLATE "{{ .Prompt }}"')
    elif layout := layout_of(tokenizer):
        lines.append(f'TEMPLATE """{go_template(tokenizer, layout)}"""')
        if not _agrees(tokenizer, layout, "suau"):
            _warn("the Modelfile puts a system prompt into the first user message, unlike the model's chat template")
        stops.append(end_of_turn(tokenizer))
    else:
        _warn("the model's chat template cannot be written for Ollama, so add a TEMPLATE to the Modelfile")
    lines += [f'PARAMETER stop "{stop}"' for stop in dict.fromkeys(stops) if stop]
    lines += [f"PARAMETER {name} {generation[name]}" for name in SAMPLING if generation.get(name) is not None]
    # By default, Ollama penalizes repetition, which changes what the model has learned.
    lines.append(f"PARAMETER repeat_penalty {generation.get('repetition_penalty') or 1}")
    return "\n".join(lines) + "\n"


def layout_of(tokenizer: Any, **options: bool) -> Layout | None:
    """None if the text between messages depends on more than their roles."""
    layout = _gaps(tokenizer, "uau", **options)
    if not layout or not all(_agrees(tokenizer, layout, roles, **options) for roles in ("u", "uauau")):
        return None
    # Where the template has no answer, a system message joins the user's turn, which is empty before a greeting.
    system = _gaps(tokenizer, "suau", **options)
    if not system or not _agrees(tokenizer, system | layout, "suau", **options):
        system = {"^s": layout["^u"], "su": "\n\n"}
    layout = system | layout
    unusual = {
        "^a": layout["^u"] + layout["ua"],
        "sa": layout["su"] + layout["ua"],
        "s$": layout["su"] + layout["u$"],
        "an": layout["au"],
        "na": layout["ua"],
        "n$": layout["u$"],
        **dict.fromkeys(("un", "nu", "uu"), "\n\n"),
    }
    for group in UNUSUAL:
        found = [_gaps(tokenizer, roles, **options) for roles in group]
        if all(found):
            unusual |= {pair: text for gaps in found for pair, text in gaps.items()}
    return unusual | layout


def end_of_turn(tokenizer: Any) -> str | None:
    """The special token that follows the last answer. gpt-oss has another after earlier ones, and after its reasoning."""
    ending = (_between(tokenizer, "ua") or [""])[-1].lstrip()
    special = [token.content for token in tokenizer.added_tokens_decoder.values() if token.special]
    return max((token for token in special if ending.startswith(token)), key=len, default=None)


def go_template(tokenizer: Any, layout: Layout) -> str:
    thinking = layout_of(tokenizer, enable_thinking=True) or layout
    direct = layout_of(tokenizer, enable_thinking=False) or layout

    def case(pair: str) -> str:
        # As string literals, the texts keep their whitespace, braces and quotes.
        text, on, off = ("{{ %s }}" % json.dumps(each[pair], ensure_ascii=False) for each in (layout, thinking, direct))
        if on != off:
            text = "{{ if not $.IsThinkSet }}%s{{ else if $.Think }}%s{{ else }}%s{{ end }}" % (text, on, off)
        return '{{- if eq (print $last $role) "%s" }}%s{{ end }}' % (pair, text)

    return GO_TEMPLATE % {
        "between": "\n".join(case(pair) for pair in layout if not pair.endswith("$")),
        "end": "\n".join(case(pair) for pair in layout if pair.endswith("$")),
        "thinking": THINKING_TAGS if re.search("</?think>", str(tokenizer.chat_template)) else "",
    }


def _pairs(roles: str) -> list[str]:
    return ["".join(pair) for pair in pairwise(f"^{roles}$")]


def _gaps(tokenizer: Any, roles: str, **options: bool) -> Layout:
    return dict(zip(_pairs(roles), _between(tokenizer, roles, **options) or [], strict=False))


def _agrees(tokenizer: Any, layout: Layout, roles: str, **options: bool) -> bool:
    return _between(tokenizer, roles, **options) == [layout[pair] for pair in _pairs(roles)]


def _between(tokenizer: Any, roles: str, **options: bool) -> list[str] | None:
    """The texts around the messages of a conversation. None if the template refuses it, or does not keep its order."""
    messages = [{"role": ROLES[role], "content": f"{PLACEHOLDER}{at}"} for at, role in enumerate(roles)]
    try:
        text = tokenizer.apply_chat_template(messages, tokenize=False, add_generation_prompt=roles[-1] != "a", **options)
    except Exception:  # A template can raise anything.
        return None
    # Ollama's tokenizer adds the first token again.
    if tokenizer.bos_token and tokenizer("")["input_ids"][:1] == [tokenizer.bos_token_id]:
        text = text.removeprefix(tokenizer.bos_token)
    parts = re.split(rf"{PLACEHOLDER}(\d)", text)
    return parts[::2] if parts[1::2] == [str(at) for at in range(len(roles))] else None


def _warn(text: str) -> None:
    print(f"warning: {text}; llama.cpp uses the model's own template", flush=True)
