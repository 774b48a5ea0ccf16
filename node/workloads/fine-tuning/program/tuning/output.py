"""The files that a fine-tuning returns. They are written aside and then renamed, since the program can be killed."""

from __future__ import annotations

import json
import os
import shutil
from pathlib import Path
from typing import Any

import torch
from safetensors.torch import save_file

ENTRIES = ("resume", "adapter", "checkpoints", "merged", "gguf", "result.json")


class Output:
    def __init__(self) -> None:
        self._root = Path(os.environ["SWARM_OUTPUT"])
        self._drafts = self._root / ".partial"

    def draft(self, name: str) -> Path:
        folder = self._drafts / name
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        return folder

    def publish(self, draft: Path) -> None:
        """Replaces the whole output."""
        replaced = self.draft("replaced")
        for name in ENTRIES:
            if (self._root / name).exists():
                (self._root / name).rename(replaced / name)
            if (draft / name).exists():
                (draft / name).rename(self._root / name)
        shutil.rmtree(self._drafts, ignore_errors=True)

    def clear(self) -> None:
        self.publish(self.draft("empty"))

    def try_backup(self, checkpoint: dict[str, Any]) -> None:
        """A failure keeps the previous backup, and frees the disk space of this one."""
        try:
            self.write_unfinished(checkpoint, is_quiet=True)
        except Exception:
            shutil.rmtree(self._drafts, ignore_errors=True)

    def write_unfinished(self, checkpoint: dict[str, Any], is_quiet: bool = False) -> None:
        """Writes the adapter of a whole checkpoint, and what `swarm finetune --resume` needs. Needs no model."""
        run = checkpoint["run"]
        unfinished = {"step": checkpoint["done"], "total_steps": run["total_steps"]}
        result = result_of(run, checkpoint["tokens"], checkpoint["metrics"])
        draft = self.draft("unfinished")
        for path, content in {
            "adapter/adapter_config.json": checkpoint["adapter_config"],
            "adapter/unfinished.json": unfinished,
            "resume/settings.json": {**run["settings"], "job": os.environ.get("SWARM_JOB")},
            "result.json": {**result, "unfinished": unfinished},
        }.items():
            (draft / path).parent.mkdir(exist_ok=True)
            (draft / path).write_text(json.dumps(content))
        save_file(checkpoint["weights"], draft / "adapter/adapter_model.safetensors", metadata={"format": "pt"})
        torch.save(checkpoint, draft / "resume/checkpoint.pt")
        self.publish(draft)
        if not is_quiet:
            print(f"saved the adapter of step {checkpoint['done']} of {run['total_steps']}", flush=True)


def result_of(run: dict[str, Any], tokens: int, metrics: list[dict[str, Any]]) -> dict[str, Any]:
    return {**run["result"], "trained_tokens": tokens, "metrics": metrics}
