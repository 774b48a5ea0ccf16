/**
 * How many training steps one synchronization round of `--sync local` (local SGD) takes while the script keeps the GPU
 * busy. It runs on the CUDA mock, over loopback.
 */
import { unavailableReason } from '../../../../node/machine/privileged/_lab.ts'
import { whyNoMockCuda } from '../../../../testnet/gpu/cuda/mock.ts'
import { Ranks } from '../../../../testnet/sync/ranks.ts'
import type { Bench } from '../../bench.ts'

/** The 448 tensors and 42 M parameters of a LoRA of rank 16 on Llama 3 8B. A step is 3,000 kernels that take 2 s. */
const script = `
import torch, mock_cuda, torch.distributed as dist
class Lora(torch.nn.Module):
    def __init__(self):
        super().__init__()
        widths = ([4096] * 9 + [1024] * 2 + [14336] * 3) * 32
        self.weights = torch.nn.ParameterList(torch.zeros(16, each) for each in widths)
    def forward(self):
        mock_cuda.launch(2 / 3000, 3000)
        return sum(each.sum() for each in self.weights)
dist.init_process_group("nccl")
model = torch.nn.parallel.DistributedDataParallel(Lora().cuda())
optimizer = torch.optim.SGD(model.parameters())
for step in range(30):
    model().backward()
    optimizer.step()
model.eval()
`

export const bench: Bench = {
  measurements: [{ name: 'local_round_steps_busy_gpu', unit: 'steps', goal: 5, better: 'less' }],
  missing: async () => (await unavailableReason()) || (await whyNoMockCuda()) || undefined,
  run: async () => {
    using lab = await Ranks.open([], { mockCuda: true })
    const { ranks } = lab.start({ mode: 'local', script, env: { SWARM_SYNC_STEPS: '1..20' } })
    const logs = await Promise.all(ranks.map(async (rank) => (await rank.waitForExit()).log))
    const steps = /rounds of (\d+) steps/.exec(logs.join())?.[1]
    if (steps === undefined) throw new Error(`the training failed:\n${logs.join('\n')}`)
    return { local_round_steps_busy_gpu: [Number(steps)] }
  }
}
