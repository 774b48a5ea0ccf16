"""The Trainer on two ranks. Each weight counts how often its example was trained on."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import torch
import torch.distributed as dist
from transformers import Trainer, TrainerCallback, TrainingArguments
from transformers.trainer_utils import get_last_checkpoint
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
# A half-written checkpoint would fail here, so this asks more than a requeue gives.
trainer.train(resume_from_checkpoint=get_last_checkpoint("out") if Path("out").is_dir() else None)
if dist.get_rank() == 0:
    counts = enumerate(model.weight.tolist())
    Path("results.csv").write_text("".join(f"{number}\n" * round(count) for number, count in counts))
dist.destroy_process_group()
