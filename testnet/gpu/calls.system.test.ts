/** Function calls with CUDA tensors, between a caller and a job that have different numbers of GPUs. */
import ava, { type ExecutionContext } from 'ava'
import { callNode } from '../../node/python/_call-node.ts'
import { clientPath } from '../../node/python/_client-path.ts'
import { buildMockCuda, mockVariables, whyNoMockCuda } from './cuda/mock.ts'

const missing = await whyNoMockCuda()
const test = missing ? ava.serial.skip : ava.serial
const NEEDS = `[${missing || 'CUDA mock'}]`

/** Runs a program, and returns what it printed. */
async function call(t: ExecutionContext, gpus: { caller: number; job: number }, program: string) {
  const mock = await buildMockCuda()
  const node = await callNode(t, [mock.python, mock.python], mockVariables(mock, gpus.job))
  node.write({ 'main.py': `import copy, swarm, torch\n${program}` })
  const env = mockVariables(mock, gpus.caller)
  const ran = await node.python(['main.py'], { ...env, PYTHONPATH: `${env['PYTHONPATH']}:${await clientPath()}` })
  t.is(ran.exitCode, 0, ran.stderr)
  return ran
}

const RESULTS = `
def train(model, device):
    model = copy.deepcopy(model).to(device)
    loss = model(torch.ones(3, device=device)).square().sum()
    # A GPU's autograd thread can outlast backward(), and aborts a Python that exits before the thread has its turn.
    with torch.autograd.set_multithreading_enabled(False):
        loss.backward()
    model.weight.data -= 0.1 * model.weight.grad
    return model, loss.bfloat16()

start = torch.nn.Linear(3, 2)
expected, expected_loss = train(start, "cpu")
for model, loss in swarm.job(lambda: [train(start, device) for device in ("cpu", "cuda:0", "cuda:1")])():
    torch.testing.assert_close([model.weight, loss], [expected.weight, expected_loss], check_device=False)
    print(model.weight.device)
`

for (const [caller, devices] of ['cpu cpu cpu', 'cpu cuda:0 cpu'].entries())
  test(`${NEEDS} a caller with ${caller} of the job's 2 GPUs gets the other results on the CPU`, async (t) => {
    const { stdout } = await call(t, { caller, job: 2 }, RESULTS)
    t.is(stdout.replaceAll('\n', ' '), devices)
  })

const ARGUMENTS = `
@swarm.job(strict=False)
def add(total, part, host):
    total += part
    return f"{total.device} {host.device} {total.tolist()}"

print(add(torch.ones(2).cuda(0), torch.arange(2.0).cuda(1), torch.ones(1)))
`

test(`${NEEDS} an argument from a GPU that the job lacks stays on a GPU, and a changed one is named`, async (t) => {
  const { stdout, stderr } = await call(t, { caller: 2, job: 1 }, ARGUMENTS)
  t.regex(stdout, /^cuda:0 cpu \[1\.0, 2\.0\]$/m)
  t.deepEqual((stdout + stderr).match(/argument \d/g), ['argument 1'])
})
