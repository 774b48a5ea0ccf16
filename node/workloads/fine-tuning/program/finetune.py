"""Trains a LoRA adapter for a chat model. Swarm runs it for each fine-tuning job; a copy of yours can take its place.

It reads   the datasets `training` and optionally `validation`; the base model, as transformers saves it, from the
           dataset that $BASE_DATA names, or from the Hugging Face Hub by the name in $BASE_MODEL; the variables below,
           $CHECKPOINT_SECONDS, and those of `tuning/precision.py`
It writes  $SWARM_OUTPUT/adapter       the adapter, in PEFT's format
           $SWARM_OUTPUT/checkpoints   the adapters after the last epochs, each in a folder named after its step
           $SWARM_OUTPUT/result.json   the hyperparameters, and the loss of each step
It reports its step and loss with `swarm.report`, and resumes from its last checkpoint if a provider is lost.
If it is stopped, it writes an unfinished adapter and a checkpoint (`tuning/output.py`), which it accepts as the dataset `resume`.

With $SWARM_SPLIT_LAYERS, such as 37,25,18, each member trains that many layers, and rank 0 reports and writes.
"""

from __future__ import annotations

import json
import math
import os
import random
import sys
from datetime import datetime
from typing import Any

import torch
from tuning.adapter import Adapter
from tuning.checkpoints import Checkpoints, Progress, earlier_run, resumed, return_latest
from tuning.examples import Row, rows_of
from tuning.group import Group
from tuning.output import Output, result_of
from tuning.pipeline import Pipeline
from tuning.precision import choose_activation_bits, choose_base_bits
from tuning.settings import file_digest, pin_date, refuse_changes, rows_digest
from tuning.stage import Stage
from tuning.stop import Stop
from tuning.time_limit import TimeLimit

import swarm

LEARNING_RATE_MULTIPLIER = float(os.environ.get("LEARNING_RATE_MULTIPLIER", "1"))
LEARNING_RATE = 2e-4 * LEARNING_RATE_MULTIPLIER
SEED = int(os.environ.get("SEED", "0"))
BATCH_SIZE = int(os.environ.get("BATCH_SIZE", "8"))
MAX_TOKENS = int(os.environ.get("MAX_TOKENS", "4096"))  # Longer conversations are truncated.
MAX_GRADIENT_NORM = 1.0
KEPT_EPOCHS = 3


def train(
    group: Group,
    pipeline: Pipeline,
    adapter: Adapter,
    rows: list[Row],
    unseen: list[Row],
    run: dict[str, Any],
    stop: Stop,
    time_limit: TimeLimit,
) -> Progress:
    batches = math.ceil(len(rows) / BATCH_SIZE)
    steps = run["total_steps"]
    weights = list(adapter.weights.values())
    optimizer = torch.optim.AdamW(weights, lr=LEARNING_RATE, weight_decay=0.0)
    checkpoints = Checkpoints(group, adapter, optimizer, run)
    progress = checkpoints.resume()
    stop.save = lambda: checkpoints.save_at_stop(progress, Output())

    def validate() -> None:
        if unseen and progress.done % batches == 0 and "valid_loss" not in progress.metrics[-1]:
            valid_loss = pipeline.evaluate(unseen)
            with stop.postponed():
                progress.metrics[-1]["valid_loss"] = valid_loss if math.isfinite(valid_loss) else None

    if progress.done:
        group.log(f"goes on after step {progress.done} of {steps}")
        validate()  # The stop may have interrupted it.

    for step in range(progress.done + 1, steps + 1):
        epoch, at = divmod(step - 1, batches)
        # The order depends on the epoch alone, so that it is the same on all members and after a restart.
        order = random.Random(f"{SEED} {epoch}").sample(rows, len(rows))
        batch = order[at * BATCH_SIZE : (at + 1) * BATCH_SIZE]
        torch.manual_seed(SEED + step)  # For models with dropout.
        own_loss = pipeline.train(batch)
        # Summed in 32 bits, the norm would depend on the partition, and bfloat16 amplifies the smallest difference.
        own_norm = torch.stack([weight.grad.norm() for weight in weights if weight.grad is not None]).double().norm()
        with stop.agreement:
            losses, norms, due = group.exchange(own_loss, own_norm.item(), checkpoints.is_due())
            loss, norm = losses[-1], math.hypot(*norms)
            if not math.isfinite(loss + norm):
                sys.exit(f"training diverged at step {step} (loss {loss}, gradient norm {norm}): try a lower learning rate")
            torch.nn.utils.clip_grads_with_norm_(weights, MAX_GRADIENT_NORM, torch.tensor(norm))
            optimizer.param_groups[0]["lr"] = LEARNING_RATE * min(1.0, step / max(1, steps // 20)) * (1 - (step - 1) / steps)
            with stop.postponed():
                optimizer.step()
                optimizer.zero_grad()
                progress.done = step
                progress.tokens += sum(len(tokens) for tokens, _ in batch)
                progress.metrics.append({"step": step, "train_loss": loss})
                if at == batches - 1:
                    progress.epochs_kept = dict([*progress.epochs_kept.items(), (step, adapter.snapshot())][-KEPT_EPOCHS:])
        validate()
        group.log(f"step {step}/{steps}  loss {loss:.4f}")
        if group.is_first:
            swarm.report(total_steps=steps, epoch=epoch + 1, **progress.metrics[-1], **time_limit.check(step, steps))
        if any(due) and step < steps:
            checkpoints.save(progress)
    return progress


def describe_run(group: Group, rows: list[Row], base_bits: int, activation_bits: int) -> dict[str, Any]:
    batches = math.ceil(len(rows) / BATCH_SIZE)
    # A handful of examples needs more epochs to be learned.
    epochs = int(os.environ.get("N_EPOCHS") or max(3, min(25, math.ceil(100 / batches))))
    sent_bits = "8" if activation_bits == 8 else "full"
    settings = {
        "model": os.environ.get("BASE_MODEL"),
        "commit": os.environ.get("BASE_COMMIT"),
        "training_file": file_digest("training"),
        "validation_file": file_digest("validation") if "validation" in swarm.data.names() else None,
        "tokenized_examples": rows_digest(rows),
        "epochs": epochs,
        "batch_size": BATCH_SIZE,
        "learning_rate_multiplier": LEARNING_RATE_MULTIPLIER,
        "max_tokens": MAX_TOKENS if "MAX_TOKENS" in os.environ else None,
        "seed": SEED,
        "base_bits": base_bits,
        "activation_bits": sent_bits if group.is_split else os.environ.get("ACTIVATION_BITS"),
    }
    result = {
        "n_epochs": epochs,
        "batch_size": min(len(rows), BATCH_SIZE),
        "base_bits": base_bits,
        **({"layers": group.partition, "activation_bits": activation_bits} if group.is_split else {}),
    }
    return {"total_steps": epochs * batches, "settings": settings, "result": result}


def finetune(group: Group, stop: Stop) -> None:
    time_limit = TimeLimit()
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
    run = {}
    if group.is_first:
        date = earlier_run().get("date") or datetime.now().isoformat()
        pin_date(stage.tokenizer, datetime.fromisoformat(date))
        rows = rows_of("training", stage.tokenizer, max_tokens)
        unseen = rows_of("validation", stage.tokenizer, max_tokens) if "validation" in swarm.data.names() else []
        run = {**describe_run(group, rows, base_bits, activation_bits), "date": date}
        if stopped := resumed().get("run"):
            refuse_changes(stopped["settings"], run["settings"])
    rows, unseen, run = group.broadcast([rows, unseen, run])
    pipeline = Pipeline(group, stage, activation_bits, MAX_TOKENS)
    progress = train(group, pipeline, adapter, rows, unseen, run, stop, time_limit)

    output = Output()
    draft = output.draft("finished")
    for step, snapshot in progress.epochs_kept.items():
        adapter.restore(snapshot)
        adapter.save(group, draft / ("adapter" if step == progress.done else f"checkpoints/{step}"))
    with stop.postponed():
        if group.is_first:
            (draft / "result.json").write_text(json.dumps(result_of(run, progress.tokens, progress.metrics)))
            stop.save = lambda: None
        output.publish(draft)


def main() -> None:
    torch.manual_seed(SEED)
    group = Group()
    if not group.is_first:
        Output().clear()  # After a restart, every member gets the files of the earlier rank 0.
    # Until training begins, a stop returns the checkpoint from which it would have continued.
    with Stop(lambda: group.is_first and return_latest(Output())) as stop:
        finetune(group, stop)
    group.close()


if __name__ == "__main__":
    main()
