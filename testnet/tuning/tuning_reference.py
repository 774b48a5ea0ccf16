"""The expected results, from plain transformers and PEFT with all examples in one batch."""

from __future__ import annotations

import json
import zlib
from pathlib import Path
from typing import Any

import torch
from peft import LoraConfig, PeftModel, get_peft_model, get_peft_model_state_dict
from torch.nn.utils.rnn import pad_sequence
from transformers import AutoModelForCausalLM, AutoTokenizer, BitsAndBytesConfig
from tuning_data import BOS, EOS

STEPS = 4
LEARNING_RATE = 1e-3


def load(data: str, bits: int) -> Any:
    nf4 = BitsAndBytesConfig(load_in_4bit=True, bnb_4bit_quant_type="nf4", bnb_4bit_use_double_quant=True)
    return AutoModelForCausalLM.from_pretrained(f"{data}/model", **({"quantization_config": nf4} if bits == 4 else {}))


def loss_of(model: Any, file: Path, encoding: str) -> torch.Tensor:
    examples = [json.loads(line) for line in file.read_text(encoding).splitlines()]
    rows = [torch.tensor([BOS, *map(int, each["prompt"] + each["completion"]), EOS]) for each in examples]
    labels = pad_sequence(rows, batch_first=True, padding_value=-100)
    for at, each in enumerate(examples):
        labels[at, : 1 + len(each["prompt"])] = -100
    # In eval mode, bitsandbytes rounds to bfloat16 on some CPUs.
    return model.train()(input_ids=pad_sequence(rows, batch_first=True), labels=labels).loss


def validate(data: str, bits: int, adapters: list[str]) -> list[float]:
    models = (PeftModel.from_pretrained(load(data, bits), adapter) for adapter in adapters)
    return [loss_of(model, Path(data, "validation"), "utf-16").item() for model in models]


def train(data: str, bits: int, rank: int, alpha: int) -> list[dict[str, float]]:
    """Also leaves the checkpoint of step 2 in `released-storage`, as Swarm 0.4.0 wrote it."""
    model = get_peft_model(load(data, bits), LoraConfig(r=rank, lora_alpha=alpha, target_modules=r"(?!.*vision).*_proj"))
    for name, weight in get_peft_model_state_dict(model).items():
        if "lora_A" in name:
            torch.manual_seed(zlib.crc32(f"0 {name}".encode()))
            torch.nn.init.kaiming_uniform_(weight, 5**0.5)
    weights = [weight for weight in model.parameters() if weight.requires_grad]
    optimizer = torch.optim.AdamW(weights, lr=LEARNING_RATE, weight_decay=0)
    schedule = torch.optim.lr_scheduler.LinearLR(optimizer, 1, 0, STEPS)
    metrics = []
    for step in range(1, STEPS + 1):
        loss = loss_of(model, Path(data, "training"), "utf-8")
        loss.backward()
        torch.nn.utils.clip_grad_norm_(weights, 1)
        optimizer.step()
        optimizer.zero_grad()
        schedule.step()
        valid_loss = loss_of(model, Path(data, "validation"), "utf-16")
        metrics.append({"step": step, "train_loss": loss.item(), "valid_loss": valid_loss.item()})
        if step == 2:
            path, adapter = Path(data, "released-storage/fine-tuning/checkpoint"), get_peft_model_state_dict(model)
            path.parent.mkdir(parents=True, exist_ok=True)
            progress = {"done": step, "tokens": 0, "epochs_kept": {step: adapter}, "metrics": metrics}
            torch.save({"weights": adapter, "optimizer": optimizer.state_dict(), **progress}, path)
    return metrics


def prompt_tokens(model: str) -> dict[str, list[int]]:
    """The tokens of a prompt when it is asked in a chat, and when it was trained."""
    asked: Any = AutoTokenizer.from_pretrained(model).apply_chat_template([{"role": "user", "content": "12"}], add_generation_prompt=True)
    return {"asked": asked["input_ids"], "trained": [BOS, 1, 2]}
