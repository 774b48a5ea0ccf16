"""A member's layers of the base model. In an unsplit run, that is the whole model.

Every stage calls the model's own `forward`, so masks, sliding windows and rotary embeddings need no code here. The
modules of other stages are stubs: earlier ones return the received activations, and the first later one ends the call.
"""

from __future__ import annotations

import json
import os
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any, NoReturn

import torch
from accelerate import init_empty_weights
from transformers import AutoConfig, AutoModelForCausalLM, AutoTokenizer, BitsAndBytesConfig

import swarm
from _swarm_weights import Weights

from .batches import MicroBatch
from .group import Group
from .shards import Shards

ARCHITECTURES = Path(__file__).parent.parent / "architectures.json"
EMBEDDING, HEAD = "model.embed_tokens.weight", "lm_head.weight"


class _EndOfStage(Exception):
    """Carries the activations out of the model's `forward`."""


class Stage:
    def __init__(self, group: Group, bits: int) -> None:
        has_gpu = torch.cuda.is_available()
        self.device = torch.device("cuda:0" if has_gpu else "cpu")
        self.dtype = torch.bfloat16 if has_gpu else torch.float32
        self._bits = bits
        self._received: torch.Tensor | None = None
        self.model = self._load_layers(group) if group.is_split else self._load_whole()
        self.config = self.model.config.get_text_config()
        self.config.use_cache = False
        if has_gpu:
            self.model.gradient_checkpointing_enable({"use_reentrant": False})
        elif bits == 4:
            # On such CPUs, the first validation would repack the weights into a format that is only for inference.
            for module in self.model.modules():
                module.support_avx512bf16_for_cpu = False

    def forward(self, batch: MicroBatch, received: torch.Tensor | None) -> torch.Tensor:
        """Returns the logits on the last stage, and otherwise the activations for the next."""
        self._received = received
        try:
            return self.model(input_ids=batch.tokens.to(self.device), attention_mask=batch.mask.to(self.device)).logits
        except _EndOfStage as end:
            return end.args[0]

    def _load_whole(self) -> Any:
        # A dataset is never looked up on the Hub, even if it is incomplete.
        is_local = "BASE_DATA" in os.environ
        source = swarm.data.wait_all(os.environ["BASE_DATA"]) if is_local else os.environ["BASE_MODEL"]
        # On a GPU, transformers would download kernels from the Hub, and fail in a job without internet access.
        options = {"dtype": self.dtype, "local_files_only": is_local, "use_kernels": False}
        if self._bits == 4:
            options["quantization_config"] = BitsAndBytesConfig(
                load_in_4bit=True,
                bnb_4bit_quant_type="nf4",
                bnb_4bit_use_double_quant=True,
                bnb_4bit_compute_dtype=self.dtype,
            )
        return AutoModelForCausalLM.from_pretrained(source, device_map={"": self.device}, **options)

    def _load_layers(self, group: Group) -> Any:
        shards = Shards(os.environ["BASE_DATA"])
        config = AutoConfig.from_pretrained(shards.folder, local_files_only=True)
        _check_split(config, group.partition)
        own = group.layers(group.rank)
        print(f"loading layers {own.start + 1}-{own.stop} of {sum(group.partition)}", flush=True)
        with init_empty_weights(include_buffers=False):
            model = AutoModelForCausalLM.from_config(config, dtype=self.dtype)
        decoder = model.get_decoder()
        if decoder is not model.model:
            # Text never reaches the encoders of a multimodal model.
            for module in set(model.model.children()) - {decoder}:
                _stub(module, None)
        if not group.is_first:
            for module in (decoder.embed_tokens, *decoder.layers[: own.start]):
                _stub(module, lambda *_, **__: self._received)
        if not group.is_last:
            for module in (*decoder.layers[own.stop :], decoder.norm, model.lm_head):
                _stub(module, _end_stage)
        self._load_tensors(model, shards)
        return model

    def _load_tensors(self, model: Any, shards: Shards) -> None:
        """Each tensor goes to the device before the next is read, so the host never holds the whole stage."""
        is_tied = model.config.tie_word_embeddings and HEAD not in shards
        for name, empty in list(model.named_parameters()):
            value = shards.read(EMBEDDING if name == HEAD and is_tied else name, empty.shape)
            value = value.to(self.device, self.dtype)
            path, _, attribute = name.rpartition(".")
            module = model.get_submodule(path)
            if self._bits == 4 and isinstance(module, torch.nn.Linear) and attribute == "weight" and name != HEAD:
                model.set_submodule(path, _linear_4bit(value))
            else:
                setattr(module, attribute, torch.nn.Parameter(value, requires_grad=False))
        model.to(self.device)  # The buffers.
        model.is_loaded_in_4bit = self._bits == 4  # PEFT chooses its layers by this.


def load_tokenizer(group: Group) -> tuple[Any, Any]:
    """Returns the tokenizer and the text model's config. Does not wait for the weights."""
    is_local = "BASE_DATA" in os.environ
    if group.is_split:
        source = str(Weights(os.environ["BASE_DATA"]).small_files())
    else:
        # Opening a file of a dataset waits only for that file.
        source = swarm.data.folder(os.environ["BASE_DATA"]) if is_local else os.environ["BASE_MODEL"]
    config = AutoConfig.from_pretrained(source, local_files_only=is_local)
    return AutoTokenizer.from_pretrained(source, local_files_only=is_local), config.get_text_config()


def _check_split(config: Any, partition: list[int]) -> None:
    tested = json.loads(ARCHITECTURES.read_bytes())
    if config.model_type not in tested:
        sys.exit(f"the architecture {config.model_type} cannot be split; these can: {', '.join(tested)}")
    if getattr(config, "quantization_config", None):
        sys.exit("a model that is already quantized cannot be split; use its 16-bit original")
    layers = config.get_text_config().num_hidden_layers
    if sum(partition) != layers or min(partition) < 1:
        sys.exit(f"the partition {partition} does not match the model's {layers} layers")


def _stub(module: torch.nn.Module, forward: Callable[..., Any] | None) -> None:
    """Keeps the plain attributes, which some models read in their loop over the layers."""
    for name, _ in [*module.named_children(), *module.named_parameters(recurse=False)]:
        delattr(module, name)
    module.forward = forward


def _end_stage(activations: torch.Tensor, *_: Any, **__: Any) -> NoReturn:
    raise _EndOfStage(activations)


def _linear_4bit(weight: torch.Tensor) -> torch.nn.Module:
    from bitsandbytes.nn import Linear4bit, Params4bit

    nf4 = {"quant_type": "nf4", "compress_statistics": True}
    linear = Linear4bit(weight.shape[1], weight.shape[0], bias=False, compute_dtype=weight.dtype, device="meta", **nf4)
    linear.weight = Params4bit(weight, requires_grad=False, module=linear, **nf4).to(weight.device)
    return linear
