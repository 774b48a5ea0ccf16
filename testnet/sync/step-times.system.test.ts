/** Tests `_swarm_timing` with real torch. Rank 1 sleeps in each step, so rank 0 has to wait for it. */
import ava, { type ExecutionContext } from 'ava'
import type { StepTimes } from '../../node/core/usage/step-times.ts'
import { openJobApi } from '../../node/files/job-api/_listener.ts'
import { jsonOf, reply } from '../../node/files/job-api/route.ts'
import { START, suite } from './_scripts.ts'
import { type Mode, type Ranks, resultsOf } from './ranks.ts'

const { test, close } = suite([
  'torch.distributed.fsdp',
  'torch._dynamo.backends.debugging',
  'torch._inductor.compile_fx'
])
ava.after.always(close)

const STEPS = 6
const SLEEP_MS = 300

const script = (setup: string): string => `${START}
if "SWARM_API" in os.environ:
    from _swarm_timing import hooks
    hooks.install()
torch.manual_seed(0)
# torch's own modules alone are not compiled.
class Net(nn.Sequential):
    def forward(self, x):
        for layer in self: x = layer(x)
        return x
net = Net(nn.Linear(200, 200), nn.Tanh(), nn.Linear(200, 1))
def step(x):
    model(x).square().mean().backward()
    update()
def update(): optimizer.step()
Optimizer = torch.optim.SGD
${setup}
optimizer = Optimizer(net.parameters(), lr=0.01)
torch.manual_seed(rank)
for _ in range(${STEPS}):
    time.sleep(rank * ${SLEEP_MS / 1000})
    optimizer.zero_grad()
    step(torch.randn(4, 200))
weights = [getattr(each, "_local_tensor", each) for each in net.state_dict().values()]
result([digest(weights), torch._dynamo.utils.counters["stats"]["unique_graphs"]])
dist.barrier()
dist.destroy_process_group()
`

async function measure(t: ExecutionContext, lab: Ranks, setup: string, mode: Mode = 'ddp') {
  const { jobApi, url } = await openJobApi(t)
  const times: StepTimes[] = []
  jobApi.add({
    prefix: '/step-times',
    async handle(request, response) {
      if (request.method === 'GET') return reply(response, 200, {})
      const body = (await jsonOf(request, 1024)) as StepTimes
      times[body.rank] = body
      reply(response, 200, { warnings: ['a warning'] })
    }
  })
  const { ranks } = lab.start({ mode, script: script(setup), env: { SWARM_API: url } })
  const results = await resultsOf(ranks)
  if (mode !== 'local')
    t.deepEqual(results, await lab.results({ mode, script: script(setup) }), 'the same weights and number of graphs')
  return { times: times as [StepTimes, StepTimes], log: ranks[0]?.log ?? '' }
}

const DDP = 'model = DDP(net)'
const CASES: Array<[title: string, strategy: StepTimes['strategy'], setup: string]> = [
  ['plain DDP', 'ddp', DDP],
  ['DDP with buffers', 'ddp', `net.insert(1, nn.BatchNorm1d(200))\n${DDP}`],
  ['a static graph', 'ddp', 'model = DDP(net, static_graph=True, gradient_as_bucket_view=True)'],
  [
    'unused parameters',
    'ddp',
    'net.spare = nn.Parameter(torch.ones(1))\nmodel = DDP(net, find_unused_parameters=True)'
  ],
  [
    'a communication hook',
    'ddp',
    `${DDP}
from torch.distributed.algorithms.ddp_comm_hooks.default_hooks import fp16_compress_hook
model.register_comm_hook(None, fp16_compress_hook)`
  ],
  [
    'reentrant checkpointing',
    'ddp',
    `from torch.utils.checkpoint import checkpoint
net.forward = lambda x: net[2](checkpoint(net[0], x.requires_grad_(), use_reentrant=True))
${DDP}`
  ],
  [
    'gradient accumulation and two optimizers',
    'ddp',
    `${DDP}
second, last = Optimizer(net[0].parameters(), lr=0.01), step
def step(x):
    with model.no_sync(): model(x).mean().backward()
    last(x)
    second.step()`
  ],
  [
    'a compiled model',
    'ddp',
    'net.insert(1, nn.BatchNorm1d(200))\nmodel = torch.compile(DDP(net), backend="aot_eager")'
  ],
  ['a compiled step', 'ddp', `${DDP}\nstep = torch.compile(step, backend="aot_eager")`],
  [
    'an optimizer and a collective in a full graph',
    'ddp',
    `${DDP}
class Optimizer(torch.optim.Optimizer):
    def __init__(self, parameters, lr): super().__init__(parameters, {})
    @torch.no_grad()
    def step(self):
        for each in net.parameters(): each.sub_(0.01 * each.grad)
@torch.compile(backend="aot_eager", fullgraph=True)
def update():
    dist.all_reduce(torch.ones(1))
    optimizer.step()`
  ],
  ['FSDP', 'other', 'model = torch.distributed.fsdp.fully_shard(net)'],
  [
    'point-to-point messages',
    'pipeline',
    'def model(x):\n    (dist.send if rank else dist.recv)(x, 1 - rank)\n    return net(x)'
  ],
  ['--sync compressed', 'compressed', DDP],
  ['--sync local', 'local', `${DDP}\ndef update():\n    dist.barrier()\n    optimizer.step()`]
]

for (const [title, strategy, setup] of CASES)
  test(`compute and waiting are told apart with ${title}`, async (t, lab) => {
    const mode = strategy === 'compressed' || strategy === 'local' ? strategy : 'ddp'
    const { times, log } = await measure(t, lab, setup, mode)
    const [quick, slow] = times
    const seen = JSON.stringify(times)
    for (const each of times) t.like(each, { strategy, world: 2, total: { steps: STEPS } })
    t.true(slow.medianComputeMs >= SLEEP_MS && slow.medianComputeMs - quick.medianComputeMs > SLEEP_MS / 2, seen)
    t.true(quick.total.waitMs > SLEEP_MS && quick.total.sentBytes > 0, seen)
    t.regex(log, /^swarm: a warning$/m)
    t.notRegex(log, /_swarm_timing|no longer measured/)
  })

test('an error in the measurement does not fail the program', async (t, lab) => {
  const { log } = await measure(t, lab, `${DDP}\nimport _swarm_timing.clocks as clocks\ndel clocks.HostClock.stamp`)
  t.is(log.match(/step times are no longer measured/g)?.length, 1)
})

test('a saved model refers to nothing of Swarm', async (t, lab) => {
  await measure(t, lab, `${DDP}\nimport pickle\nassert b"_swarm" not in pickle.dumps(copy.deepcopy(model))`)
})
