"""Trains a LoRA adapter for a chat model. Swarm runs it for each fine-tuning job; a copy of yours can take its place.

It reads   the datasets `training` and optionally `validation`; the base model, as transformers saves it, from the
           dataset that $BASE_DATA names, or from the Hugging Face Hub by the name in $BASE_MODEL; the variables below,
           $CHECKPOINT_SECONDS, and those of `tuning/precision.py`
It writes  $SWARM_OUTPUT/adapter       the adapter, in PEFT's format
           $SWARM_OUTPUT/checkpoints   the adapters after the last epochs, each in a folder named after its step
           $SWARM_OUTPUT/result.json   see the end of `main`
It reports its step and loss with `swarm.report`, and resumes from its last checkpoint if a provider is lost.

With $SWARM_SPLIT_LAYERS, such as 37,25,18, each member trains that many layers, and rank 0 reports and writes.
"""

from __future__ import annotations

import json
import math
import os
import random
import sys
from pathlib import Path

import torch
from tuning.adapter import Adapter
from tuning.checkpoints import Checkpoints, Progress
from tuning.examples import Row, rows_of
from tuning.group import Group
from tuning.pipeline import Pipeline
from tuning.precision import choose_activation_bits, choose_base_bits
from tuning.stage import Stage

import swarm

LEARNING_RATE = 2e-4 * float(os.environ.get("LEARNING_RATE_MULTIPLIER", "1"))
SEED = int(os.environ.get("SEED", "0"))
BATCH_SIZE = int(os.environ.get("BATCH_SIZE", "8"))
MAX_TOKENS = int(os.environ.get("MAX_TOKENS", "4096"))  # Longer conversations are truncated.
MAX_GRADIENT_NORM = 1.0
KEPT_EPOCHS = 3


def train(group: Group, pipeline: Pipeline, adapter: Adapter, rows: list[Row], unseen: list[Row], epochs: int) -> Progress:
    batches = math.ceil(len(rows) / BATCH_SIZE)
    steps = epochs * batches
    weights = list(adapter.weights.values())
    optimizer = torch.optim.AdamW(weights, lr=LEARNING_RATE, weight_decay=0.0)
    checkpoints = Checkpoints(group, adapter, optimizer)
    progress = checkpoints.resume()
    if progress.done:
        group.log(f"goes on after step {progress.done} of {steps}")

    for step in range(progress.done + 1, steps + 1):
        epoch, at = divmod(step - 1, batches)
        # The order depends on the epoch alone, so that it is the same on all members and after a restart.
        order = random.Random(f"{SEED} {epoch}").sample(rows, len(rows))
        batch = order[at * BATCH_SIZE : (at + 1) * BATCH_SIZE]
        own_loss = pipeline.train(batch)
        # Summed in 32 bits, the norm would depend on the partition, and bfloat16 amplifies the smallest difference.
        own_norm = torch.stack([weight.grad.norm() for weight in weights if weight.grad is not None]).double().norm()
        losses, norms, due = group.exchange(own_loss, own_norm.item(), checkpoints.is_due())
        loss, norm = losses[-1], math.hypot(*norms)
        if not math.isfinite(loss + norm):
            sys.exit(f"training diverged at step {step} (loss {loss}, gradient norm {norm}): try a lower learning rate")
        torch.nn.utils.clip_grads_with_norm_(weights, MAX_GRADIENT_NORM, torch.tensor(norm))
        optimizer.param_groups[0]["lr"] = LEARNING_RATE * min(1.0, step / max(1, steps // 20)) * (1 - (step - 1) / steps)
        optimizer.step()
        optimizer.zero_grad()

        progress.done = step
        progress.tokens += sum(len(tokens) for tokens, _ in batch)
        progress.metrics.append({"step": step, "train_loss": loss})
        if at == batches - 1:
            if unseen:
                valid_loss = pipeline.evaluate(unseen)
                progress.metrics[-1]["valid_loss"] = valid_loss if math.isfinite(valid_loss) else None
            progress.epochs_kept = dict([*progress.epochs_kept.items(), (step, adapter.snapshot())][-KEPT_EPOCHS:])
        group.log(f"step {step}/{steps}  loss {loss:.4f}")
        if group.is_first:
            swarm.report(total_steps=steps, epoch=epoch + 1, **progress.metrics[-1])
        if any(due) and step < steps:
            checkpoints.save(progress)
    return progress


def main() -> None:
    torch.manual_seed(SEED)
    group = Group()
    # The links are measured first, while no member downloads its layers.
    base_bits, activation_bits = choose_base_bits(group), choose_activation_bits(group)
    if base_bits == 4:
        group.log("the base weights have 4 bits (QLoRA)")
    if group.is_split:
        group.log(f"activations are sent in {activation_bits} bits")
    stage = Stage(group, base_bits)
    adapter = Adapter(stage.model, SEED)

    max_tokens = min(MAX_TOKENS, getattr(stage.config, "max_position_embeddings", MAX_TOKENS))
    # Only rank 0 tokenizes: some chat templates insert today's date, on which the members may disagree.
    rows, unseen = [], []
    if group.is_first:
        rows = rows_of("training", stage.tokenizer, max_tokens)
        unseen = rows_of("validation", stage.tokenizer, max_tokens) if "validation" in swarm.data.names() else []
    rows, unseen = group.broadcast([rows, unseen])
    # A handful of examples needs more epochs to be learned.
    epochs = int(os.environ.get("N_EPOCHS") or max(3, min(25, math.ceil(100 / math.ceil(len(rows) / BATCH_SIZE)))))
    progress = train(group, Pipeline(group, stage, activation_bits, MAX_TOKENS), adapter, rows, unseen, epochs)

    output = Path(os.environ["SWARM_OUTPUT"])
    for step, snapshot in progress.epochs_kept.items():
        adapter.restore(snapshot)
        adapter.save(group, output / ("adapter" if step == progress.done else f"checkpoints/{step}"))
    if group.is_first:
        result = {
            "n_epochs": epochs,
            "batch_size": min(len(rows), BATCH_SIZE),
            "trained_tokens": progress.tokens,
            "metrics": progress.metrics,
            "base_bits": base_bits,
            **({"layers": group.partition, "activation_bits": activation_bits} if group.is_split else {}),
        }
        (output / "result.json").write_text(json.dumps(result))
    group.close()


if __name__ == "__main__":
    main()
