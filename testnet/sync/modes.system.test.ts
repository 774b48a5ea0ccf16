/** Both modes of `--sync` against plain DDP over Gloo, and against arithmetic. */
import ava from 'ava'
import { allEqual, near, SLOPE, START, suite } from './_scripts.ts'
import { resultsOf } from './ranks.ts'

const { test, close } = suite(['torch.distributed.fsdp', 'torch.distributed.optim'])
ava.after.always(close)

const ORDINARY = `${START}
dtype = getattr(torch, os.environ["DTYPE"])
centers = torch.randn(10, 4, 4, 4, generator=torch.Generator().manual_seed(0))
torch.manual_seed(rank)
net = nn.Sequential(nn.Conv2d(4, 16, 3, padding=1), nn.BatchNorm2d(16), nn.ReLU(), nn.Flatten(), nn.Linear(256, 10))
net.unused = nn.Parameter(torch.randn(3))
model = DDP(net.to(dtype, memory_format=torch.channels_last), find_unused_parameters=True)
optimizer = torch.optim.AdamW(model.parameters(), lr=3e-3)
schedule = torch.optim.lr_scheduler.CosineAnnealingLR(optimizer, 80)
scaler = torch.amp.GradScaler("cpu", enabled=dtype == torch.float32)
def loss(count):
    y = torch.randint(10, (count,))
    return nn.functional.cross_entropy(model((0.4 * centers[y] + torch.randn(count, 4, 4, 4)).to(dtype)).float(), y)
for step in range(80):
    optimizer.zero_grad()
    with model.no_sync():
        scaler.scale(loss(8)).backward()
    scaler.scale(loss(8) * (1e38 if (rank, step) == (1, 7) and scaler.is_enabled() else 1)).backward()
    scaler.unscale_(optimizer)
    nn.utils.clip_grad_norm_(model.parameters(), 1.0)
    scaler.step(optimizer)
    scaler.update()
    schedule.step()
    if (rank, step) in ((0, 30), (1, 50)):
        torch.save(net, "model.pt")
last = digest(net.parameters())
model.eval()
torch.manual_seed(9)
with torch.no_grad():
    result({"loss": loss(2000).item(), "last": last, "state": digest(net.state_dict().values())})
`

for (const mode of ['compressed', 'local'] as const) {
  for (const [DTYPE, perNode] of [
    ['float32', 1],
    ['bfloat16', 1],
    ['float32', 2]
  ] as const)
    test(`${mode}: a script with BatchNorm, clipping and AMP learns as with DDP, in ${DTYPE} on 2×${perNode}`, async (t, lab) => {
      const training = { script: ORDINARY, perNode, env: { DTYPE, SWARM_SYNC_STEPS: '5' } }
      const [plain] = await lab.results<{ loss: number }>({ ...training, mode: 'ddp' })
      const results = await lab.results<{ loss: number }>({ ...training, mode })
      allEqual(t, results)
      near(t, results[0]?.loss, plain!.loss, mode === 'local' ? 0.15 : 0.03)
    })

  test(`${mode}: SGD moves by the mean gradient of all ranks, also in a model of several pieces`, async (t, lab) => {
    const script = `${SLOPE}train(12)\nresult(level())`
    const levels = await lab.results<number>({ mode, script, nodes: 3, perNode: 2, env: { SIZE: '2100000' } })
    allEqual(t, levels)
    near(t, levels[0], 12 * 0.01 * 3.5, 0.06)
  })

  test(`${mode}: frozen weights are not sent, and the others take a fraction of DDP's bytes`, async (t, lab) => {
    const script = `${START}
from _swarm_sync.notices import usage
torch.manual_seed(0)
model = DDP(nn.Sequential(nn.Embedding(10_000, 256).requires_grad_(False), nn.Linear(256, 256)))
optimizer = torch.optim.Adam(model.parameters())
for step in range(100):
    model(torch.tensor([step + rank])).square().sum().backward()
    optimizer.step()
model.eval()
result(100 * 257 * 256 * 4 / usage.sent_bytes)`
    for (const saving of await lab.results<number>({ mode, script }))
      t.true(saving > (mode === 'local' ? 50 : 7), `${saving}`)
  })

  for (const [bad, reason] of [
    ['nan', 'NaN'],
    ['1e12', 'absurdly large']
  ])
    test(`${mode}: an update with ${bad} is dropped, and its sender is named`, async (t, lab) => {
      const script = `${SLOPE}train(10, 1)\ntrain(1, float("${bad}") if rank == 1 else 1)\ntrain(89, 1)\nresult(level())`
      const { ranks } = lab.start({ mode, script, env: { SWARM_SYNC_STEPS: '5' } })
      const levels = await resultsOf<number>(ranks)
      allEqual(t, levels)
      near(t, levels[0], 1, 0.12)
      t.regex(ranks[0]!.log, new RegExp(`dropped an? \\w+ from rank 1: .*${reason}`))
    })

  test(`${mode}: what cannot work is refused by name`, async (t, lab) => {
    const attempts = {
      'without DistributedDataParallel': 'torch.optim.SGD(layer.parameters()).step()',
      FSDP: 'dist.fsdp.FullyShardedDataParallel(layer)',
      fully_shard: 'dist.fsdp.fully_shard(layer)',
      ZeRO: 'dist.optim.ZeroRedundancyOptimizer(layer.parameters(), torch.optim.Adam)',
      SyncBatchNorm: 'DDP(nn.Sequential(nn.SyncBatchNorm(2)))',
      'communication hook': 'DDP(layer).register_comm_hook(None, print)',
      'such as 1.weight': 'DDP(nn.Sequential(layer, nn.Linear(2, 2).requires_grad_(False)))',
      'different models': 'DDP(nn.Linear(2, 2 + rank))',
      'posix.getpid': 'dist.all_gather_object([None] * world, os.getpid)'
    }
    const script = `${START}
torch.manual_seed(rank)
layer, errors = nn.Linear(2, 2), {}
for name, attempt in ${JSON.stringify(attempts)}.items():
    try: eval(attempt)
    except RuntimeError as error: errors[name] = str(error)
result(errors)`
    for (const errors of await lab.results<Record<string, string>>({ mode, script }))
      for (const name of Object.keys(attempts)) t.true(errors[name]?.includes(name), `${name}: ${errors[name]}`)
  })

  test(`${mode}: ranks may have different numbers of batches under join()`, async (t, lab) => {
    const script = `${SLOPE}with model.join(): train(10 + 20 * rank, 1)\nresult(level())`
    const levels = await lab.results<number>({ mode, script })
    allEqual(t, levels)
    near(t, levels[0], 0.2, 0.06)
  })
}

test('compressed: error feedback delivers gradients that 4 bits round to zero', async (t, lab) => {
  const script = `${SLOPE}train(400, torch.tensor([1.0, 0.02]))\nresult(net.weight[1].item())`
  near(t, (await lab.results<number>({ mode: 'compressed', script, env: { SIZE: '2' } }))[0], 400 * 0.01 * 0.02)
})

test("local: the script's collectives give the results of Gloo", async (t, lab) => {
  const script = `${START}
import numpy, pathlib
seen = []
own = lambda dtype=torch.float32: (torch.arange(6) + 3 * rank).to(dtype)
def run(call, output, *args, **named):
    call(output, *args, **named)
    seen.append(repr(output))
for op in ("SUM", "MAX", "MIN", "PRODUCT", "BAND", "BOR", "BXOR"):
    run(dist.all_reduce, own(torch.int64), getattr(dist.ReduceOp, op))
for dtype in (torch.bfloat16, torch.bool, torch.complex64):
    run(dist.all_reduce, own(dtype))
run(dist.all_reduce, own(), dist.ReduceOp.AVG)
run(lambda value: dist.all_reduce(value, async_op=True).wait(), torch.tensor(rank))
run(dist.broadcast, own().view(2, 3).t(), 2)
run(dist.all_gather, [own() for _ in range(3)], own())
run(dist.all_gather_into_tensor, torch.zeros(18), own())
run(dist.reduce_scatter_tensor, torch.zeros(2), own())
run(dist.all_to_all_single, torch.zeros(3 * rank + 3), own(), [rank + 1] * 3, [1, 2, 3])
run(dist.scatter, torch.zeros(2), list(own().split(2)) if rank == 1 else None, 1)
run(lambda into: dist.gather(own(), into, 2), [own() for _ in range(3)] if rank == 2 else None)
run(lambda value: (dist.reduce(value, 1), value.mul_(rank == 1)), own())
run(dist.all_gather_object, [None] * 3, {"a": own(), "b": numpy.arange(rank), "c": pathlib.Path("x" * rank)})
run(dist.broadcast_object_list, [rank, {rank}], 1)
pair = dist.new_group([0, 2], backend="gloo")
if rank != 1: run(dist.broadcast, own(), 2, pair)
run(lambda into: [each.wait() for each in (dist.irecv(into, (rank - 1) % 3), dist.isend(own(), (rank + 1) % 3))], own())
with torch.inference_mode(): run(dist.all_reduce, own())
dist.monitored_barrier()
dist.destroy_process_group()
result(seen)`
  t.deepEqual(
    await lab.results({ mode: 'local', script, nodes: 3 }),
    await lab.results({ mode: 'ddp', script, nodes: 3 })
  )
})

test('local: ranks of different speeds read the same weights, whoever else asks in between', async (t, lab) => {
  const seed = Date.now() % 100_000
  t.log(`seed ${seed}`)
  const script = `${SLOPE}
import random
common, own, seen = random.Random(${seed}), random.Random(${seed} + 1 + rank), []
for step in range(150):
    time.sleep(own.choice([0, 0, 0.01]) * (rank % 3))
    train(1)
    if own.random() < 0.03: level()
    if common.random() < 0.1: dist.barrier()
    if common.random() < 0.1: seen.append(level())
result([*seen, level()])`
  for (const [nodes, perNode] of [
    [4, 1],
    [2, 2]
  ] as const) {
    const results = await lab.results<number[]>({ mode: 'local', script, nodes, perNode, env: { SIZE: '8' } })
    allEqual(t, results)
    near(t, results[0]?.at(-1), 150 * 0.01 * 2.5)
  }
})

test('local: weights that the script loads or swaps in stay as it set them', async (t, lab) => {
  const script = `${SLOPE}
net.load_state_dict({"weight": torch.full([8], 5.0)})
train(10)
seen = [level()]
net.load_state_dict({"weight": torch.full([8], -5.0)})
train(10)
seen.append(level())
train(7)
kept = net.weight.data.clone()
net.weight.data.fill_(9)
seen.append(level())
net.weight.data.copy_(kept)
train(3)
result([*seen, level()])`
  const env = { OPTIMIZER: 'Adam', SIZE: '8' }
  const [plain] = await lab.results<number[]>({ mode: 'ddp', script, env })
  const results = await lab.results<number[]>({ mode: 'local', script, env, nodes: 4 })
  allEqual(t, results)
  plain!.forEach((expected, at) => near(t, results[0]?.[at], expected, 0.03))
  t.is(results[0]?.[2], 9)
})

test('local: several models train side by side, and one after the other', async (t, lab) => {
  const script = `${SLOPE}
import weakref
seen, earlier = [], []
for fold in range(3):
    other = DDP(Slope())
    earlier.append(weakref.ref(other.module))
    second = torch.optim.SGD(other.parameters(), lr=0.02)
    for _ in range(10):
        train(1)
        second.zero_grad()
        other(rank + 1.0).backward()
        second.step()
    seen.append(copy.deepcopy(other.module).weight.mean().item())
assert earlier[0]() is None
result([*seen, level()])`
  const results = await lab.results<number[]>({ mode: 'local', script, env: { SIZE: '8' } })
  allEqual(t, results)
  for (const [at, expected] of [0.3, 0.3, 0.3, 0.45].entries()) near(t, results[0]?.[at], expected)
})

test('local: a line that reads the weights in every step stops flushing, but a checkpoint does not', async (t, lab) => {
  const { ranks } = lab.start({
    mode: 'local',
    script: `${SLOPE}for _ in range(30): train(1); level()\nresult(level())`
  })
  allEqual(t, await resultsOf(ranks))
  t.regex(ranks[0]!.log, /train\.py:\d+ reads the weights in every step/)
})

test('local: a script that updates its weights by hand is refused', async (t, lab) => {
  const script = `${SLOPE}for _ in range(9): model(1).backward(); net.weight.data -= net.weight.grad`
  const ranks = await Promise.all(
    lab.start({ mode: 'local', script }).ranks.map(async (rank) => await rank.waitForExit())
  )
  t.deepEqual(
    ranks.map(({ code }) => code),
    [1, 1]
  )
  t.regex(ranks.map(({ log }) => log).join(), /without a torch.optim optimizer/)
})

test('local: host memory grows by at most 8 bytes per trainable parameter', async (t, lab) => {
  const script = `${SLOPE}
import resource
train(2)
level()
result(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * 1024)`
  const peak = async (mode: 'ddp' | 'local', size: number) =>
    Math.max(...(await lab.results<number>({ mode, script, env: { SIZE: `${size}` } })))
  const perParameter = async (mode: 'ddp' | 'local') => ((await peak(mode, 50e6)) - (await peak(mode, 10e6))) / 40e6
  const added = (await perParameter('local')) - (await perParameter('ddp'))
  t.true(added <= 8, `${added} bytes`)
  t.log(`${added.toFixed(1)} bytes`)
})

test('local: Adam does not overshoot where each provider converges within a round', async (t, lab) => {
  const script = `${START}
torch.manual_seed(0)
truth, model = 0.1 * torch.randn(8, 32), DDP(nn.Linear(32, 8, bias=False))
optimizer = torch.optim.Adam(model.parameters(), 0.01)
torch.manual_seed(rank + 1)
for _ in range(200):
    optimizer.zero_grad()
    x = torch.randn(64, 32)
    (model(x) - x @ truth.T - 0.1 * torch.randn(64, 8)).square().mean().backward()
    optimizer.step()
result((model.eval().module.weight - truth).square().sum().item() / 8)`
  const [alone] = await lab.results<number>({ mode: 'ddp', script, nodes: 1 })
  for (const [nodes, SWARM_SYNC_STEPS] of [
    [2, '20'],
    [4, '5'],
    [4, '20'],
    [8, '20']
  ] as const) {
    const [error] = await lab.results<number>({ mode: 'local', script, nodes, env: { SWARM_SYNC_STEPS } })
    t.log(`${nodes} providers, ${SWARM_SYNC_STEPS} steps: ${error}; one worker: ${alone}`)
    t.true(error! < 3 * alone!)
  }
})

test("local: Adam's updates of one direction are averaged, even if their lengths differ", async (t, lab) => {
  const script = `${SLOPE}optimizer.param_groups[0]["lr"] = (0.01, 0.05)[rank]\ntrain(100)\nresult(level())`
  const env = { OPTIMIZER: 'Adam', SIZE: '8', SWARM_SYNC_STEPS: '5' }
  for (const level of await lab.results<number>({ mode: 'local', script, env })) near(t, level, 100 * 0.03)
})

test('both modes apply weight decay as DDP does', async (t, lab) => {
  const script = `${SLOPE}
net.weight.data.fill_(1)
optimizer = torch.optim.AdamW(net.parameters(), 0.01, weight_decay=1)
train(100, 0)
result(level())`
  // Decay depends on the weights, so with rounds that follow timing, a rank that runs ahead shifts the result.
  const env = { SIZE: '8', SWARM_SYNC_STEPS: '5' }
  for (const mode of ['ddp', 'compressed', 'local'] as const)
    for (const level of await lab.results<number>({ mode, script, env })) near(t, level, 0.99 ** 100)
})

/** Each script reports a number that must be the one of plain DDP. */
const HABITS: Record<string, string> = {
  'a rollback shortly before saving': `
train(1)
saved = torch.arange(8.0).sqrt()
net.load_state_dict({"weight": saved})
train(3, 0.1)
result((net.state_dict()["weight"] - saved).abs().max().item())`,
  'loading the best of a few trained values': `
net.weight = nn.Parameter(torch.zeros(99_999))
model, optimizer = DDP(net), torch.optim.SGD(net.parameters(), 0.01)
train(8, torch.arange(99_999) == 7)
best = copy.deepcopy(model).module.state_dict()
train(8, torch.arange(99_999) == 7)
net.load_state_dict(best)
dist.destroy_process_group()
result(net.weight[7].item())`,
  'ending in an except block': `
train(6)
try: next(iter([]))
except StopIteration: dist.destroy_process_group()
result(level())`,
  'an export in 16 bits on rank 0': `
net.register_buffer("mask", torch.ones(2))
train(6)
net.eval()
if rank == 0: net.half()
result(level())`,
  'a static graph with several buckets': `
net = Slope()
net.unused = nn.Parameter(torch.zeros(2, dtype=torch.float64))
model, optimizer = DDP(net, static_graph=True), torch.optim.SGD(net.parameters(), 0.01)
train(6)
result(level())`,
  'torch.compile': 'model = torch.compile(model, backend="eager")\ntrain(12)\nresult(level())'
}
for (const [habit, body] of Object.entries(HABITS))
  test(`both modes give DDP's result with ${habit}`, async (t, lab) => {
    const training = { script: SLOPE + body, env: { SIZE: '8' } }
    const [plain] = await lab.results<number>({ ...training, mode: 'ddp' })
    for (const mode of ['compressed', 'local'] as const)
      for (const value of await lab.results<number>({ ...training, mode })) near(t, value, plain!)
  })

test('local: a training forward pass on one rank alone is refused at once', async (t, lab) => {
  const [, waiting] = lab.start({ mode: 'local', script: `${SLOPE}if rank == 0: model(1)\ndist.barrier()` }).ranks
  t.regex((await waiting!.waitForExit()).log, /a forward pass with gradients on rank 0 alone/)
})

test('local: the summary says if rank 0 ended before the others had trained', async (t, lab) => {
  const [first] = lab.start({ mode: 'local', script: `${SLOPE}train(5 + 45 * rank)\nlevel()` }).ranks
  t.regex((await first!.waitForExit()).log, /rank 0 ended after 5 batches and another after 50/)
})
