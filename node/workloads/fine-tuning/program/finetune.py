"""Trains a LoRA adapter for a chat model. Swarm runs it for each fine-tuning job; a copy of yours can take its place.

It reads   the datasets `training` and optionally `validation`; the base model, as transformers saves it, from the
           dataset that $BASE_DATA names, or from the Hugging Face Hub by the name in $BASE_MODEL; the variables below,
           $CHECKPOINT_SECONDS, and those of `tuning/precision.py`
It writes  $SWARM_OUTPUT/adapter       the adapter, in PEFT's format
           $SWARM_OUTPUT/checkpoints   the adapters after the last epochs, each in a folder named after its step
           $SWARM_OUTPUT/result.json   the hyperparameters, the numbers of examples, and the loss of each step
           $SWARM_OUTPUT/merged, gguf  if $EXPORT asks for them (`tuning/export.py`)
It reports its step and loss with `swarm.report`, and resumes from its last checkpoint if a provider is lost.
At each checkpoint and stop, it writes an unfinished adapter and its state (`tuning/output.py`), which it accepts as the
dataset `resume`.

With $SWARM_SPLIT_LAYERS, such as 37,25,18, each member trains that many layers, and rank 0 reports and writes.
"""

from __future__ import annotations

import functools
import json
import math
import os
import random
import sys
from datetime import datetime
from typing import Any

import torch
from tuning.adapter import RANK, Adapter
from tuning.checkpoints import Checkpoints, Progress, earlier_run, resumed, return_latest
from tuning.encoder import Encoder
from tuning.examples import Examples, prepare
from tuning.export import Export
from tuning.group import Group
from tuning.output import Output, result_of
from tuning.pipeline import Pipeline
from tuning.precision import choose_activation_bits, choose_base_bits
from tuning.settings import file_digest, refuse_changes
from tuning.stage import Stage, load_tokenizer
from tuning.stop import Stop
from tuning.store import ExampleStore
from tuning.time_limit import TimeLimit

import swarm

LEARNING_RATE_MULTIPLIER = float(os.environ.get("LEARNING_RATE_MULTIPLIER", "1"))
LEARNING_RATE = 2e-4 * LEARNING_RATE_MULTIPLIER
SEED = int(os.environ.get("SEED", "0"))
BATCH_SIZE = int(os.environ.get("BATCH_SIZE", "8"))
MAX_TOKENS = int(os.environ.get("MAX_TOKENS", "4096"))  # Longer examples are truncated only if it is set.
LORA_RANK = int(os.environ.get("LORA_RANK", RANK))
LORA_ALPHA = json.loads(os.environ.get("LORA_ALPHA", str(2 * LORA_RANK)))  # Some engines need a whole number to stay one.
VALIDATION_SHARE = float(os.environ.get("VALIDATION_SHARE", "0"))
ROW_PER_ANSWER = os.environ.get("ROW_PER_ANSWER") == "1"
MAX_GRADIENT_NORM = 1.0
KEPT_EPOCHS = 3
VALIDATIONS_PER_EPOCH = 10


@functools.lru_cache(maxsize=1)
def order_of(epoch: int, count: int) -> list[int]:
    """Depends on the epoch alone, so that it is the same on all members and after a restart."""
    return random.Random(f"{SEED} {epoch}").sample(range(count), count)


def train(
    group: Group,
    pipeline: Pipeline,
    adapter: Adapter,
    training: ExampleStore,
    validation: ExampleStore,
    run: dict[str, Any],
    stop: Stop,
    time_limit: TimeLimit,
    is_exported: bool,
) -> Progress:
    batches = math.ceil(len(training) / BATCH_SIZE)
    # Between two validations lie at least twice as many examples as one takes.
    validation_interval = math.ceil(max(batches / VALIDATIONS_PER_EPOCH, 2 * len(validation) / BATCH_SIZE))
    steps = run["total_steps"]
    weights = list(adapter.weights.values())
    optimizer = torch.optim.AdamW(weights, lr=LEARNING_RATE, weight_decay=0.0)
    checkpoints = Checkpoints(group, adapter, optimizer, run)
    progress = checkpoints.resume()
    stop.save = lambda: checkpoints.save_at_stop(progress, Output())

    def validate() -> None:
        is_due = progress.done % batches % validation_interval == 0
        if len(validation) > 0 and is_due and "valid_loss" not in progress.metrics[-1]:
            valid_loss = pipeline.evaluate(validation.rows())
            with stop.postponed():
                progress.metrics[-1]["valid_loss"] = valid_loss if math.isfinite(valid_loss) else None

    if progress.done:
        group.log(f"goes on after step {progress.done} of {steps}")
        validate()  # The stop may have interrupted it.

    for step in range(progress.done + 1, steps + 1):
        epoch, at = divmod(step - 1, batches)
        indices = order_of(epoch, len(training))[at * BATCH_SIZE : (at + 1) * BATCH_SIZE]
        batch = [row for index in indices for row in training[index]]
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
        valid_loss = progress.metrics[-1].get("valid_loss")
        group.log(f"step {step}/{steps}  loss {loss:.4f}" + ("" if valid_loss is None else f"  validation loss {valid_loss:.4f}"))
        if group.is_first:
            swarm.report(total_steps=steps, epoch=epoch + 1, **progress.metrics[-1], **time_limit.check(step, steps))
        # If the export fails, the last checkpoint lets a job repeat it without training.
        if any(due) if step < steps else is_exported:
            checkpoints.save(progress, stop)
    return progress


def describe_run(group: Group, training: Examples, validation: Examples, base_bits: int, activation_bits: int) -> dict[str, Any]:
    batches = math.ceil(len(training) / BATCH_SIZE)
    # A handful of examples needs more epochs to be learned.
    epochs = int(os.environ.get("N_EPOCHS") or max(3, min(25, math.ceil(100 / batches))))
    sent_bits = "8" if activation_bits == 8 else "full"
    settings = {
        "model": os.environ.get("BASE_MODEL"),
        "commit": os.environ.get("BASE_COMMIT"),
        "training_file": file_digest("training"),
        "validation_file": file_digest("validation") if "validation" in swarm.data.names() else None,
        "validation_share": VALIDATION_SHARE or None,
        "tokenized_examples": training.digest(),
        "row_per_answer": ROW_PER_ANSWER,
        "rank": LORA_RANK,
        "alpha": LORA_ALPHA,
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
        "batch_size": min(len(training), BATCH_SIZE),
        "examples": {each.name: each.counts() for each in (training, validation) if len(each) > 0},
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

    training, validation = ExampleStore(), ExampleStore()
    run = {}
    # Only rank 0 tokenizes: some chat templates insert today's date, on which the members may disagree.
    if group.is_first:
        date = earlier_run().get("date") or datetime.now().isoformat()
        tokenizer, config = load_tokenizer(group)
        max_tokens = min(MAX_TOKENS, getattr(config, "max_position_embeddings", MAX_TOKENS))
        encoder = Encoder(tokenizer, datetime.fromisoformat(date), ROW_PER_ANSWER)
        training, validation = prepare(encoder, max_tokens, VALIDATION_SHARE, SEED, is_resumed=bool(resumed().get("run")))
        run = {**describe_run(group, training, validation, base_bits, activation_bits), "date": date}
        if stopped := resumed().get("run"):
            refuse_changes(stopped["settings"], run["settings"])
    run = group.broadcast(run)
    training.broadcast(group)
    validation.broadcast(group)

    stage = Stage(group, base_bits)
    adapter = Adapter(stage.model, SEED, LORA_RANK, LORA_ALPHA)
    export = Export(group)
    export.check(adapter)
    pipeline = Pipeline(group, stage, activation_bits, MAX_TOKENS)
    progress = train(group, pipeline, adapter, training, validation, run, stop, time_limit, export.is_wanted)

    output = Output()
    if export.is_wanted and group.is_first:
        with stop.postponed():
            return_latest(output)  # In case the export is killed.
    draft = output.draft("finished")
    for step, snapshot in progress.epochs_kept.items():
        adapter.restore(snapshot)
        adapter.save(group, draft / ("adapter" if step == progress.done else f"checkpoints/{step}"))
    export.write(draft)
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
