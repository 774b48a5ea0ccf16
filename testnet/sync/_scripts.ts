/** What the tests of `--sync` share. */
import ava, { type ExecutionContext } from 'ava'
import { unavailableReason } from '../../node/machine/privileged/_lab.ts'
import { whyNoMockCuda } from '../gpu/cuda/mock.ts'
import { Ranks } from './ranks.ts'

const [noSandbox, noMock] = await Promise.all([unavailableReason(), whyNoMockCuda()])

/** Returns a `test` whose implementations share one fork server. */
export function suite(imports: string[] = [], { mockCuda = false } = {}) {
  const missing = noSandbox || (mockCuda && noMock)
  let opened: Promise<Ranks> | undefined
  const test = (title: string, run: (t: ExecutionContext, lab: Ranks) => Promise<void>): void => {
    if (missing) return ava.serial.skip(`[${missing}] ${title}`, () => {})
    ava.serial(title, async (t) => {
      opened ??= Ranks.open(imports, { mockCuda })
      await run(t, await opened)
    })
  }
  return { test, close: async () => (await opened)?.[Symbol.dispose]() }
}

export const HELPERS = `
import copy, hashlib, json, os, signal, sys, time, torch, torch.distributed as dist
from torch import nn
from torch.nn.parallel import DistributedDataParallel as DDP
# One write, since a thread of Swarm may print a warning at any time.
def result(value): print(f"\\nRESULT {json.dumps(value)}\\n", end="")
def digest(tensors): return hashlib.sha256(repr([each.tolist() for each in tensors]).encode()).hexdigest()[:12]
def die(): os.kill(os.getpid(), signal.SIGKILL)
`

export const START = `${HELPERS}
import datetime
dist.init_process_group("gloo", timeout=datetime.timedelta(seconds=float(os.environ.get("TIMEOUT", 90))))
rank, world = dist.get_rank(), dist.get_world_size()
`

/** The gradient of every weight is minus the input, so with SGD the right weights follow from arithmetic. */
export const SLOPE = `${START}
class Slope(nn.Module):
    def __init__(self):
        super().__init__()
        self.weight = nn.Parameter(torch.zeros(int(os.environ.get("SIZE", 300))))
    def forward(self, x): return -(self.weight * x).sum()
net = Slope()
model = DDP(net)
optimizer = getattr(torch.optim, os.environ.get("OPTIMIZER", "SGD"))(net.parameters(), lr=0.01)
def train(steps, x=rank + 1.0):
    for _ in range(steps):
        optimizer.zero_grad()
        model(x).backward()
        optimizer.step()
def level(): return net.state_dict()["weight"].mean().item()
`

export function near(t: ExecutionContext, actual: number | undefined, expected: number, share = 0.02): void {
  t.true(Math.abs((actual ?? NaN) - expected) <= share * Math.abs(expected), `${actual} is not near ${expected}`)
}

export function allEqual(t: ExecutionContext, values: unknown[]): void {
  t.true(values.length > 1)
  for (const value of values.slice(1)) t.deepEqual(value, values[0])
}
