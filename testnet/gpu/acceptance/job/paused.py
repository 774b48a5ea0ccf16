"""Counts on the GPU, with a file that never rests, until backups have paused it twice."""

import signal
import time

import torch
from result import report

pauses: list[float] = []
signal.signal(signal.SIGCONT, lambda *_: pauses.append(time.monotonic()))
counts = torch.zeros(1024, dtype=torch.int64).cuda()
steps, deadline = 0, time.monotonic() + 300
with open("rows.csv", "ab", buffering=0) as rows:
    while len(pauses) < 2 and time.monotonic() < deadline:
        counts += 1
        steps += 1
        rows.write(b"\n")
report(wasPaused=len(pauses) >= 2, wrong=(counts.cpu() != steps).sum().item())
