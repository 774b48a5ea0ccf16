/** Tests what is said if members train apart (`_swarm_ray/trainings.py`), with a stand-in for torch. */
import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { rankVariables } from '../lease/work/rank-variables.ts'

const PACKAGE = import.meta.dirname
const FILES = {
  'torch/__init__.py': 'import torch.distributed, torch.optim.optimizer',
  'torch/distributed.py': `
world = 0
def is_available(): return True
def is_initialized(): return world > 0
def get_world_size(): return world`,
  'torch/optim/__init__.py': '',
  'torch/optim/optimizer.py': `
class Optimizer:
    def __init__(self, parameters, defaults=None): self.parameters = parameters`,
  'lightning/pytorch/trainer/trainer.py': ''
}
const TRAIN = 'import torch; own = torch.optim.optimizer.Optimizer([7], defaults={}); assert own.parameters == [7]'
const APART = 'swarm: each of the 2 providers trains a separate model. For multi-node training, '

/** Runs a program as one of two members, and resolves with what it was told. */
async function run(program: string, { rank = 0, env = {} }: { rank?: number; env?: Record<string, string> } = {}) {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-trainings-'))
  try {
    for (const [file, text] of Object.entries(FILES)) {
      await mkdir(dirname(join(folder, file)), { recursive: true })
      await writeFile(join(folder, file), text)
    }
    const variables = rankVariables({ rank, gpus: 0, addresses: ['100.64.0.1', '100.64.0.2'], env })
    const PYTHONPATH = [folder, PACKAGE, join(PACKAGE, '_swarm_startup')].join(':')
    const all = {
      PATH: process.env['PATH'],
      PYTHONPATH,
      PYTHONDONTWRITEBYTECODE: '1',
      SWARM_IN_PROGRAM: '1',
      ...variables,
      ...env
    }
    return (await promisify(execFile)('python3', ['-c', program], { env: all })).stderr
  } finally {
    await rm(folder, { recursive: true })
  }
}

test('the user is told how to make one training, if Lightning or torch trains on each member alone', async (t) => {
  const lightning = await run(`import lightning.pytorch.trainer.trainer\n${TRAIN}`)
  t.true(lightning.startsWith(`${APART}remove \`num_nodes\` from Lightning's \`Trainer\``), lightning)
  const torch = await run(`${TRAIN}\ntorch.distributed.world = 1`)
  t.true(torch.startsWith(`${APART}start the program with \`torchrun\``), torch)
})

test('a program that goes on is told too, and before it ends', async (t) => {
  const program = `import sys, time, _swarm_ray.trainings as trainings
trainings.WAIT_S = 0
def write(text): told.append(text)
told = []
sys.stderr = type("Text", (), {"write": staticmethod(write), "flush": staticmethod(lambda: None)})
import torch
torch.distributed.world = 1
${TRAIN}
while not told: time.sleep(0.01)
sys.stderr = sys.__stderr__
print(told[0], file=sys.stderr)`
  t.true((await run(program)).startsWith(APART))
})

test('nothing is said if the members train together, if each does its own share, and by other members', async (t) => {
  t.is(await run(`import torch\ntorch.distributed.world = 2\n${TRAIN}\ntorch.distributed.world = 0`), '')
  t.is(await run(TRAIN), '')
  const apart = `${TRAIN}\ntorch.distributed.world = 1`
  t.is(await run(apart, { rank: 1 }), '')
  t.is(await run(apart, { env: { WORLD_SIZE: '1' } }), '')
})

test("the program's own wrapper sees every optimizer", async (t) => {
  const program = `import sys, torch
Optimizer = torch.optim.optimizer.Optimizer
inner, seen = Optimizer.__init__, []
Optimizer.__init__ = lambda self, parameters: seen.append(inner(self, parameters))
for _ in range(3): Optimizer([])
print(len(seen), file=sys.stderr)`
  t.is(await run(program), '3\n')
})

test('a hook that only observes cannot fail the program, and a required one stops it with the cause', async (t) => {
  t.is(await run(`import os; del os.environ["SWARM_NUM_NODES"]\n${TRAIN}`), '')
  // The stand-in lacks what `--sync` patches.
  await t.throwsAsync(run('try: import torch\nexcept Exception: pass', { env: { SWARM_SYNC: 'local' } }), {
    code: 1,
    message: /swarm: cannot adapt torch to this job: \w+Error/
  })
})
