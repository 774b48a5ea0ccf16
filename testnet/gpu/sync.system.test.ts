/** Both modes of `--sync` on the CUDA mock, against the same script on the CPU, plain DDP, and arithmetic. */
import ava from 'ava'
import { allEqual, HELPERS, near, suite } from '../sync/_scripts.ts'
import { resultsOf } from '../sync/ranks.ts'

const { test, close } = suite([], { mockCuda: true })
ava.after.always(close)

const START = `${HELPERS}
import datetime, mock_cuda
device = os.environ.get("DEVICE", "cuda")
torch.cuda.set_device(int(os.environ.get("GPU", os.environ["LOCAL_RANK"])))
dist.init_process_group("nccl" if device == "cuda" else "gloo", timeout=datetime.timedelta(seconds=60))
rank = dist.get_rank()
`

/** The gradient of every weight is minus the rank's number, counted from 1. */
const SLOPES = `${START}
class Slopes(nn.ParameterList):
    __call__ = nn.Module.__call__
    def forward(self): return -(rank + 1) * torch.cat([each.flatten() for each in self]).sum()
def build(shapes, rate=0.01):
    global net, model, optimizer
    net = Slopes(torch.zeros(each) for each in shapes)
    net.register_buffer("count", torch.zeros(2))
    model, optimizer = DDP(net.cuda()), torch.optim.SGD(net.parameters(), rate)
def train(steps):
    for _ in range(steps):
        optimizer.zero_grad()
        model().backward()
        optimizer.step()
        net.count += rank + 1
`

for (const mode of ['compressed', 'local'] as const) {
  test(`${mode}: two providers with two GPUs each get the result of the CPU, and learn as with DDP`, async (t, lab) => {
    const script = `${START}
torch.manual_seed(rank)
net = nn.Sequential(nn.Conv2d(2, 16, 3, bias=False), nn.BatchNorm2d(16), nn.ReLU(), nn.Flatten(), nn.Linear(64, 1))
model = DDP(net.to(device, memory_format=torch.channels_last))
optimizer, scaler = torch.optim.AdamW(net.parameters(), 0.005, fused=True), torch.amp.GradScaler(device)
def loss(count):
    x = torch.randn(count, 2, 4, 4).to(device)
    return (model(x).squeeze(1) - 2 - x[:, 0, 1, 1] - torch.randn(count).to(device)).square().mean()
for step in range(30):
    scaler.scale(loss(32)).backward()
    scaler.step(optimizer), scaler.update(), optimizer.zero_grad()
model.eval()
torch.manual_seed(9)
with torch.no_grad():
    result([loss(2000).item(), digest(net.state_dict().values())])`
    const training = { mode, script, perNode: 2, env: { SWARM_SYNC_STEPS: '4' } }
    const results = await lab.results<[number]>(training)
    const [cpu] = await lab.results<[number]>({ ...training, env: { ...training.env, DEVICE: 'cpu' } })
    const [plain] = await lab.results<[number]>({ ...training, mode: 'ddp' })
    allEqual(t, results)
    near(t, results[0]?.[0], cpu![0], 0.005)
    near(t, results[0]?.[0], plain![0], 0.1)
  })

  test(`${mode}: a step that is captured in a CUDA graph is refused`, async (t, lab) => {
    const script = `${SLOPES}
build([8])
train(2)
torch.cuda.is_current_stream_capturing = lambda: True
try: train(1)
except RuntimeError as error: result(str(error))`
    for (const error of await lab.results<string>({ mode, script })) t.regex(error, /step inside a CUDA graph/)
  })
}

test('local: one rank alone may move or convert its model to save it, and then train another', async (t, lab) => {
  const script = `${SLOPES}
seen, earlier = [], []
for saver, convert in [(0, nn.Module.cpu), (3, nn.Module.cpu), (0, nn.Module.half)]:
    build([8, 8])
    earlier.append(net)
    train(6)
    dist.barrier()
    if rank == saver: torch.save(convert(net).state_dict(), "model.pt")
    dist.barrier()
    seen.append([net[1].mean().item(), net.count[0].item()])
result(seen)`
  for (const [level, count] of (await lab.results<number[][]>({ mode: 'local', script, perNode: 2 })).flat()) {
    near(t, level, 6 * 0.01 * 2.5)
    t.is(count, 6)
  }
})

test("local: a round ends while the script's kernels still run, and uses only the model's GPU", async (t, lab) => {
  const script = `${SLOPES}
build([5 << 20])
train(1)
model()
if rank == 0:
    mock_cuda.launch(600)
    time.sleep(600)
train(1)
model()
result([net[0].mean().item(), mock_cuda.counters().device_mask])
os._exit(0)`
  const [busy, other] = lab.start({ mode: 'local', script, gpus: 2, env: { SWARM_SYNC_STEPS: '1', GPU: '1' } }).ranks
  t.teardown(() => busy!.signal('SIGKILL'))
  const [level, devices] = await other!.result<number[]>()
  // After two steps of its own, an eighth of its weights have the mean of the first step.
  near(t, level, 0.04 - 0.005 / 8, 0.002)
  t.is(devices, 0b10)
})

test('local: Python does not queue a whole round ahead of the GPU', async (t, lab) => {
  const script = `${SLOPES}
build([8])
train(1)
mock_cuda.launch(0.5)
event = torch.cuda.current_stream().record_event()
train(2)
result(event.query())`
  t.deepEqual(await lab.results({ mode: 'local', script }), [true, true])
})

test('local: a step adds at most one launch per ten tensors to DDP, and reads nothing from the GPU', async (t, lab) => {
  const script = `${SLOPES}
build([(16, 64), (64, 16), (8, 8, 3, 3), 3] * 112)
model = DDP(net.to(memory_format=torch.channels_last))
optimizer = torch.optim.SGD(net.parameters(), torch.tensor(0.01).cuda(), fused=True)
# The mock counts one launch for cat. CUDA needs one per 64 strided tensors, and one for each if their types differ.
cat, more = torch.cat, []
def counted(tensors):
    more.append((len(tensors) - 1) // (64 if len({each.dtype for each in tensors}) == 1 else 1))
    return cat(tensors)
train(2)
torch.cat, before = counted, mock_cuda.counters()
train(1)
torch.cat, after = cat, mock_cuda.counters()
result([after.thread_launches - before.thread_launches + sum(more), after.thread_syncs - before.thread_syncs])`
  const [plain] = await lab.results<[number, number]>({ mode: 'ddp', script })
  for (const [launches, syncs] of await lab.results<[number, number]>({ mode: 'local', script })) {
    t.log(`${launches - plain![0]} more launches`)
    t.true(launches - plain![0] <= 448 / 10)
    t.is(syncs, plain![1])
  }
})

test('local: edits through .data are noticed in any part of a tensor, and conversions are no edits', async (t, lab) => {
  const script = `${HELPERS}
from _swarm_sync.local.edits import Edits
shapes = [(16, 4096), (4096, 16), (512, 512), (63, 65), (3, 64), (32, 32, 3, 3), (5,)]
net = nn.ParameterList(torch.rand(each) for each in shapes).to("cuda", memory_format=torch.channels_last)
net[1].data = net[1].data.bfloat16()
edits, missed = Edits(list(net)), []
for index, each in enumerate(net):
    for axis in range(each.dim()):
        rows = each.data.movedim(axis, 0)
        for part in (*rows.chunk(8), rows[::2], rows[1::2]):
            part += 1
            found = edits.find()
            edits.record(accept=True)
            if not found == edits.take_recorded() == {index}: missed.append([index, axis])
net[2].data.neg_()
# A padding row does not make a whole embedding count as edited.
net[1].data[0].zero_()
for _ in range(200): edits.record(accept=True)
net.to("cpu", torch.float16, memory_format=torch.contiguous_format)
result([missed, list(edits.take_recorded()), list(edits.find())])`
  t.deepEqual(await lab.results({ mode: 'local', script, nodes: 1 }), [[[], [2], []]])
})

test('local: weights that the script sets through .data in the middle of a round stay exact', async (t, lab) => {
  const script = `${SLOPES}
build([8], rate=0)
train(2)
values = torch.arange(8.0).sqrt().cuda()
net[0].data.copy_(values)
train(1)
result((net.eval()[0] - values).abs().max().item())`
  for (const error of await lab.results<number>({ mode: 'local', script })) t.true(error < 1e-4, `${error}`)
})

test('local: backends and device meshes are those of plain DDP', async (t, lab) => {
  for (const start of ['dist.init_process_group("nccl")', 'dist.init_process_group(device_id=0)', '']) {
    const script = `${HELPERS}
from torch.distributed.device_mesh import init_device_mesh
${start}
groups = [init_device_mesh("cuda", (2,)).get_group()]
# With a device, plain DDP would split NCCL's communicator, which the mock cannot.
dist.group.WORLD.bound_device_id = None
groups += init_device_mesh("cuda", (2, 1)).get_all_groups()
DDP(nn.Linear(2, 2).cuda(), process_group=groups[0])
sums = [torch.ones(1).cuda() for _ in groups]
for each, group in zip(sums, groups): dist.all_reduce(each, group=group)
groups += [None, dist.new_group(), dist.new_group(backend="gloo")]
result([[each.item() for each in sums], [[dist.get_backend(each), dist.get_backend_config(each)] for each in groups]])
dist.barrier()`
    t.deepEqual(await lab.results({ mode: 'local', script }), await lab.results({ mode: 'ddp', script }))
  }
})

test('local: a replacement with two GPUs gets the weights of the others', async (t, lab) => {
  const script = `${SLOPES}
build([8], torch.tensor(0.01).cuda())
is_replacement = os.environ["SWARM_SYNC_REPLACEMENT"] != "0"
train(1 if is_replacement else 20)
if is_replacement:
    result(net[0].mean().item())
    os._exit(0)
net.eval()
dist.barrier()
if rank >= 2: die()
for _ in range(3000): train(1), time.sleep(0.02)`
  const { ranks, replace } = lab.start({ mode: 'local', script, perNode: 2, env: { SWARM_SYNC_MIN_NODES: '1' } })
  t.teardown(() => ranks.forEach((rank) => rank.signal('SIGKILL')))
  await ranks[0]!.waitForOutput(/lost rank 2/)
  const levels = await resultsOf<number>(replace(1))
  allEqual(t, levels)
  t.true(levels[0]! >= 20 * 0.01 * 2.5, `${levels[0]}`)
})
