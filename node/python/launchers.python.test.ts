/** Tests which flags launchers get from Swarm (`_swarm_ray/launchers.py`), with scripts that print their arguments. */
import { execFile } from 'node:child_process'
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import test from 'ava'
import { rankVariables } from '../lease/work/rank-variables.ts'

const PACKAGE = import.meta.dirname
const PLACE = ['--machine_rank', '1', '--main_process_ip', '100.64.0.1', '--main_process_port', '20050']
/** From this file Python knows the version of an installed package. */
const DEEPSPEED = 'deepspeed-0.dist-info/METADATA'
const SHOW = 'import json, os, sys; print(json.dumps(sys.argv[1:])); print(os.environ.get("PL_TRAINER_NUM_NODES"))'

/** What a test changes of a launcher on the second of two members. */
interface Member {
  rank?: number
  gpus?: number
  isPerNode?: boolean
  env?: Record<string, string>
  /** Files of the working directory, by name. */
  files?: Record<string, string>
}

/** Starts a command whose script prints its arguments, and resolves with these and with what Swarm said. */
async function launch(command: string, { rank = 1, gpus = 2, isPerNode = true, env = {}, files = {} }: Member = {}) {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-launchers-'))
  try {
    const words = command.split(' ')
    const all = { [words[0] ?? '']: SHOW, [DEEPSPEED]: 'Name: deepspeed\nVersion: 0.18.0', ...files }
    for (const [file, text] of Object.entries(all)) {
      await mkdir(dirname(join(folder, file)), { recursive: true })
      await writeFile(join(folder, file), text)
    }
    const { stdout, stderr } = await promisify(execFile)('python3', words, {
      cwd: folder,
      env: {
        PATH: process.env['PATH'],
        HOME: folder,
        TMPDIR: folder,
        PYTHONPATH: [folder, PACKAGE, join(PACKAGE, '_swarm_startup')].join(':'),
        PYTHONDONTWRITEBYTECODE: '1',
        SWARM_IN_PROGRAM: '1',
        ...(isPerNode && rankVariables({ rank, gpus, addresses: ['100.64.0.1', '100.64.0.2'], env })),
        ...env
      }
    })
    const [line = '', nodes] = stdout.split('\n')
    const argv = JSON.parse(line) as string[]
    const hostfile = argv[argv.indexOf('--hostfile') + 1] ?? ''
    return { argv, nodes, stderr, hosts: await readFile(hostfile, 'utf8').catch(() => '') }
  } finally {
    await rm(folder, { recursive: true })
  }
}

test('accelerate gets its place and the number of all processes, before the flags of the user', async (t) => {
  const all = ['--num_machines', '2', '--num_processes', '4']
  t.deepEqual((await launch('accelerate launch train.py --lr 1')).argv, [
    'launch',
    ...PLACE,
    ...all,
    'train.py',
    '--lr',
    '1'
  ])
  const { argv } = await launch('accelerate-launch --main_process_port 7 --num_processes 4 train.py')
  const own = ['--main_process_port', '7', '--num_processes', '4', 'train.py']
  t.deepEqual(
    argv,
    [...PLACE, '--num_machines', '2', ...own],
    'four processes do not fit two GPUs, so they are those of all'
  )
  t.deepEqual((await launch('accelerate env')).argv, ['env'])
})

test('a number of processes that fits one member is that of each', async (t) => {
  const own = ['--num_processes', '2', 'train.py', '--num_processes', '9']
  t.deepEqual((await launch(`accelerate launch ${own.join(' ')}`)).argv, ['launch', ...PLACE, ...own])
})

test('without GPUs accelerate uses CPUs, unless the user chose something else', async (t) => {
  t.true((await launch('accelerate launch train.py', { gpus: 0 })).argv.includes('--cpu'))
  t.false((await launch('accelerate launch --use_fsdp train.py', { gpus: 0 })).argv.includes('--cpu'))
})

test('a configuration of accelerate keeps its values, except rank and address, which it cannot know', async (t) => {
  const files = { 'c.yaml': 'distributed_type: DEEPSPEED\nmachine_rank: 0\nnum_machines: 2\nnum_processes: 2\n' }
  const own = ['--config_file', 'c.yaml', 'train.py']
  const { argv } = await launch(`accelerate launch ${own.join(' ')}`, { files })
  t.deepEqual(argv, ['launch', ...PLACE, '--deepspeed_multinode_launcher', 'standard', ...own])
})

test('DeepSpeed starts the processes of each member without SSH', async (t) => {
  const { argv, hosts } = await launch('deepspeed train.py --deepspeed z3.json')
  t.deepEqual(argv.slice(0, 2), ['--no_ssh', '--hostfile'])
  const place = ['--node_rank', '1', '--master_addr', '100.64.0.1', '--master_port', '20050']
  t.deepEqual(argv.slice(3), [...place, 'train.py', '--deepspeed', 'z3.json'])
  t.is(hosts, 'rank0 slots=2\nrank1 slots=2\n')
})

test('a release of DeepSpeed that needs SSH is left alone, and the user is told what to type', async (t) => {
  const files = { [DEEPSPEED]: 'Name: deepspeed\nVersion: 0.14.4' }
  const { argv, stderr } = await launch('deepspeed train.py', { rank: 0, files })
  t.deepEqual(argv, ['train.py'])
  t.regex(
    stderr,
    /^swarm: DeepSpeed 0\.14\.4 trains separately on each provider\. Use `torchrun` instead of `deepspeed`$/m
  )
})

test('torchrun needs no flags; with those for one machine it does not wait for the others, and says so', async (t) => {
  t.deepEqual((await launch('torchrun train.py')).argv, ['train.py'])
  for (const flag of ['--standalone', '--nnodes=1', '--rdzv-endpoint=localhost:0']) {
    const { argv, nodes, stderr } = await launch(`torchrun ${flag} train.py`, { rank: 0 })
    t.deepEqual(argv, ['--nnodes', '1', '--node-rank', '0', '--master-addr', '127.0.0.1', flag, 'train.py'])
    t.is(nodes, 'None', 'Lightning does not look for others')
    t.is(
      stderr,
      `swarm: each of the 2 providers trains separately because of ${flag}. Remove it for multi-node training\n`
    )
  }
})

test('launchers that are started as modules get the same flags', async (t) => {
  const files = { 'torch/__init__.py': '', 'torch/distributed/__init__.py': '', 'torch/distributed/run.py': SHOW }
  const { argv } = await launch('-m torch.distributed.run --nnodes 1 train.py', { files })
  t.deepEqual(argv.slice(0, 2), ['--nnodes', '1'])
  t.deepEqual(argv.slice(-3), ['--nnodes', '1', 'train.py'])
  t.is(argv.length, 9)
})

test('if each member trains for itself, launchers get no flags', async (t) => {
  t.deepEqual((await launch('accelerate launch train.py', { env: { WORLD_SIZE: '1' } })).argv, ['launch', 'train.py'])
})

const tool = (before: string) => ({
  'torch/__init__.py': '',
  'torch/distributed/distributed_c10d.py': 'def init_process_group(): pass',
  'accelerate/__init__.py': '',
  'accelerate/commands/launch.py': 'class launch_command_parser:\n  def parse_args(self, args, _=None): return args',
  trl: `import json
from torch.distributed.distributed_c10d import init_process_group
from accelerate.commands.launch import launch_command_parser
${before}
print(json.dumps(launch_command_parser().parse_args(['sft.py'])))`
})

test('a command that joins a process group and then calls accelerate gives its workers the flags and another port', async (t) => {
  const rest = ['--num_machines', '2', '--num_processes', '4', 'sft.py']
  t.deepEqual((await launch('trl sft', { files: tool('') })).argv, [...PLACE, ...rest])
  const joined = await launch('trl sft', { files: tool('init_process_group()') })
  t.deepEqual(joined.argv, [...PLACE.slice(0, -1), '20051', ...rest])
})

test('so does one that starts its worker directly, or through torchrun as a library', async (t) => {
  const worker = 'import os, torch.distributed.distributed_c10d; print(os.environ["MASTER_PORT"])'
  const before = `init_process_group()
import os, subprocess, sys
print(json.dumps([subprocess.check_output([sys.executable, '-c', '${worker}'], text=True).strip(), os.environ['PET_MASTER_PORT']]))
sys.exit()`
  t.deepEqual((await launch('trl sft', { files: tool(before) })).argv, ['20051', '20051'])
})

const IN_MPI = { SWARM_MPI_HOSTS: '100.64.0.1,100.64.0.2', PMI_RANK: '3', PMI_SIZE: '4', MPI_LOCALRANKID: '1' }

test('a process of MPICH has its own RANK, and not the copy of its launcher', async (t) => {
  const files = { 'a.py': 'import json, os; print(json.dumps([os.environ["RANK"], os.environ["WORLD_SIZE"]]))' }
  const { argv } = await launch('a.py', { rank: 0, gpus: 1, files, env: { ...IN_MPI, MPI_LOCALNRANKS: '2' } })
  t.deepEqual(argv, ['3', '4'])
})

test('an MPI world on one of two providers stops', async (t) => {
  const message = /all MPI processes on 1 of the 2 providers.*SWARM_MPI=local/
  await t.throwsAsync(launch('a.py', { env: { ...IN_MPI, MPI_LOCALNRANKS: '4' } }), { code: 1, message })
})

test('mpi4py without mpirun stops a program that runs on each provider, and warns others', async (t) => {
  const program = 'from mpi4py import MPI; print([])'
  const files = { 'mpi4py/MPI.py': '', 'mpi4py/__init__.py': '', 'a.py': program, 'site-packages/b.py': program }
  const env = { SWARM_MPI_HOSTS: IN_MPI.SWARM_MPI_HOSTS }
  const message = /put `mpirun -n 2` before the command/
  await t.throwsAsync(launch('a.py', { files, env }), { code: 1, message })
  t.regex((await launch('a.py', { files, env, isPerNode: false })).stderr, message)
  const optional = { ...files, 'a.py': `try: ${program}\nexcept ImportError: pass` }
  t.regex((await launch('a.py', { files: optional, env })).stderr, message)
  t.regex((await launch('site-packages/b.py', { files, env })).stderr, message)
  t.is((await launch('a.py', { files, env: { ...IN_MPI, MPI_LOCALNRANKS: '2' } })).stderr, '')
})

test('without --per-node, a launcher says that it uses one provider', async (t) => {
  const member = { isPerNode: false, env: { SWARM_MPI_HOSTS: IN_MPI.SWARM_MPI_HOSTS }, files: tool('') }
  for (const command of ['trl sft', 'torchrun sft.py']) {
    const { argv, stderr } = await launch(command, member)
    t.deepEqual(argv, ['sft.py'])
    t.regex(stderr, /^swarm: .*one provider only\. Add --per-node.*\n$/)
  }
  t.is((await launch('a.py', member)).stderr, '')
})

test('DeepSpeed gets its flags if its version is unknown', async (t) => {
  t.true(
    (await launch('deepspeed train.py', { env: { PYTHONPATH: `${PACKAGE}:${PACKAGE}/_swarm_startup` } })).argv.includes(
      '--no_ssh'
    )
  )
})

test('a launcher that cannot get its flags does not start', async (t) => {
  const command = 'accelerate launch --config_file a.yaml train.py'
  await t.throwsAsync(launch(command, { files: { 'a.yaml': 'num_processes: many' } }), {
    code: 1,
    message: /swarm: cannot tell the launcher .*many/
  })
  t.true((await launch(command, { files: { 'a.yaml': 'num_processes: null' } })).argv.includes('--num_processes'))
})

test('a script that sets NNODES to a range, or clears a rank variable, still starts one training run', async (t) => {
  const command = 'accelerate launch train.py'
  const { argv } = await launch(command)
  t.deepEqual((await launch(command, { env: { NNODES: '1:4' } })).argv, argv)
  t.deepEqual((await launch(command, { env: { NODE_RANK: '' } })).argv, argv)
  t.deepEqual((await launch('torchrun train.py', { env: { NNODES: '1:4' } })).argv, ['train.py'])
  const env = { NODE_RANK: '', PET_NODE_RANK: '' }
  await t.throwsAsync(launch(command, { env }), { code: 1, message: /NODE_RANK was unset.*--machine_rank/ })
  await t.notThrowsAsync(launch('accelerate launch --machine_rank 1 train.py', { env }))
  const inSetup = { isPerNode: false, env: { NNODES: '2', SWARM_NODE_RANK: '0' } }
  t.regex((await launch(command, inSetup)).stderr, /accelerate gets no flags/)
})

test('a module gets its flags in any spelling, also without what Python 3.7 lacks', async (t) => {
  const modules = { 'deepspeed/__init__.py': '', 'deepspeed/launcher/runner.py': SHOW }
  const old = 'import sys; del sys.orig_argv; sys.modules["importlib.metadata"] = None; import _swarm_hooks'
  for (const files of [modules, { ...modules, 'sitecustomize.py': old }])
    for (const option of ['-m ', '-um ', '-m'])
      t.is((await launch(`${option}deepspeed.launcher.runner train.py -m x`, { files })).argv[0], '--no_ssh')
})

/** The smaller member of a job with `--total-gpus 5`. */
const UNEQUAL = { gpus: 1, env: { SWARM_NODE_GPUS: '4,1' } }

test('with unequal members, accelerate starts a process for each GPU here, and DeepSpeed knows all slots', async (t) => {
  const expected = ['launch', ...PLACE, '--num_machines', '2', '--num_processes', '2', '--multi_gpu', 'train.py']
  for (const flags of ['', '--num_processes 5 ', '--num-processes=5 '])
    t.deepEqual((await launch(`accelerate launch ${flags}train.py`, UNEQUAL)).argv, expected)
  const files = { 'c.yaml': 'distributed_type: FSDP\nnum_machines: 1\nnum_processes: 5\n' }
  const { argv } = await launch('accelerate launch --config_file c.yaml train.py', { ...UNEQUAL, files })
  t.deepEqual(argv, [...expected.slice(0, -2), '--config_file', 'c.yaml', 'train.py'])
  t.is((await launch('deepspeed train.py', UNEQUAL)).hosts, 'rank0 slots=4\nrank1 slots=1\n')
  t.deepEqual((await launch('torchrun --nproc-per-node 1 train.py', UNEQUAL)).argv, [
    '--nproc-per-node',
    '1',
    'train.py'
  ])
})

for (const command of [
  'torchrun --nproc_per_node 4 train.py',
  'torchrun --nnodes 3 train.py',
  'torchrun --standalone train.py',
  'accelerate launch --num_processes 1 train.py',
  'accelerate launch --num_machines 1 train.py',
  'accelerate launch --config_file c.yaml train.py',
  'deepspeed --num_gpus 1 train.py'
])
  test(`with unequal members, a script's \`${command}\` fails`, async (t) => {
    const files = { 'c.yaml': 'num_processes: 8\n' }
    await t.throwsAsync(launch(command, { ...UNEQUAL, files }), { message: /have 4, 1 GPUs, but .* --nodes/ })
  })

/** A program on the second of two members with 4 and 2 GPUs, with a stand-in for torch. */
function totalProgram(program: string, env: Record<string, string> = {}): Member {
  const files = {
    'torch/__init__.py': '',
    'torch/distributed/__init__.py': 'from .distributed_c10d import *',
    'torch/distributed/distributed_c10d.py': `group = {}
def init_process_group(backend=None, world_size=-1, rank=-1): group.update(size=world_size, rank=rank)
is_available = lambda: True
is_initialized = lambda: bool(group)
get_rank = lambda: group["rank"]
get_world_size = lambda: group["size"]`,
    'torch/optim/optimizer.py': 'class Optimizer: pass\nhooks = []\nregister_optimizer_step_pre_hook = hooks.append',
    'torch/utils/data/distributed.py': `class DistributedSampler:
    def __init__(self, num_replicas, rank): self.num_replicas, self.rank = num_replicas, rank`,
    'train.py': `import torch.distributed, torch.optim.optimizer
from torch.utils.data.distributed import DistributedSampler
def join(rank, size): torch.distributed.init_process_group(world_size=size, rank=rank)
${program}
for hook in torch.optim.optimizer.hooks: hook()
${SHOW}`
  }
  return { env: { SWARM_NODE_GPUS: '4,2', ...env }, files }
}

test("a total trains with a rank for each GPU, in Swarm's or torchrun's order", async (t) => {
  for (const program of ['join(4, 6)', 'join(5, 6); DistributedSampler(6, 5)', 'join(5, 6); DistributedSampler(3, 2)'])
    await t.notThrowsAsync(launch('train.py', totalProgram(program)), program)
  await t.notThrowsAsync(launch('train.py', totalProgram('join(0, 6)', { RANK: '0', TORCHELASTIC_RUN_ID: 'a' })))
})

for (const [what, program, message] of [
  ['a group of its own on each member', 'join(0, 2)', /trains with 2 of 6 ranks/],
  ['one rank for each member', 'join(1, 2)', /trains with 2 of 6 ranks/],
  ['more ranks than GPUs', 'join(4, 8)', /expects 8 ranks/],
  ['a rank from its own count', 'join(2, 6)', /computed rank 2, which is on another provider/],
  ['a sampler with such a rank', 'join(4, 6); DistributedSampler(6, 2)', /rank 4 of 6 reads the data as rank 2 of 6/],
  ['a sampler with too many shares', 'join(4, 6); DistributedSampler(8, 4)', /as rank 4 of 8/]
] as const)
  test(`a total stops a training with ${what}`, async (t) => {
    await t.throwsAsync(launch('train.py', totalProgram(program)), { message })
  })

test('the advice for wrong ranks depends on how the training was started', async (t) => {
  const underTorchrun = totalProgram('join(1, 2)', { TORCHELASTIC_RUN_ID: 'a' })
  const withLightning = totalProgram('import sys; sys.modules["lightning"] = sys; join(1, 2)')
  await t.throwsAsync(launch('train.py', totalProgram('join(1, 2)')), { message: /ranks\. Start it with torchrun/ })
  await t.throwsAsync(launch('train.py', underTorchrun), { message: /ranks\. Use torchrun's RANK/ })
  await t.throwsAsync(launch('train.py', withLightning), { message: /on each\. To use it, replace --total-gpus/ })
})

/** A stand-in for torch that records the backend of each barrier. */
const BARRIERS = `import torch
from types import SimpleNamespace
class Group:
    def __init__(self, config): self.config, self.collectives, self.bound_device_id = config, 0, None
    def _get_sequence_number_for_group(self): return self.collectives
    def _get_backend(self, device): return SimpleNamespace(options=SimpleNamespace(_timeout={'cuda': 90}[device]))
class GroupMember: WORLD = Group("cuda:nccl")
used, created = [], []
def init_process_group(): pass
def get_backend_config(group): return group.config
def new_group(backend, timeout): return created.append(timeout) or Group(backend)
def barrier(group=None, async_op=False, device_ids=None): used.append((group or GroupMember.WORLD).config)`

for (const [title, gpus, program, expected, command = 'train.py'] of [
  ['barriers before the first collective avoid the GPUs', '3,2', 'barrier(); barrier(world)', ['gloo', 'gloo']],
  ['a later barrier uses the chosen GPU', '3,2', 'barrier(); world.collectives += 1; barrier()', ['gloo', 'cuda:nccl']],
  ['a rank that names its device waits with the others', '3,2', 'barrier(device_ids=[1])', ['gloo']],
  ['a group with a device is left alone', '3,2', 'world.bound_device_id = 1; barrier()', ['cuda:nccl']],
  ['a barrier of some ranks is left alone', '3,2', 'barrier(Group("cuda:nccl"))', ['cuda:nccl']],
  ['a wrong pick on a later member counts on this one too', '4,1,2', 'barrier()', ['gloo']],
  ['members with 4 and 2 GPUs are left alone', '4,2', 'barrier()', ['cuda:nccl']],
  ['members with 4, 1 and 1 GPUs are left alone', '4,1,1', 'barrier()', ['cuda:nccl']],
  ['a dynamic rendezvous may put 2 GPUs before 4', '4,2', 'barrier()', ['gloo'], 'torchrun --rdzv-backend c10d'],
  ['equal members are left alone', '2,2', 'barrier()', ['cuda:nccl']]
] as const)
  test(`with a total, ${title}`, async (t) => {
    const files = {
      'torch/__init__.py': 'device = str',
      'torch/distributed/__init__.py': 'from .distributed_c10d import *',
      'torch/distributed/distributed_c10d.py': BARRIERS,
      [command.split(' ')[0]!]: `import json
from torch.distributed import *
world = GroupMember.WORLD
${program}
assert created in ([], [90])
print(json.dumps(used))`
    }
    t.deepEqual((await launch(command, { env: { SWARM_NODE_GPUS: gpus }, files })).argv, [...expected])
  })

/** Resolves with the GPUs of the workers of a stand-in for DeepSpeed, which uses its accelerator as 0.20 does. */
async function deepspeedGpus(visible: string, slots: number[]): Promise<string[]> {
  const files = {
    'deepspeed/accelerator/cuda_accelerator.py': `class CUDA_Accelerator:
    def visible_devices_envs(self): return ["CUDA_VISIBLE_DEVICES"]
    def set_visible_devices_envs(self, env, slots): env["CUDA_VISIBLE_DEVICES"] = ",".join(map(str, slots))`,
    'start.py': `import json, os
from deepspeed.accelerator.cuda_accelerator import CUDA_Accelerator
accelerator, env = CUDA_Accelerator(), dict(os.environ)
[name] = accelerator.visible_devices_envs()
numbers = [int(word) for word in env.pop(name, "").split(",") if word]
accelerator.set_visible_devices_envs(env, numbers or ${JSON.stringify(slots)})
assert env[name]
print(json.dumps(env["CUDA_VISIBLE_DEVICES"].split(",")))`
  }
  return (await launch('start.py', { isPerNode: false, env: { CUDA_VISIBLE_DEVICES: visible }, files })).argv
}

test("DeepSpeed's workers get the leased GPUs, also if these are named by UUID", async (t) => {
  t.deepEqual(await deepspeedGpus('GPU-c,GPU-d', [0, 1]), ['GPU-c', 'GPU-d'])
  t.deepEqual(await deepspeedGpus('GPU-c,GPU-d', [1]), ['GPU-d'])
  t.deepEqual(await deepspeedGpus('MIG-a', [0]), ['MIG-a'])
  t.deepEqual(await deepspeedGpus('1,0', []), ['1', '0'])
  await t.throwsAsync(deepspeedGpus('MIG-a', [0, 1]), { message: /asks for GPU 1, but this job has 1 here/ })
})
