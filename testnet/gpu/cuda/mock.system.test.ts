/** What the CUDA mock must get right, so that a test on it means something. */
import ava from 'ava'
import { HELPERS, suite } from '../../sync/_scripts.ts'

const { test, close } = suite([], { mockCuda: true })
ava.after.always(close)

const START = `${HELPERS}
import mock_cuda, pickle, threading, unittest
refused = lambda pattern: unittest.TestCase().assertRaisesRegex(Exception, pattern)
`

function gives(title: string, script: string, expected: unknown): void {
  test(title, async (t, lab) => {
    t.deepEqual(await lab.results({ mode: 'ddp', nodes: 1, gpus: 3, script: START + script }), [expected])
  })
}

gives(
  'tensors are plain, views share their memory, and a pickle keeps the device',
  `
x = torch.arange(6.0).to("cuda:2")
x.view(2, 3)[1] += 10
x = pickle.loads(pickle.dumps(x))
result([torch.cuda.device_count(), str(x.device), type(x).__name__, x.tolist()])`,
  [3, 'cuda:2', 'Tensor', [0, 1, 2, 13, 14, 15]]
)

gives(
  'devices do not mix, except for scalars and indices on the CPU',
  `
x, host = torch.ones(3, device="cuda"), torch.ones(3)
for mix in ("x + host", "host.add_(x)", "x + x.cuda(1)", "torch.cat([x, host])", "x.take(host.long())"):
    with refused("same device"): eval(mix)
with refused("can't convert cuda"): x.numpy()
with refused("invalid device ordinal"): x.cuda(3)
result((x * torch.tensor(2.0))[torch.tensor([1])].item())`,
  2
)

gives(
  'a training step gives the weights of the CPU',
  `
torch.manual_seed(0)
host = nn.Sequential(nn.Conv2d(1, 2, 3), nn.BatchNorm2d(2), nn.Flatten(), nn.Linear(8, 2))
x, weights = torch.randn(4, 1, 4, 4), []
for model in (copy.deepcopy(copy.deepcopy(host).cuda()), host):
    optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
    model(x.to(model[0].weight.device)).square().sum().backward()
    optimizer.step()
    weights.append(model[0].weight.cpu())
result(torch.allclose(*weights, atol=1e-5))`,
  true
)

gives(
  'LSTM and GRU give the gradients of the CPU',
  `
torch.manual_seed(0)
x = torch.randn(3, 2, 4)
def gradients(net, device): return torch.autograd.grad(net.to(device)(x.to(device))[0].sum(), list(net.parameters()))
for net in (nn.LSTM(4, 5), nn.GRU(4, 5)):
    torch.testing.assert_close(gradients(net, "cpu"), gradients(net, "cuda"), check_device=False)
result(True)`,
  true
)

gives(
  "autocast applies, and the backward pass runs in the device's thread",
  `
layer, threads = nn.Linear(2, 2).cuda(), []
layer.weight.register_hook(lambda _: threads.append(threading.get_ident()))
with torch.autocast("cuda", torch.bfloat16):
    y = layer(torch.ones(2, device="cuda"))
y.sum().backward()
result([str(y.dtype), threads[0] != threading.get_ident()])`,
  ['torch.bfloat16', true]
)

gives(
  'reading a value waits for its own stream only, and synchronize() for all streams',
  `
x, (start, end) = torch.ones(1, device="cuda"), (torch.cuda.Event(enable_timing=True) for _ in range(2))
start.record(), mock_cuda.launch(0.1, 2), end.record(), x.item()
seen = [end.query(), start.elapsed_time(end) >= 200]
side = torch.cuda.Stream()
with torch.cuda.stream(side): mock_cuda.launch(0.2)
torch.cuda.synchronize()
seen.append(side.query())
mock_cuda.launch(300), end.record()
with torch.cuda.stream(side): x.item()
result([*seen, end.query()])`,
  [true, true, true, false]
)

gives(
  'memory, launches and synchronizations are counted',
  `
x = torch.empty(100, device="cuda:1").zero_()
(x + x)[0].item()
result(mock_cuda.counters()._asdict())`,
  { bytes: 400, peak: 800, launches: 3, syncs: 1, thread_launches: 3, thread_syncs: 1, device_mask: 2 }
)

test('nccl reduces CUDA tensors, and refuses those of the CPU', async (t, lab) => {
  const script = `${START}
dist.init_process_group("nccl")
torch.cuda.set_device(dist.get_rank())
total, mean = (torch.tensor(dist.get_rank() + 1.0).cuda() for _ in range(2))
dist.all_reduce(total), dist.all_reduce(mean, dist.ReduceOp.AVG)
with refused("No backend type associated with device type cpu"): dist.all_reduce(torch.ones(1))
result([str(total.device), total.item(), mean.item()])
dist.destroy_process_group()`
  t.deepEqual(await lab.results({ mode: 'ddp', nodes: 1, perNode: 2, script }), [
    ['cuda:0', 3, 1.5],
    ['cuda:1', 3, 1.5]
  ])
})
