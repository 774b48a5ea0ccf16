"""The Trainer on two ranks. Each weight counts how often its example was trained on."""

from __future__ import annotations

import json
from contextlib import suppress
from pathlib import Path
from typing import Any

import torch
import torch.distributed as dist
from transformers import Trainer, TrainerCallback, TrainingArguments
from trial_steps import COUNT, is_released, pace, report


class Counts(torch.nn.Module):  # type: ignore[misc]
    _keys_to_ignore_on_save = None

    def __init__(self) -> None:
        super().__init__()
        self.weight = torch.nn.Parameter(torch.zeros(COUNT))

    def forward(self, labels: Any) -> dict[str, Any]:
        return {"loss": -self.weight[labels].sum()}


class Pace(TrainerCallback):  # type: ignore[misc]
    def on_train_begin(self, args: Any, state: Any, control: Any, **_: Any) -> None:
        if state.is_world_process_zero:
            report("from", state.global_step)

    def on_step_end(self, args: Any, state: Any, control: Any, **_: Any) -> None:
        if pace(state.global_step == state.max_steps, is_any_released):
            control.should_save = False

    def on_save(self, args: Any, state: Any, control: Any, **_: Any) -> None:
        if state.is_world_process_zero:
            report("done", state.global_step)


def is_any_released() -> bool:
    released = torch.tensor(int(is_released()))
    dist.all_reduce(released)
    return bool(released)


def last_checkpoint() -> str | None:
    """Unlike `get_last_checkpoint`, it skips one that was cut short. The Trainer writes its state last."""
    whole = {}
    for path in Path("out").glob("checkpoint-*/trainer_state.json"):
        with suppress(ValueError):
            whole[json.loads(path.read_text())["global_step"]] = str(path.parent)
    return whole[max(whole)] if whole else None


arguments = TrainingArguments(
    "out",
    use_cpu=True,
    ddp_backend="gloo",
    optim="sgd",
    # DDP averages the gradients of the two ranks.
    learning_rate=2,
    lr_scheduler_type="constant",
    max_grad_norm=0,
    num_train_epochs=1,
    per_device_train_batch_size=1,
    save_steps=3,
    save_total_limit=2,
    disable_tqdm=True,
)
model = Counts()
trainer = Trainer(model, arguments, train_dataset=[{"labels": each} for each in range(COUNT)], callbacks=[Pace()])
trainer.train(resume_from_checkpoint=last_checkpoint())
if dist.get_rank() == 0:
    counts = enumerate(model.weight.tolist())
    Path("results.csv").write_text("".join(f"{number}\n" * round(count) for number, count in counts))
dist.destroy_process_group()
