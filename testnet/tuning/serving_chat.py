"""Writes random Llama models with one token per byte: python serving_chat.py FOLDER TEMPLATE…

Each has a chat template of the TRL package, and its name.
"""

from __future__ import annotations

import sys
from importlib.resources import files
from pathlib import Path

import torch
from tokenizers.pre_tokenizers import ByteLevel
from transformers import GPT2Tokenizer, LlamaConfig, LlamaForCausalLM

END = "<|im_end|>"


def write(folder: Path) -> None:
    # llama.cpp needs at least one merge.
    tokens = [*sorted(ByteLevel.alphabet()), "~~", END]
    vocab = {token: at for at, token in enumerate(tokens)}
    tokenizer = GPT2Tokenizer(vocab=vocab, merges=[("~", "~")], bos_token=END, eos_token=END, unk_token=END)
    tokenizer.add_special_tokens({"additional_special_tokens": ["<|im_start|>"]})
    tokenizer.add_tokens(["<think>", "</think>", "<tool_call>", "</tool_call>"])
    tokenizer.chat_template = (files("trl") / f"chat_templates/{folder.name}.jinja").read_text()
    tokenizer.save_pretrained(folder)
    torch.manual_seed(0)
    shape = dict(hidden_size=64, intermediate_size=128, num_hidden_layers=2, num_attention_heads=2, initializer_range=0.05)
    model = LlamaForCausalLM(LlamaConfig(vocab_size=len(tokenizer), bos_token_id=vocab[END], eos_token_id=vocab[END], **shape))
    # Neither is trained, and the size of the second bounds the logits.
    for layer in (model.model.embed_tokens, model.lm_head):
        torch.nn.init.normal_(layer.weight, std=0.3)
    model.save_pretrained(folder)


if __name__ == "__main__":
    for name in sys.argv[2:]:
        write(Path(sys.argv[1], name))
