"""Tokenizes conversations with every chat template of TRL's package, and judges the results without Swarm's checks."""

from __future__ import annotations

import contextlib
import copy
import io
import json
import re
import sys
import tempfile
from datetime import datetime
from pathlib import Path
from typing import Any

import trl
from template_cases import CASES, Case, Message
from tokenizers import Tokenizer, decoders, models, pre_tokenizers
from transformers import GenerationConfig, LlamaConfig, PreTrainedTokenizerFast
from trl.chat_template_utils import add_response_schema, get_training_chat_template, parse_response

sys.path.insert(0, str(Path(__file__).parents[2] / "node/workloads/fine-tuning/program"))
from tuning.batches import IGNORED, Row
from tuning.encoder import Encoder

TEMPLATES = Path(trl.__file__).parent / "chat_templates"
NEWLINE = "Ċ"  # In a byte-level vocabulary.
# The stop tokens of these models' generation configs.
STOP_TOKENS = """</s> <|im_end|> <end_of_turn> <turn|> <|tool_response> <|user|> <|observation|> <|return|> <|call|>
<|eot_id|> <|eom_id|> <|end|> <｜end▁of▁sentence｜> <|END_OF_TURN_TOKEN|> <end_of_utterance> </assistant> <|eot|>
<|content_model_end_sampling|>""".split()


def make_tokenizer(template: str, folder: str) -> Any:
    """Each byte is a token, and so is each tag of the template. Two newlines are one token, as in real vocabularies."""
    vocabulary = [*sorted(pre_tokenizers.ByteLevel.alphabet()), NEWLINE * 2]
    bytewise = Tokenizer(models.BPE({token: at for at, token in enumerate(vocabulary)}, [(NEWLINE, NEWLINE)]))
    bytewise.pre_tokenizer = pre_tokenizers.ByteLevel(add_prefix_space=False, use_regex=False)
    bytewise.decoder = decoders.ByteLevel()
    tokenizer = PreTrainedTokenizerFast(tokenizer_object=bytewise, bos_token="<s>", eos_token="</s>", name_or_path=folder)
    tokenizer.add_tokens(sorted({*STOP_TOKENS, *re.findall(r"<[/|｜]?[\w▁]+[|｜]?>", template)}))
    tokenizer.chat_template = template
    # For gpt-oss, `<|end|>` ends only a channel.
    stop_tokens = [token for token in STOP_TOKENS if token != "<|end|>" or "<|return|>" not in template]
    GenerationConfig(eos_token_id=tokenizer.convert_tokens_to_ids(stop_tokens)).save_pretrained(folder)
    LlamaConfig(eos_token_id=None).save_pretrained(folder)
    return tokenizer


def survey(is_known: bool) -> dict[str, dict[str, str]]:
    """The verdict by template and case. Unless `is_known`, a comment makes each template one that TRL does not know."""
    verdicts: dict[str, dict[str, str]] = {}
    with tempfile.TemporaryDirectory() as folder:
        for path in sorted(TEMPLATES.glob("*.jinja")):
            if path.stem.endswith("_training"):
                continue
            original = make_tokenizer(path.read_text(), folder)
            tokenizer = copy.copy(original)
            tokenizer.chat_template = original.chat_template if is_known else "{#- edited #}" + original.chat_template
            verdicts[path.stem] = {
                name: _verdict(Encoder(tokenizer, datetime.now()), original, case, is_known) for name, case in CASES.items()
            }
    return verdicts


def _verdict(encoder: Encoder, tokenizer: Any, case: Case, is_known: bool) -> str:
    expected = _trl_row(tokenizer, case)
    if expected and _fault(tokenizer, case, [expected], {}):
        expected = None  # TRL is wrong.
    try:
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            rows = encoder.encode(copy.deepcopy(case.example))
    except Exception as error:
        return f"wrong: refused what TRL gets right: {error}" if expected and is_known else f"refused: {error}"
    if expected and [_comparable(tokenizer, row) for row in rows] == [_comparable(tokenizer, expected)]:
        return "as TRL"
    if expected and is_known:
        return f"wrong: {encoder.show(rows[0])!r} differs from TRL's {encoder.show(expected)!r}"
    advised = re.search(r'"chat_template_kwargs": (.*)', printed.getvalue())
    variables = json.loads(advised[1]) if advised else {}
    fault = _fault(tokenizer, case, rows, variables) or _engine_fault(tokenizer, case, rows, variables)
    return "as the template" if fault is None else f"wrong: {fault}: {[encoder.show(row) for row in rows]!r}"


def _comparable(tokenizer: Any, row: Row) -> Row:
    """In a real vocabulary, a space is part of the next token, and has no label of its own."""
    [space] = tokenizer(" ", add_special_tokens=False)["input_ids"]
    tokens, labels = row
    return tokens, [label for token, label in zip(tokens, labels) if token != space]


def _trl_row(tokenizer: Any, case: Case) -> Row | None:
    """What `SFTTrainer` computes with `assistant_only_loss`."""
    try:
        template = get_training_chat_template(tokenizer, require_prefix_preservation=False)
        encoded = tokenizer.apply_chat_template(
            case.messages, tools=case.tools, chat_template=template, return_assistant_tokens_mask=True
        )
    except Exception:
        return None
    tokens, mask = encoded["input_ids"], encoded["assistant_masks"]
    # TRL ignores weights. In the cases, only the first answer has one.
    skipped = mask.index(0, mask.index(1)) if case.messages[1].get("weight") == 0 and 1 in mask else 0
    return tokens, [token if mask[at] and at >= skipped else IGNORED for at, token in enumerate(tokens)]


def _fault(tokenizer: Any, case: Case, rows: list[Row], variables: dict[str, Any]) -> str | None:
    """What a model would learn wrongly from these rows."""
    texts = [tokenizer.decode(tokens) for tokens, _ in rows]
    learned = [tokenizer.decode([label for label in labels if label != IGNORED]) for _, labels in rows]
    for at, message in enumerate(case.messages):
        is_answer = message["role"] == "assistant" and message.get("weight") != 0
        words = [message["content"], message.get("reasoning_content"), message.get("tool_calls") and "Troms"]
        for word in filter(None, words):
            if "".join(learned).count(word) != is_answer:
                return f"{word} is not learned {int(is_answer)} times"
            if not is_answer and word not in texts[-1]:
                return f"{word} is missing"
        if is_answer:
            prompt = _prompt(tokenizer, case, at, variables)
            word = message["content"] or "Troms"
            text = next(text for text, part in zip(texts, learned) if word in part)
            turn = text[: text.index(word)].rpartition(case.messages[at - 1]["content"])[2]
            if prompt.rstrip().endswith("<think>") and not re.search("</think>(?!.*<think>)", turn, re.DOTALL):
                return f"{word} is learned as reasoning"
            skips_reasoning = prompt.rstrip().endswith(("</think>", "<channel|>")) or '"none"' in prompt
            can_think = prompt != _prompt(tokenizer, case, at, {**variables, "enable_thinking": True})
            if "reasoning_content" in message and (skips_reasoning or can_think):
                return "reasoning is learned in the non-thinking mode"
            if turn.count("<think>") > 1 or turn.count("</think>") > 1:
                return f"{word} follows two reasonings"
    if opening := re.search(r"<think>\s*\Z", prompt):
        expected = tokenizer(opening[0], add_special_tokens=False)["input_ids"]
        tokens, labels = rows[-1]
        start = _last_start(labels)
        if tokens[:start][-len(expected) :] != expected:
            return "the last answer does not continue the tokens of its prompt"
    if re.search(r"""\\"city|\{'city'|None""", "".join(learned)):
        return "the arguments are quoted, or in Python's syntax"
    if not all(part.rstrip().endswith(tuple(STOP_TOKENS)) for part in learned):
        return "no stop token is learned"
    return None


def _last_start(labels: list[int]) -> int:
    return max(at for at in range(1, len(labels)) if labels[at - 1] == IGNORED != labels[at])


def _prompt(tokenizer: Any, case: Case, at: int, variables: dict[str, Any]) -> str:
    options = {"tools": case.tools, "add_generation_prompt": True, "tokenize": False, **variables}
    try:
        return tokenizer.apply_chat_template(case.messages[:at], **options)
    except TypeError:  # DeepSeek's original templates cannot render arguments that are objects.
        messages = [{**message, "content": message["content"] or ""} for message in case.example["messages"][:at]]
        return tokenizer.apply_chat_template(messages, **options)


def _engine_fault(tokenizer: Any, case: Case, rows: list[Row], variables: dict[str, Any]) -> str | None:
    """Compares with the original template's prompt, and parses the last answer with TRL's parser if it has one."""
    first = next(at for at, message in enumerate(case.messages) if message["role"] == "assistant")
    # In one row, earlier answers are rendered as in the prompts of later ones.
    if len(rows) > 1 or first == len(case.messages) - 1:
        if not tokenizer.decode(rows[0][0]).startswith(_prompt(tokenizer, case, first, variables)):
            return "the first answer does not follow the template's prompt"
    try:
        parser = add_response_schema(copy.copy(tokenizer))
    except ValueError:
        return None
    tokens, labels = rows[-1]
    start = _last_start(labels)
    parsed = parse_response(parser, tokens[start:], prefix=tokens[:start])
    return None if _meaning(parsed) == _meaning(case.messages[-1]) else f"the last answer is parsed as {parsed}"


def _meaning(message: Message) -> list[Any]:
    reasoning = message.get("reasoning_content") or message.get("thinking") or ""
    return [message["content"].strip(), reasoning.strip(), [call["function"] for call in message.get("tool_calls", [])]]
