"""Makes the base model, base/weights.pt, from the English prose of Python's help."""

import os
from pydoc_data.topics import topics

import torch
from transformer import Transformer, windows_of

STEPS, BATCH, LEARNING_RATE = 1500, 8, 2e-3

torch.set_num_threads(1)
torch.manual_seed(0)
net, windows = Transformer(), windows_of(sorted(set(topics.values())))
optimizer = torch.optim.AdamW(net.parameters(), LEARNING_RATE, (0.9, 0.95), fused=True)
schedule = torch.optim.lr_scheduler.OneCycleLR(optimizer, LEARNING_RATE, STEPS, pct_start=0.1, cycle_momentum=False)
for step in range(1, STEPS + 1):
    optimizer.zero_grad()
    loss = net(windows[torch.randint(len(windows), (BATCH,))])
    loss.backward()
    torch.nn.utils.clip_grad_norm_(net.parameters(), 1.0)
    optimizer.step()
    schedule.step()
    if step % 250 == 0:
        print(f"step {step}/{STEPS}  loss {loss.item():.3f}", flush=True)
os.makedirs("base", exist_ok=True)
torch.save(net.state_dict(), "base/weights.pt")
