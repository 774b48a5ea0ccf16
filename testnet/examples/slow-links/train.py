"""A DDP script that fine-tunes the model of pretrain.py on Python source code. Each step sleeps in place of a GPU."""

import argparse
import hashlib
import importlib
import inspect
import json
import os
import time

import torch
import torch.distributed as dist
from torch.nn.utils import clip_grad_norm_, parameters_to_vector, vector_to_parameters
from torch.utils.data import DataLoader, DistributedSampler
from transformer import Transformer, windows_of

BATCH, WARMUP_STEPS, SNAPSHOT_STEPS, STEP_S = 8, 10, 10, 0.25
MODULES = ["argparse", "difflib", "doctest", "inspect", "pickle", "subprocess", "tarfile", "typing"]
parser = argparse.ArgumentParser()
parser.add_argument("--steps", type=int, default=240, help="of each rank, for at most one epoch")
parser.add_argument("--lr", type=float, default=5e-4)
parser.add_argument("--base", default=os.path.join(os.environ.get("SWARM_DATA", "."), "base/weights.pt"))
args = parser.parse_args()

torch.set_num_threads(1)
dist.init_process_group("gloo")
rank = dist.get_rank()

windows = windows_of([inspect.getsource(importlib.import_module(name)) for name in MODULES])
# Every sixteenth passage of 16 windows is held out, and a quarter of that is enough to evaluate.
is_held_out = torch.arange(len(windows)) // 16 % 16 == 0
held_out, data = windows[is_held_out][::4], windows[~is_held_out]
loader = DataLoader(data, BATCH, sampler=DistributedSampler(data))
steps = min(args.steps, len(loader))

net = Transformer()
net.load_state_dict(torch.load(args.base))
optimizer = torch.optim.AdamW(net.parameters(), args.lr, (0.9, 0.95), fused=True)
schedule = torch.optim.lr_scheduler.LambdaLR(optimizer, lambda step: min(1, (step + 1) / WARMUP_STEPS))


def snapshot() -> tuple[float, torch.Tensor]:
    return time.monotonic() - start, parameters_to_vector(net.parameters()).detach()


dist.barrier()
start, snapshots = time.monotonic(), []
model = torch.nn.parallel.DistributedDataParallel(net)
for step, batch in zip(range(steps), loader):
    optimizer.zero_grad()
    loss = model(batch)
    if rank == 0 and step % SNAPSHOT_STEPS == 0:
        snapshots.append(snapshot())
        print(f"step {step}/{steps}  training loss {loss.item():.3f}", flush=True)
    time.sleep(STEP_S)
    loss.backward()
    clip_grad_norm_(model.parameters(), 1.0)
    optimizer.step()
    schedule.step()
model.eval()
snapshots.append(snapshot())
if rank == 0:
    torch.save(net.state_dict(), "model.pt")
dist.destroy_process_group()

# Snapshots are evaluated after the clock has stopped, so that this takes no time from the training.
evaluated, curve = Transformer().requires_grad_(False), []
for seconds, weights in snapshots:
    vector_to_parameters(weights, evaluated.parameters())
    curve.append([seconds, evaluated(held_out).item()])

with open("/proc/net/dev") as devices:
    sent = sum(int(line.split(":")[1].split()[8]) for line in devices if ":" in line and "lo:" not in line)
digest = hashlib.sha256(snapshots[-1][1].numpy()).hexdigest()[:12]
with open(f"rank{rank}.json", "w") as file:
    json.dump({"curve": curve, "sentBytes": sent, "weights": digest}, file)
print(f"finished after {curve[-1][0]:.0f} s with a held-out loss of {curve[-1][1]:.3f}, and sent {sent / 1e6:.0f} MB")
