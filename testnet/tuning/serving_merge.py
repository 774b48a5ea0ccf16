"""Merges random adapters into random models, and compares the results with PEFT."""

from __future__ import annotations

import json
import sys
from pathlib import Path
from typing import Any

import lora_merge
import torch
import transformers
from peft import LoraConfig, PeftModel, get_peft_model
from safetensors.torch import load_file, save_file
from transformers import AutoConfig, AutoModelForCausalLM

TEXT = {
    **dict(vocab_size=64, hidden_size=64, intermediate_size=96, num_hidden_layers=2, initializer_range=0.1),
    **dict(num_attention_heads=4, num_key_value_heads=2, head_dim=16, pad_token_id=0, bos_token_id=1, eos_token_id=2),
}
VISION = dict(hidden_size=16, intermediate_size=16, num_hidden_layers=1, num_attention_heads=1)
EXPERTS = dict(num_experts_per_tok=2, moe_intermediate_size=32)
QWEN3_5 = {
    **TEXT,
    "layer_types": ["linear_attention", "full_attention"],
    **dict(linear_key_head_dim=16, linear_value_head_dim=16, linear_num_key_heads=2, linear_num_value_heads=4),
}
GEMMA4 = dict(vocab_size_per_layer_input=64, hidden_size_per_layer_input=8, global_head_dim=16)
CONFIGS: dict[str, dict[str, Any]] = {
    "llama": {**TEXT, "tie_word_embeddings": True},
    "gpt2": TEXT,
    "gemma3": {"text_config": TEXT, "vision_config": {**VISION, "vision_use_head": False}},
    "gemma4": {"text_config": {**TEXT, **GEMMA4}},
    "qwen3_5": {"text_config": QWEN3_5, "vision_config": dict(depth=1, hidden_size=16, intermediate_size=16, num_heads=1)},
    "llama4": {
        "text_config": {**TEXT, "num_local_experts": 2, "intermediate_size_mlp": 96},
        "vision_config": {**VISION, "projector_input_dim": 16, "projector_output_dim": 16, "vision_output_dim": 16},
    },
    "qwen3_moe": {**TEXT, **EXPERTS, "num_experts": 4},
    "mixtral": {**TEXT, "num_local_experts": 4},
}
UNTRAINED = r".*(vision|visual|audio|multi_modal_projector|feed_forward\.router).*"


def random_model(architecture: str, settings: dict[str, Any]) -> Any:
    """A multimodal model has its encoders too, as on the Hub."""
    config = AutoConfig.for_model(architecture, **settings)
    loader = transformers.AutoModelForImageTextToText if "text_config" in settings else AutoModelForCausalLM
    return loader.from_config(config)


def write_adapter(folder: Path, **targets: Any) -> None:
    model = AutoModelForCausalLM.from_pretrained(folder / "model")
    targets = targets or dict(target_modules="all-linear", exclude_modules=UNTRAINED)
    config = LoraConfig(r=3, lora_alpha=5, init_lora_weights=False, **targets)
    get_peft_model(model, config).save_pretrained(folder / "adapter", save_embedding_layers=False)


def differences(model: Path, adapter: Path, merged: Path) -> dict[str, float]:
    """How far the logits of the merged and of the base model are from PEFT's."""
    tokens = torch.randint(3, 10, (8, 12), generator=torch.Generator().manual_seed(0))
    base = AutoModelForCausalLM.from_pretrained(model, dtype=torch.float32)
    logits = {"base": base(tokens).logits}
    expected = PeftModel.from_pretrained(base, adapter)(tokens).logits
    logits["merged"] = AutoModelForCausalLM.from_pretrained(merged, dtype=torch.float32)(tokens).logits
    return {name: float((each - expected).abs().max()) for name, each in logits.items()}


def compare(folder: Path, architecture: str, dtype: torch.dtype = torch.float32, **targets: Any) -> dict[str, Any]:
    torch.manual_seed(0)
    random_model(architecture, CONFIGS[architecture]).to(dtype).save_pretrained(folder / "model", max_shard_size="100KB")
    write_adapter(folder, **targets)
    (folder / "model/pytorch_model.bin").write_text("unmerged weights")
    lora_merge.copy_model(lora_merge.Folder(folder / "model"), folder / "merged")
    lora_merge.merge(folder / "merged", *lora_merge.read_adapter(folder / "adapter"))
    files = {name: {path.name: path.stat().st_size for path in (folder / name).iterdir()} for name in ("model", "merged")}
    changed = sorted({name for name, _ in files["model"].items() ^ files["merged"].items()})
    return {**differences(folder / "model", folder / "adapter", folder / "merged"), "otherFiles": changed}


def refusals(folder: Path) -> dict[str, str]:
    """The error for each adapter that does not fit, or "" if it was merged."""
    adapter, config = lora_merge.read_adapter(folder / "adapter")
    name = "base_model.model.model.layers.1.mlp.up_proj.lora_A.weight"
    wrong = {
        "layer": {key.replace("layers.1", "layers.2"): value for key, value in adapter.items()},
        "shape": {**adapter, name: adapter[name][:, :-1]},
        "half": {key: value for key, value in adapter.items() if key != name},
        "extra": {**adapter, "base_model.model.model.norm.weight": torch.ones(64)},
        "overflow": {**adapter, name: adapter[name] * torch.inf},
    }
    errors = dict.fromkeys(wrong, "")
    for case, tensors in wrong.items():
        try:
            lora_merge.merge(folder / "merged", tensors, config)
        except lora_merge.MergeError as error:
            errors[case] = str(error)
    return errors


def stacked_refusal(folder: Path) -> str:
    try:
        compare(folder, "llama4", target_modules=["q_proj"], target_parameters=["experts.gate_up_proj", "experts.down_proj"])
    except lora_merge.MergeError as error:
        return str(error)
    return ""


def small_update(folder: Path, dtype: torch.dtype) -> dict[str, Any]:
    """Adds a tenth of the dtype's step to weights of 1 and -1, in two copies."""
    update = torch.finfo(dtype).eps / 10
    weights = torch.tensor([[1], [-1]], dtype=dtype).repeat(200, 400)
    adapter = {"base_model.model.up.lora_A.weight": torch.ones(1, 400), "base_model.model.up.lora_B.weight": torch.ones(400, 1)}
    folder.mkdir()
    (folder / "config.json").write_text("{}")
    copies = []
    for _ in range(2):
        save_file({"up.weight": weights}, folder / "model.safetensors")
        lora_merge.merge(folder, adapter, {"lora_alpha": update})
        copies.append(load_file(folder / "model.safetensors")["up.weight"].double())
    return {"keptShare": round(float((copies[0] - weights).mean()) / update, 1), "isRepeatable": torch.equal(*copies)}


def main(root: Path) -> dict[str, Any]:
    lora_merge.BLOCK_WEIGHTS = 1000
    merged = {name: compare(root / name, name) for name in CONFIGS}
    for layers in (["gate_proj", "up_proj"], ["down_proj"]):
        merged[layers[0]] = compare(root / layers[0], "qwen3_moe", target_modules=["q_proj", *layers])
    return {
        "merged": merged,
        "bfloat16": compare(root / "16", "llama", torch.bfloat16),
        "small": [small_update(root / str(dtype), dtype) for dtype in (torch.bfloat16, torch.float16)],
        "errors": {**refusals(root / "llama"), "stacked": stacked_refusal(root / "stacked")},
    }


if __name__ == "__main__":
    with torch.no_grad():
        print(json.dumps(main(Path(sys.argv[1]))))
