"""The LoRA weights of one stage."""

from __future__ import annotations

import json
import math
import os
import zlib
from pathlib import Path
from typing import Any

import torch
from peft import LoraConfig, get_peft_model
from safetensors.torch import save_file

from .group import Group, Tensors

RANK = 16  # The largest that engines accept by default.
# Text examples do not train these, and engines refuse adapters for them.
ENCODERS = r".*(vision|visual|audio|multi_modal_projector).*"
# Linear layers that PEFT cannot adapt, by architecture.
UNADAPTABLE = {"llama4_text": r".*\.router", "nemotron_h": r".*\.out_proj", "falcon_h1": r".*\.out_proj"}


class Adapter:
    def __init__(self, model: Any, seed: int, rank: int = RANK, alpha: float = 2 * RANK) -> None:
        """Adds LoRA layers to `model` in place."""
        excluded = UNADAPTABLE.get(model.config.model_type) if model.config.get_text_config() is model.config else ENCODERS
        config = LoraConfig(
            r=rank, lora_alpha=alpha, target_modules="all-linear", exclude_modules=excluded, task_type="CAUSAL_LM"
        )
        self._peft = get_peft_model(model, config).train()
        self._config = self._peft.peft_config["default"]
        self._config.base_model_name_or_path = os.environ.get("BASE_MODEL") or self._config.base_model_name_or_path
        # The names are those of PEFT's files, and the same in every partition.
        self.weights: Tensors = {
            name.replace(".default", ""): weight for name, weight in self._peft.named_parameters() if weight.requires_grad
        }
        # PEFT's initialization, but seeded by name, so that the result does not depend on the partition.
        for name, weight in self.weights.items():
            if ".lora_A." in name:
                generator = torch.Generator().manual_seed(zlib.crc32(f"{seed} {name}".encode()))
                values = torch.nn.init.kaiming_uniform_(torch.empty(weight.shape), math.sqrt(5), generator=generator)
                weight.detach().copy_(values)

    def snapshot(self) -> Tensors:
        return {name: weight.detach().to("cpu", copy=True) for name, weight in self.weights.items()}

    def restore(self, snapshot: Tensors) -> None:
        for name, weight in self.weights.items():
            weight.detach().copy_(snapshot[name])

    def config(self) -> dict[str, Any]:
        """The content of `adapter_config.json`, for this stage."""
        return {**json.loads(json.dumps(self._config.to_dict(), default=sorted)), "inference_mode": True}

    def save(self, group: Group, folder: Path) -> None:
        """Rank 0 writes the adapter of the whole model. All members must call this."""
        if not group.is_split:
            # By default, PEFT asks the Hub whether the vocabulary has changed.
            self._peft.save_pretrained(str(folder), save_embedding_layers=False)
            return
        tensors = group.gather(self.snapshot())
        if group.is_first:
            folder.mkdir(parents=True, exist_ok=True)
            (folder / "adapter_config.json").write_text(json.dumps(whole_config(self.config(), tensors), indent=2))
            save_file(tensors, folder / "adapter_model.safetensors", metadata={"format": "pt"})


def whole_config(stage_config: dict[str, Any], tensors: Tensors) -> dict[str, Any]:
    """PEFT has expanded "all-linear" to the modules of one stage only."""
    return {**stage_config, "target_modules": sorted({name.split(".")[-3] for name in tensors})}
