"""Tokenizes single examples, for tests of particular templates, data and tokenizers."""

from __future__ import annotations

import contextlib
import io
import tempfile
from datetime import datetime
from typing import Any

from template_cases import CASES
from template_survey import TEMPLATES, make_tokenizer
from tokenizers import Tokenizer, models, pre_tokenizers
from transformers import LlamaConfig, PreTrainedTokenizerFast
from tuning.batches import IGNORED
from tuning.encoder import Encoder


def show(cases: list[tuple[str, dict[str, Any]]]) -> list[str]:
    """The rows of each example, or its error. A template is given as its text, or by its file name in TRL."""
    shown = []
    with tempfile.TemporaryDirectory() as folder:
        for template, example in cases:
            source = (TEMPLATES / template).read_text() if template.endswith(".jinja") else template
            encoder = Encoder(make_tokenizer(source, folder), datetime.now())
            try:
                shown.append("".join(map(encoder.show, encoder.encode(example))))
            except ValueError as error:
                shown.append(f"error: {error}")
    return shown


def histories() -> dict[str, str]:
    """For each template of text models, how the last answer's prompt compares with an engine's."""
    found = {}
    case = CASES["multi-turn"]
    with tempfile.TemporaryDirectory() as folder:
        for path in TEMPLATES.glob("*.jinja"):
            if path.stem.endswith("_training") or path.stem.startswith(("idefics", "llava", "smolvlm")):
                continue
            tokenizer = make_tokenizer(path.read_text(), folder)
            prompt = tokenizer.apply_chat_template(case.messages[:-1], add_generation_prompt=True)["input_ids"]
            with contextlib.redirect_stdout(io.StringIO()) as printed:
                usual, _ = Encoder(tokenizer, datetime.now()).encode(case.example)[-1]
                exact, _ = Encoder(tokenizer, datetime.now(), row_per_answer=True).encode(case.example)[-1]
            if exact[: len(prompt)] != prompt:
                found[path.stem] = "wrong with a row per answer"
            elif "--row-per-answer" in printed.getvalue():
                found[path.stem] = "warns"
            else:
                found[path.stem] = "exact" if usual[: len(prompt)] == prompt else "differs without a warning"
    return found


def sentencepiece_tokens(template: str, examples: list[dict[str, Any]]) -> list[str]:
    """Each character is a token, and a text begins with a space. Learned tokens are in upper case."""
    characters = Tokenizer(models.BPE({character: at for at, character in enumerate("▁\nabcd:")}, []))
    characters.pre_tokenizer = pre_tokenizers.Metaspace(prepend_scheme="first")
    with tempfile.TemporaryDirectory() as folder:
        LlamaConfig(eos_token_id=None).save_pretrained(folder)
        tokenizer = PreTrainedTokenizerFast(tokenizer_object=characters, eos_token="</s>", name_or_path=folder)
        tokenizer.chat_template = template
        rows = [Encoder(tokenizer, datetime.now()).encode(example)[0] for example in examples]
    text = tokenizer.convert_ids_to_tokens
    return ["".join(text(token) if label == IGNORED else text(token).upper() for token, label in zip(*row)) for row in rows]
