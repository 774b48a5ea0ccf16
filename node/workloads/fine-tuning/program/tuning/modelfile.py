"""Writes an Ollama Modelfile for a model.

Ollama's templates are in Go's syntax, and a model's are in Jinja. So the model's template renders a few conversations,
and the text between their messages becomes the Go template.
"""

from __future__ import annotations

import json
import re
from pathlib import Path
from typing import Any, NamedTuple

from transformers import AutoTokenizer

GGUF_FILE = "model.gguf"
# From `generation_config.json`.
SAMPLING = ("temperature", "top_k", "top_p", "min_p")
PLACEHOLDER = "PLACEHOLDER"
ROLES = {"s": "system", "u": "user", "a": "assistant"}
# Ollama separates reasoning from the answer by the tags that a template has around `.Thinking`.
THINKING_TAGS = "{{ if false }}<think>{{ .Thinking }}</think>{{ end }}"


class Layout(NamedTuple):
    """The text between the messages of a conversation."""

    start: str  # Before a first user message. It can have a default system prompt.
    before_system: str
    after_system: str
    before_answer: str
    after_answer: str
    generation_prompt: str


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
        lines.append(f'TEMPLATE """{go_template(layout, "</think>" in str(tokenizer.chat_template))}"""')
        stops.append(end_of_turn(tokenizer))
    else:
        _warn("the model's chat template cannot be written for Ollama, so add a TEMPLATE to the Modelfile")
    lines += [f'PARAMETER stop "{stop}"' for stop in dict.fromkeys(stops) if stop]
    lines += [f"PARAMETER {name} {generation[name]}" for name in SAMPLING if generation.get(name) is not None]
    # By default, Ollama penalizes repetition, which changes what the model has learned.
    lines.append(f"PARAMETER repeat_penalty {generation.get('repetition_penalty') or 1}")
    return "\n".join(lines) + "\n"


def layout_of(tokenizer: Any) -> Layout | None:
    """None if the text between messages depends on more than their roles."""
    first, long = _between(tokenizer, "u"), _between(tokenizer, "uauau")
    if first is None or long is None:
        return None
    start, generation_prompt = first
    turn = long[1:3]
    if long != [start, *turn, *turn, generation_prompt]:
        return None
    with_system = _between(tokenizer, "suau")
    if with_system is None or with_system[2:] != [*turn, generation_prompt]:
        _warn("the Modelfile puts a system prompt into the first user message, unlike the model's chat template")
        with_system = [start, "\n\n"]
    return Layout(start, with_system[0], with_system[1], turn[0], turn[1], generation_prompt)


def end_of_turn(tokenizer: Any) -> str | None:
    """The special token that follows the last answer. gpt-oss has another after earlier ones, and after its reasoning."""
    ending = (_between(tokenizer, "ua") or [""])[-1].lstrip()
    special = [token.content for token in tokenizer.added_tokens_decoder.values() if token.special]
    return max((token for token in special if ending.startswith(token)), key=len, default=None)


def go_template(layout: Layout, has_reasoning: bool) -> str:
    # As string literals, the texts keep their whitespace, braces and quotes.
    text = Layout(*("{{ " + json.dumps(part, ensure_ascii=False) + " }}" for part in layout))
    return f"""{{{{- range $i, $_ := .Messages }}}}
{{{{- if and (eq .Role "system") (eq $i 0) }}}}{text.before_system}{{{{ .Content }}}}{text.after_system}
{{{{- else if eq .Role "assistant" }}}}{text.before_answer}{THINKING_TAGS if has_reasoning else ""}{{{{ .Content }}}}
{{{{- if gt (len (slice $.Messages $i)) 1 }}}}{text.after_answer}{{{{ end }}}}
{{{{- else }}}}{{{{ if eq $i 0 }}}}{text.start}{{{{ end }}}}{{{{ .Content }}}}
{{{{- if eq (len (slice $.Messages $i)) 1 }}}}{text.generation_prompt}{{{{ end }}}}
{{{{- end }}}}
{{{{- end }}}}"""


def _between(tokenizer: Any, roles: str) -> list[str] | None:
    """The texts around the messages of a conversation. None if the template refuses it, or does not keep its order."""
    messages = [{"role": ROLES[role], "content": f"{PLACEHOLDER}{at}"} for at, role in enumerate(roles)]
    try:
        text = tokenizer.apply_chat_template(messages, tokenize=False, add_generation_prompt=roles.endswith("u"))
    except Exception:  # A template can raise anything.
        return None
    # Ollama's tokenizer adds the first token again.
    if tokenizer.bos_token and tokenizer("")["input_ids"][:1] == [tokenizer.bos_token_id]:
        text = text.removeprefix(tokenizer.bos_token)
    parts = re.split(rf"{PLACEHOLDER}(\d)", text)
    return parts[::2] if parts[1::2] == [str(at) for at in range(len(roles))] else None


def _warn(text: str) -> None:
    print(f"warning: {text}; llama.cpp uses the model's own template", flush=True)
