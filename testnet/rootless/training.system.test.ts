import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { NEEDS, siteOf, test } from './_test.ts'
import { output } from './command.ts'

/** Each rank fits `w * x` to `2 * x` on one sample of its own. */
const TRAIN = `
import json, os, torch, torch.distributed as dist
dist.init_process_group('gloo')
layer = torch.nn.Linear(1, 1, bias=False, dtype=torch.float64)
torch.nn.init.zeros_(layer.weight)
model = torch.nn.parallel.DistributedDataParallel(layer)
optimizer = torch.optim.SGD(model.parameters(), lr=0.01)
x = torch.tensor([dist.get_rank() + 1.0], dtype=torch.float64)
for _ in range(10):
    optimizer.zero_grad()
    ((model(x) - 2 * x) ** 2).sum().backward()
    optimizer.step()
with open(os.path.join(os.environ['SWARM_OUTPUT'], 'weight.json'), 'w') as file:
    json.dump(layer.weight.item(), file)
dist.destroy_process_group()
`

test(`${NEEDS} one job trains on a root provider, in user namespaces and in a container`, async (t) => {
  t.timeout(900_000)
  const site = siteOf(t)
  await output(['python3', '-m', 'pip', 'download', '--dest', site.shared, 'torch==2.13.0'])
  const env = { SWARM_SANDBOX: 'auto', PIP_NO_INDEX: '1', PIP_FIND_LINKS: site.shared }
  const machines = await Promise.all([
    site.root('desk', { env }),
    site.user('lab', { env }),
    site.container('rented', { env })
  ])
  await Promise.all(machines.map((machine) => machine.start()))
  const [desk, lab, rented] = machines
  t.regex(await lab.ok('status'), /^sandbox +user namespaces/m)
  t.regex(await rented.ok('status'), /^sandbox +process/m)
  await lab.invite(desk)
  await rented.invite(desk)

  await desk.write({ 'train.py': TRAIN, 'requirements.txt': 'torch==2.13.0\n' })
  await desk.ok('run', '-y', '--ray', 'none', '--nodes', '3', '--per-node', '--', 'torchrun', 'train.py')

  const meanSquare = (1 + 4 + 9) / 3
  const expected = (2 - 2 * (1 - 0.01 * 2 * meanSquare) ** 10).toFixed(9)
  const files = globSync(join(desk.place.project, 'swarm-results/*-*/*/weight.json'))
  t.deepEqual(
    files.map((file) => Number(readFileSync(file, 'utf8')).toFixed(9)),
    [expected, expected, expected]
  )
})
