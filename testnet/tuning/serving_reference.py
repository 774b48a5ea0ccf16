"""Writes random models with random adapters into a directory, and prints PEFT's greedy text for each."""

from __future__ import annotations

import json
import string
import sys
from pathlib import Path
from typing import Any

import gguf
import torch
from gguf_from_safetensors import KINDS, convert
from peft import LoraConfig, PeftModel, get_peft_model
from serving_merge import CONFIGS, random_model
from transformers import AutoModelForCausalLM, GPT2Tokenizer

TOKENS = [*string.ascii_letters, "ZZ", "<|endoftext|>"]
EOS = len(TOKENS) - 1
SHAPE = {
    **dict(vocab_size=len(TOKENS), hidden_size=128, intermediate_size=512, num_hidden_layers=4, num_attention_heads=4),
    **dict(num_key_value_heads=2, head_dim=32, query_pre_attn_scalar=32, max_position_embeddings=256),
    **dict(bos_token_id=EOS, eos_token_id=EOS, pad_token_id=EOS, initializer_range=0.1),
}
FEATURES: dict[str, dict[str, Any]] = {
    "gemma3_text": {"layer_types": ["full_attention"] * 4},
    "qwen3_5": {
        "layer_types": ["linear_attention", "full_attention"] * 2,
        "rope_parameters": {"rope_type": "default", "mrope_section": [2, 1, 1], "mrope_interleaved": True},
        **dict(linear_num_key_heads=2, linear_num_value_heads=4),
    },
}
# Engines round differently, so a prompt is used only if each greedy choice is this far ahead.
MARGIN = 0.15
NEW_TOKENS = 8


def greedy(model: Any, prompts: torch.Tensor) -> tuple[list[str], torch.Tensor]:
    tokens, is_clear = prompts, torch.ones(len(prompts), dtype=torch.bool)
    for _ in range(NEW_TOKENS):
        scores, best = model(tokens).logits[:, -1].topk(2)
        is_clear &= (scores[:, 0] - scores[:, 1] > MARGIN) & (best[:, 0] != EOS)
        tokens = torch.cat([tokens, best[:, :1]], dim=1)
    return [text_of(row[-NEW_TOKENS:]) for row in tokens], is_clear


def text_of(tokens: torch.Tensor) -> str:
    return "".join(TOKENS[token] for token in tokens)


def write_gguf(folder: Path, tokenizer: Any, architecture: str) -> None:
    model = AutoModelForCausalLM.from_pretrained(folder / "safetensors")
    for name, weight in model.named_parameters():
        # Gemma's norms add 1 to their weights, which a GGUF file has already done.
        weight += architecture.startswith("gemma") and "norm" in name
    model.save_pretrained(folder / "unconverted")
    tokenizer.save_pretrained(folder / "unconverted")
    config = model.config.to_dict()
    rope = config.get("rope_parameters") or {}
    config["rope_parameters"] = rope.get("full_attention", rope)
    (folder / "unconverted/config.json").write_text(json.dumps(config))
    KINDS.setdefault(type(model).__name__, gguf.MODEL_ARCH[architecture.removesuffix("_text").upper()])
    (folder / "gguf").mkdir()
    convert(folder / "unconverted", folder / "gguf/model.gguf")


def make(folder: Path, architecture: str) -> dict[str, str]:
    torch.manual_seed(0)
    settings = {**SHAPE, **FEATURES.get(architecture, {})}
    is_multimodal = architecture == "qwen3_5"
    model = random_model(architecture, {**CONFIGS[architecture], "text_config": settings} if is_multimodal else settings)
    for name, weight in model.named_parameters():
        # Otherwise Gemma's scaled embedding dominates, and it repeats the last token.
        weight += 4 * (architecture.startswith("gemma") and "post_" in name)
    tokenizer = GPT2Tokenizer(vocab={token: at for at, token in enumerate(TOKENS)}, merges=[("Z", "Z")])
    model.save_pretrained(folder / "safetensors")
    tokenizer.save_pretrained(folder / "safetensors")
    if is_multimodal:
        # As in training, this loads only the text part.
        model = AutoModelForCausalLM.from_pretrained(folder / "safetensors")
    else:
        write_gguf(folder, tokenizer, architecture)
    is_unusual = architecture == "qwen2"
    lora = LoraConfig(r=20, lora_alpha=9 if is_unusual else 40, use_rslora=is_unusual, target_modules="all-linear", init_lora_weights=False)
    get_peft_model(model, lora).to(torch.bfloat16 if is_unusual else torch.float32).save_pretrained(folder / "adapter")

    base = AutoModelForCausalLM.from_pretrained(folder / "safetensors")
    prompts = torch.randint(26, (200, 6))
    before, _ = greedy(base, prompts)
    after, is_clear = greedy(PeftModel.from_pretrained(base, folder / "adapter"), prompts)
    usable = [at for at in range(len(prompts)) if is_clear[at] and before[at] != after[at]]
    at = max(usable, key=lambda at: len(set(after[at])))
    return {"prompt": text_of(prompts[at]), "text": after[at]}


if __name__ == "__main__":
    with torch.no_grad():
        print(json.dumps({name: make(Path(sys.argv[1], name), name) for name in sys.argv[2:]}))
