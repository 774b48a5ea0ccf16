"""A DDP script for a classifier of 3.2 million parameters. Each step sleeps in place of a GPU."""

import argparse
import hashlib
import json
import time

import torch
import torch.distributed as dist
from torch import nn
from torch.utils.data import DataLoader, DistributedSampler, TensorDataset

BATCH, FEATURES, HIDDEN, CLASSES, STEP_S = 16, 512, 1536, 40, 0.5
parser = argparse.ArgumentParser()
parser.add_argument("--batches", type=int, default=200, help="for all ranks together")
batches = parser.parse_args().batches

torch.set_num_threads(1)
torch.manual_seed(0)
centers = 0.4 * torch.randn(CLASSES, FEATURES)


def draw(count: int) -> tuple[torch.Tensor, torch.Tensor]:
    labels = torch.randint(CLASSES, (count,))
    return centers[labels] + torch.randn(count, FEATURES), labels


def held_out_loss() -> float:
    return nn.functional.cross_entropy(net(held_out[0]), held_out[1]).item()


dist.init_process_group("gloo")
net = nn.Sequential(
    nn.Linear(FEATURES, HIDDEN), nn.ReLU(), nn.Linear(HIDDEN, HIDDEN), nn.ReLU(), nn.Linear(HIDDEN, CLASSES)
)
held_out, data = draw(512), TensorDataset(*draw(BATCH * batches))
loader = DataLoader(data, BATCH, sampler=DistributedSampler(data))
optimizer = torch.optim.AdamW(net.parameters(), lr=3e-4, fused=True)
schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, len(loader))

dist.barrier()
start, curve = time.monotonic(), []
model = nn.parallel.DistributedDataParallel(net)
for step, (inputs, labels) in enumerate(loader):
    optimizer.zero_grad()
    loss = nn.functional.cross_entropy(model(inputs), labels)
    computed_at = time.monotonic() + STEP_S
    if step % 5 == 0 and dist.get_rank() == 0:
        curve.append([time.monotonic() - start, held_out_loss()])
        print(f"step {step}/{len(loader)}  {curve[-1][0]:.0f} s  held-out loss {curve[-1][1]:.3f}", flush=True)
    time.sleep(max(0, computed_at - time.monotonic()))
    loss.backward()
    nn.utils.clip_grad_norm_(model.parameters(), 1.0)
    optimizer.step()
    schedule.step()
model.eval()
if dist.get_rank() == 0:
    torch.save(net.state_dict(), "model.pt")
curve.append([time.monotonic() - start, held_out_loss()])

with open("/proc/net/dev") as devices:
    sent = sum(int(line.split(":")[1].split()[8]) for line in devices if ":" in line and "lo:" not in line)
weights = hashlib.sha256(nn.utils.parameters_to_vector(net.parameters()).detach().numpy()).hexdigest()[:12]
with open(f"rank{dist.get_rank()}.json", "w") as file:
    json.dump({"curve": curve, "sentBytes": sent, "weights": weights}, file)
print(f"finished after {curve[-1][0]:.0f} s with a held-out loss of {curve[-1][1]:.3f}, and sent {sent / 1e6:.0f} MB")
dist.destroy_process_group()
