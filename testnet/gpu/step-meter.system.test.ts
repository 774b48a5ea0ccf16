/** Tests `_swarm_timing` on the CUDA mock: it measures the GPU's time, and none of its errors reaches the program. */
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { HELPERS, suite } from '../sync/_scripts.ts'
import { type Ranks, resultsOf } from '../sync/ranks.ts'

const { test, close } = suite([], { mockCuda: true })
ava.after.always(close)

const PACKAGE = join(import.meta.dirname, '../../node/python/_swarm_timing')
const INSTALL = 'import _swarm_timing; _swarm_timing.install(torch)'

const script = (setup: string, end = ''): string => `${HELPERS}
dist.init_process_group("cpu:gloo,cuda:nccl")
rank = dist.get_rank()
${setup}
torch.manual_seed(rank)
model = DDP(nn.Sequential(nn.Linear(8, 8), nn.BatchNorm1d(8)).cuda())
optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
def step():
    model(torch.randn(4, 8).cuda()).pow(3).mean().backward()
    optimizer.step()
(dist.send if rank else dist.recv)(torch.ones(1), 1 - rank)
for _ in range(3): step()
${end}
result(digest(model.parameters()))
dist.all_reduce(torch.ones(1))
dist.destroy_process_group()
`

async function train(lab: Ranks, setup: string, end?: string) {
  const { ranks } = lab.start({ mode: 'ddp', script: script(setup, end) })
  const weights = await resultsOf(ranks)
  return { weights, logs: ranks.map(({ log }) => log) }
}

const notices = (log: string): string[] => log.match(/^swarm: step times are no.*|^Traceback/gm) ?? []

test('kernels that the host has only queued count as compute', async (t, lab) => {
  const end = `import mock_cuda
mock_cuda.launch(0.1, 20)
optimizer.step()
torch.cuda.synchronize()
_swarm_timing.hooks._meter._finish()
print("TIMES", json.dumps(_swarm_timing.hooks._meter.timeline.summary()["total"]))`
  for (const log of (await train(lab, INSTALL, end)).logs) {
    const { steps, computeMs } = JSON.parse(/^TIMES (.*)/m.exec(log)?.[1] ?? '') as Record<string, number>
    t.deepEqual([steps, Number(computeMs) >= 2000, notices(log)], [4, true, []], log)
  }
})

test('an error in any function of the meter is reported once, and changes no weight', async (t, lab) => {
  const { weights } = await train(lab, '')
  // These three files are what catches the errors.
  const files = readdirSync(PACKAGE).filter((file) => /^(?!__init__|guard|wrappers).*\.py$/.test(file))
  const names = files.flatMap((file) => readFileSync(join(PACKAGE, file), 'utf8').match(/(?<=def )\w+/g) ?? [])
  t.true(names.includes('on_gradient'))
  for (const left = [...new Set(names)]; left.length > 0; ) {
    const ofRank = [left.pop(), left.pop() ?? names[0]]
    const setup = `import ast, pathlib, shutil
shutil.copytree(${JSON.stringify(PACKAGE)}, "broken/_swarm_timing")
sys.path.insert(0, "broken")
for file in map(pathlib.Path("broken/_swarm_timing").joinpath, ${JSON.stringify(files)}):
    tree = ast.parse(file.read_text())
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef) and node.name == ${JSON.stringify(ofRank)}[rank]:
            node.body = ast.parse(f"raise MemoryError('{node.name}')").body
    file.write_text(ast.unparse(tree))
${INSTALL}`
    const broken = await train(lab, setup)
    t.deepEqual(broken.weights, weights)
    for (const [rank, log] of broken.logs.entries())
      t.regex(notices(log).join('\n'), new RegExp(`^swarm: .*MemoryError\\('${ofRank[rank]}'\\)$`))
  }
})

test('the meter turns itself off if a function of torch is missing or has changed', async (t, lab) => {
  const { weights } = await train(lab, '')
  for (const change of [
    'del torch.compiler.disable',
    'del torch._dynamo.eval_frame.skip_code',
    'del torch._C._current_graph_task_id',
    'torch._C._current_graph_task_id = lambda: None',
    'torch._C._current_graph_task_id = lambda: -1',
    'torch.autograd.graph.get_gradient_edge = lambda tensor, index: None',
    'dist.ProcessGroup.reduce_options = staticmethod(dict)',
    'torch.cuda.Event = lambda: None'
  ]) {
    const changed = await train(lab, `${change}\n${INSTALL}`)
    t.deepEqual(changed.weights, weights, change)
    for (const log of changed.logs) t.regex(notices(log).join('\n'), /^swarm: .*$/, change)
  }
})

test("an exception of the program's signal handler reaches the program", async (t, lab) => {
  const end = `class Preempted(Exception): pass
def stop(*_): raise Preempted
signal.signal(signal.SIGUSR1, stop)
clock = _swarm_timing.hooks._meter.timeline.clock
clock.stamp = lambda: signal.raise_signal(signal.SIGUSR1)
try: optimizer.step()
except Preempted: print("saving")
del clock.stamp`
  for (const log of (await train(lab, INSTALL, end)).logs) t.regex(log, /^saving$/m)
})
