"""Fits the weights 1 to 8 with DDP. Each of two ranks sees half of the features, so neither can learn all weights alone."""

import torch
import torch.distributed as dist
from result import report

dist.init_process_group("nccl")
torch.manual_seed(dist.get_rank())
truth = torch.arange(1.0, 9.0).cuda()
own_features = torch.arange(8) % 2 == dist.get_rank()
layer = torch.nn.Linear(8, 1, bias=False).cuda()
model = torch.nn.parallel.DistributedDataParallel(layer, device_ids=[0])
optimizer = torch.optim.SGD(model.parameters(), lr=0.02)
for _ in range(600):
    x = (torch.randn(64, 8) * own_features).cuda()
    optimizer.zero_grad()
    (model(x).squeeze(1) - x @ truth).square().mean().backward()
    optimizer.step()
dist.barrier()
model.eval()
report(weights=layer.weight[0].tolist())
dist.destroy_process_group()
