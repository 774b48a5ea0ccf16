"""Compares a gradient on the GPU with the CPU's. It uses cuDNN, cuBLAS, a loader process and pinned memory."""

import copy

import torch
from result import report

torch.manual_seed(0)
host = torch.nn.Sequential(torch.nn.Conv2d(3, 8, 3), torch.nn.Tanh(), torch.nn.Flatten(), torch.nn.Linear(288, 4))
gpu = copy.deepcopy(host).cuda()
for batch in torch.utils.data.DataLoader(torch.randn(32, 3, 8, 8), batch_size=8, num_workers=1, pin_memory=True):
    host(batch).square().sum().backward()
    gpu(batch.cuda(non_blocking=True)).square().sum().backward()
expected = host[0].weight.grad
report(gpus=torch.cuda.device_count(), error=((gpu[0].weight.grad.cpu() - expected).norm() / expected.norm()).item())
