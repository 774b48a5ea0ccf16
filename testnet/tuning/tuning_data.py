"""Writes the datasets of a fine-tuning job: a random model in which each digit is a token, and examples."""

from __future__ import annotations

import json
import random
from pathlib import Path
from typing import Any

import torch
from tokenizers import Tokenizer, models, processors
from transformers import AutoConfig, AutoModelForCausalLM, PreTrainedTokenizerFast

EOS, BOS = 10, 11
# The width is no multiple of the 8-bit block, and the sliding window is shorter than the examples.
TINY = {
    **dict(vocab_size=32, hidden_size=96, intermediate_size=128, num_hidden_layers=4, initializer_range=0.05),
    **dict(num_attention_heads=4, num_key_value_heads=2, head_dim=16, pad_token_id=12, bos_token_id=BOS, eos_token_id=EOS),
}
WINDOWS = {"sliding_window": 4, "layer_types": ["sliding_attention", "full_attention"] * 2}
VISION = dict(hidden_size=16, intermediate_size=16, num_hidden_layers=1, num_attention_heads=1, vision_use_head=False)
FEATURES: dict[str, dict[str, Any]] = {
    "gemma2": {**WINDOWS, "final_logit_softcapping": 2.0},
    "gemma3_text": WINDOWS,
    "mistral": {"sliding_window": 4},
    "phi3": {"sliding_window": 4},
    "qwen2": {**WINDOWS, "use_sliding_window": True},
    "qwen3": {**WINDOWS, "use_sliding_window": True, "tie_word_embeddings": True},
}


def main(data: str, architecture: str, config: dict[str, Any]) -> None:
    torch.manual_seed(0)
    settings = {**TINY, **FEATURES.get(architecture, {}), **config}
    if architecture == "gemma3":
        settings = {"text_config": {**settings, **WINDOWS}, "vision_config": VISION, "initializer_range": 0.05}
    model = AutoModelForCausalLM.from_config(AutoConfig.for_model(architecture, **settings))
    for weight in model.parameters():
        if weight.dim() == 1:  # With their initial values, a norm or bias that is not loaded would go unnoticed.
            weight.detach().add_(torch.randn_like(weight), alpha=0.1)
    model.save_pretrained(f"{data}/model", max_shard_size=2 * model.num_parameters())
    digits = Tokenizer(models.BPE({**{str(digit): digit for digit in range(10)}, "<end>": EOS, "<s>": BOS}, []))
    digits.post_processor = processors.TemplateProcessing(single="<s> $A", special_tokens=[("<s>", BOS)])
    PreTrainedTokenizerFast(tokenizer_object=digits, bos_token="<s>", eos_token="<end>").save_pretrained(f"{data}/model")

    generator = random.Random(0)
    text = lambda: "".join(generator.choices("01234", k=generator.randint(2, 9)))
    for name, count, encoding in (("training", 10, "utf-8"), ("validation", 3, "utf-16")):
        lines = [json.dumps({"prompt": text(), "completion": text()}) for _ in range(count)]
        Path(data, name).write_text("\n".join(lines), encoding)
