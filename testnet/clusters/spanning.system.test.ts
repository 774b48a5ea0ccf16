/** One job in a real Kubernetes cluster, a real Slurm cluster and a home network, none of which accepts connections. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import ava from 'ava'
import { execa } from 'execa'
import { output } from '../rootless/command.ts'
import { eventually, goOnline, Internet } from './internet.ts'
import { Kubernetes, kubernetesMissing, NODE } from './kubernetes/cluster.ts'
import { clusterOf } from './slurm/_test.ts'
import { slurmMissing } from './slurm/cluster.ts'

const missing = [...new Set([...kubernetesMissing(), ...slurmMissing()])]
const test = missing.length === 0 ? ava.serial : ava.serial.skip
const NEEDS = `[needs Kubernetes, Slurm${missing.length === 0 ? '' : `: no ${missing.join(', ')}`}]`

const STEPS = 5000
const RATE = 0.00001

/** Fits `w * x` to `2 * x`. Three, two or one rank share six samples evenly. It is slow until one rank is left. */
const TRAIN = `
import json, os, time, torch, torch.distributed as dist
dist.init_process_group('gloo')
rank, size = dist.get_rank(), dist.get_world_size()
state = json.load(open('state.json')) if os.path.exists('state.json') else {'weight': 0, 'sizes': []}
layer = torch.nn.Linear(1, 1, bias=False, dtype=torch.float64)
torch.nn.init.constant_(layer.weight, state['weight'])
model = torch.nn.parallel.DistributedDataParallel(layer)
optimizer = torch.optim.SGD(model.parameters(), lr=${RATE})
x = torch.arange(1, 7, dtype=torch.float64)[rank::size, None]
while len(state['sizes']) < ${STEPS}:
    for _ in range(10):
        optimizer.zero_grad()
        ((model(x) - 2 * x) ** 2).mean().backward()
        optimizer.step()
        state['sizes'].append(size)
    state['weight'] = layer.weight.item()
    if size > 1 and rank == 0:
        with open('state.new', 'w') as file: json.dump(state, file)
        os.replace('state.new', 'state.json')
        print('saved with', size, 'ranks', flush=True)
        time.sleep(3)
with open(os.path.join(os.environ['SWARM_OUTPUT'], 'final.json'), 'w') as file: json.dump(state, file)
dist.destroy_process_group()
`

test(`${NEEDS} torchrun spans a pod, an allocation and a home, and survives a drain and an expiry`, async (t) => {
  t.timeout(1_800_000)
  const kubernetes = await Kubernetes.start()
  t.teardown(() => kubernetes.close())
  const slurm = await clusterOf(t)
  const internet = new Internet(slurm)
  t.teardown(() => internet.close())
  await internet.start()
  await internet.plugIn(kubernetes.pid)
  await output(['python3', '-m', 'pip', 'download', '--dest', slurm.site.shared, 'torch==2.13.0'])
  await output(['cp', '-rlT', slurm.site.shared, kubernetes.shared])

  const laptop = await goOnline(await internet.home('laptop'))
  const joinToken = (await laptop.ok('token', 'create')).trim()
  const pip = { PIP_NO_INDEX: '1', PIP_FIND_LINKS: slurm.site.shared }
  const env = {
    ...pip,
    SWARM_PROFILE: 'public',
    SWARM_JOIN_TOKEN: joinToken,
    SWARM_SANDBOX: 'auto',
    SWARM_LEAVE_FREE_GIB: '1'
  }
  const values = { joinToken, providers: 1, pool: { enabled: false }, env: { ...pip, PIP_FIND_LINKS: '/opt/shared' } }
  await kubernetes.install('lab', values)
  await goOnline(await internet.home('desk', env))
  await kubernetes.wait('pod/lab-0', 'condition=Ready')
  const student = await slurm.student(env)
  await student.ok('slurm', 'relay')
  await student.ok('slurm', 'start', '--gpus', '0', '--time', '2h', '--', '--mem', '6G')
  await eventually('three providers', async () => /3 match/.test(Object.values(await laptop.swarm('providers')).join()))

  await laptop.write({ 'train.py': TRAIN, 'requirements.txt': 'torch==2.13.0\n' })
  const flags = ['-y', '--nodes', '3', '--min-nodes', '1', '--per-node', '--ray', 'none']
  const [program = '', ...args] = laptop.command(['swarm', 'run', ...flags, '--', 'torchrun', 'train.py'])
  const run = execa(program, args, { all: true, stdin: 'ignore', reject: false })
  let log = ''
  run.all.on('data', (text) => (log += String(text)))
  t.teardown(() => (t.passed ? undefined : t.log(log)))
  const trains = (ranks: number): Promise<boolean> =>
    eventually(`${ranks} ranks`, async () => {
      if (/^next |^error/m.test(log)) throw new Error(`the job ended before it had ${ranks} ranks`)
      return log.includes(`saved with ${ranks} ranks`)
    })

  await trains(3)
  await kubernetes.kubectl('drain', NODE, '--delete-emptydir-data')
  await trains(2)
  // Slurm itself then ends the allocation, which the provider cannot foresee.
  await slurm.login.sh('scontrol update JobId=1 TimeLimit=1')
  await eventually('the expiry', async () => (await slurm.login.sh('squeue -h -t all -o %T')).includes('TIMEOUT'))
  t.is((await run).exitCode, 0)

  const [file = ''] = globSync(join(laptop.place.project, 'swarm-results/*-*/desk/final.json'))
  const { weight, sizes } = JSON.parse(readFileSync(file, 'utf8')) as { weight: number; sizes: number[] }
  t.deepEqual([...new Set(sizes)], [3, 2, 1], 'each attempt resumed from the one before')
  const meanSquare = (1 + 4 + 9 + 16 + 25 + 36) / 6
  t.is(weight.toFixed(9), (2 - 2 * (1 - RATE * 2 * meanSquare) ** STEPS).toFixed(9))
})
