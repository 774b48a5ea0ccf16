"""Measures what the fine-tuning program needs to prepare conversations."""

from __future__ import annotations

import json
import tempfile
import time
from datetime import datetime
from pathlib import Path

from template_survey import TEMPLATES, make_tokenizer
from tuning.encoder import Encoder
from tuning.examples import prepare
from tuning_member import memory_kib

import swarm

TURNS = 5


def measure(counts: list[int]) -> list[dict[str, float]]:
    """For each number of conversations, the CPU time, the tokens, and the peak memory so far."""
    results = []
    with tempfile.TemporaryDirectory() as folder:
        encoder = Encoder(make_tokenizer((TEMPLATES / "qwen3.jinja").read_text(), folder), datetime.now())
        file = Path(folder, "training")
        vars(swarm.data).update(names=lambda: ["training"], files=lambda _: iter([file]))
        for count in counts:
            with file.open("w") as lines:
                for number in range(count):
                    # Repeated texts keep the tokenizer's cache of words small.
                    turn = [{"role": role, "content": f"{number % 100:04} " * 10} for role in ("user", "assistant")]
                    print(json.dumps({"messages": turn * TURNS}), file=lines)
            start = time.process_time()
            training, _ = prepare(encoder, 4096, 0.05, 0)
            seconds = time.process_time() - start
            tokens = sum(len(tokens) for tokens, _ in training.rows())
            results.append({"seconds": seconds, "tokens": tokens, "peakMib": memory_kib("VmHWM") / 1024})
    return results
