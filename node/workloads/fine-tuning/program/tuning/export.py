"""Writes the whole model in the formats that $EXPORT lists: the folders `merged` and `gguf` of the output.

Rank 0 merges the adapter into the base model's own files, so QLoRA and splits make no difference. `swarm finetune`
sends the merging code, which it shares with `swarm serve`, and llama.cpp's converter as datasets.
"""

from __future__ import annotations

import importlib
import json
import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from typing import Any

import torch
from transformers import AutoTokenizer

import swarm
from _swarm_weights import Weights

from .adapter import Adapter
from .group import Group
from .modelfile import GGUF_FILE, modelfile

FORMATS = ("merged", "gguf")
MERGE_SET = "export-merge"
CONVERTER_SET = "export-converter"
# The converter writes several GB a minute.
CONVERTER_TIMEOUT_S = 6 * 3600
# Layers for multi-token prediction were not trained, and llama.cpp cannot load a model whose files have lost them.
# The flag --no-mtp would be an error for architectures without such layers.
CONVERTER = "import convert_hf_to_gguf as converter; converter.ModelBase.no_mtp = True; converter.main()"
SHOWN_LINES = 10
# Writes each turn as `Encoder` writes a prompt and its completion.
PLAIN_TEMPLATE = (
    "BOS{% for message in messages %}{{ message['content'] }}"
    "{% if message['role'] == 'system' %}{{ '\\n\\n' }}{% endif %}"
    "{% if message['role'] == 'assistant' %}{{ eos_token }}{% if not loop.last %}BOS{% endif %}{% endif %}"
    "{% endfor %}"
)


class ExportError(Exception):
    pass


class Export:
    def __init__(self, group: Group) -> None:
        self._group = group
        self._formats = [name for name in os.environ.get("EXPORT", "").split(",") if name]
        self.is_wanted = bool(self._formats)
        if not set(self._formats) <= set(FORMATS):
            sys.exit(f"EXPORT takes {' and '.join(FORMATS)}, not {os.environ['EXPORT']}")

    def check(self, adapter: Adapter) -> None:
        """Rehearses the export without weights, and exits if it fails. All members must call this before training."""
        if not self.is_wanted:
            return
        shapes = {name: torch.tensor(weight.shape) for name, weight in adapter.weights.items()}
        if self._group.is_split:
            shapes = self._group.gather(shapes)
        if not self._group.is_first:
            return
        empty = {name: torch.empty(shape.tolist(), device="meta") for name, shape in shapes.items()}
        lora = _lora_merge()
        try:
            source = self._source(lora)
            sizes = lora.model_files(source).values()
            # The move into the output can copy, one file at a time.
            largest = sum(sizes) if "gguf" in self._formats else max(sizes)
            lora.require_space(Path.home(), len(self._formats) * sum(sizes) + largest)
            with tempfile.TemporaryDirectory(dir=Path.home()) as folder:
                model = Path(folder, "model")
                lora.copy_model(source, model, headers_only=True)
                lora.plan(model, empty, adapter.config())
                if "gguf" in self._formats:
                    _write_gguf(model, Path(folder, "gguf"), "--dry-run")
        except (lora.MergeError, ExportError) as error:
            sys.exit(f"this model cannot be exported, so it was not trained: {error}")

    def write(self, output: Path) -> None:
        """Exports `output/adapter`. A failure leaves no partial files."""
        if not self.is_wanted or not self._group.is_first:
            return
        lora = _lora_merge()
        try:
            # The output is backed up to the requester while the job runs, so it gets only finished files.
            with tempfile.TemporaryDirectory(dir=Path.home()) as folder:
                merged = Path(folder, "merged")
                print("merging the adapter into the model", flush=True)
                lora.copy_model(self._source(lora), merged)
                lora.merge(merged, *lora.read_adapter(output / "adapter"))
                if os.environ.get("PLAIN_PROMPTS") == "1":
                    _use_plain_template(merged)
                if "gguf" in self._formats:
                    print("converting the model to GGUF", flush=True)
                    _write_gguf(merged, Path(folder, "gguf"))
                if "merged" not in self._formats:
                    shutil.rmtree(merged)
                for built in Path(folder).iterdir():
                    _move(built, output / built.name)
        except Exception as error:
            for name in FORMATS:
                shutil.rmtree(output / name, ignore_errors=True)
            raise ExportError(f"the export failed, but the adapter is complete: {error}") from error

    def _source(self, lora: Any) -> Any:
        if not self._group.is_split:
            return lora.Folder(Path(swarm.data.wait_all(os.environ["BASE_DATA"])))
        return Weights(os.environ["BASE_DATA"])


def _lora_merge() -> Any:
    sys.path.append(swarm.data.wait_all(MERGE_SET))
    return importlib.import_module("lora_merge")


def _use_plain_template(model: Path) -> None:
    """A Modelfile alone would not do: llama.cpp runs the template in the GGUF file, and Ollama may prefer it."""
    tokenizer = AutoTokenizer.from_pretrained(model, local_files_only=True)
    if not tokenizer.chat_template:
        return
    print("the model was trained without its chat template, so the export's template passes prompts on unchanged", flush=True)
    has_bos = tokenizer("")["input_ids"][:1] == [tokenizer.bos_token_id]
    template = PLAIN_TEMPLATE.replace("BOS", "{{ bos_token }}" if has_bos else "")
    (model / "chat_template.jinja").write_text(template)
    (model / "chat_template.json").unlink(missing_ok=True)
    shutil.rmtree(model / "additional_chat_templates", ignore_errors=True)
    config = model / "tokenizer_config.json"
    if config.exists():
        config.write_text(json.dumps({**json.loads(config.read_bytes()), "chat_template": template}, indent=2))


def _move(folder: Path, target: Path) -> None:
    """Fails if a stop has removed the target's parent, which moving the whole folder would create again."""
    target.mkdir()
    for path in folder.iterdir():
        shutil.move(path, target / path.name)


def _write_gguf(model: Path, target: Path, *flags: str) -> None:
    target.mkdir()
    name = os.environ.get("BASE_MODEL", "model").rpartition("/")[2]
    done = subprocess.run(
        [sys.executable, "-B", "-c", CONVERTER, model, "--outfile", target / GGUF_FILE, f"--model-name={name}", *flags],
        cwd=swarm.data.wait_all(CONVERTER_SET),
        env={**os.environ, "HF_HUB_OFFLINE": "1", "TQDM_DISABLE": "1"},
        capture_output=True,
        text=True,
        errors="replace",
        timeout=CONVERTER_TIMEOUT_S,
    )
    if done.returncode != 0:
        lines = [line for line in done.stderr.splitlines() if line and not line.startswith("INFO:")]
        print(*lines[-SHOWN_LINES:], sep="\n", file=sys.stderr, flush=True)
        reason = lines[-1] if done.returncode > 0 and lines else "it was killed; raise --memory"
        raise ExportError(f"llama.cpp's converter failed ({reason}); --export merged does not need it")
    (target / "Modelfile").write_text(modelfile(model), encoding="utf-8")
