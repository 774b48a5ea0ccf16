/** Shared directories through real nodes. `node/python/_swarm_shared` has the tests of the file system itself. */
import { globSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { savedImages } from '../../node/files/images/file/_saved.ts'
import { toolsImage } from './_images.ts'
import { programOf } from './_processes.ts'
import { CAN_SHARE, CONSISTENCY, RANKS } from './_sharing.ts'
import { NEEDS as STAGE_NEEDS, Stage, test as onStage } from './_stage.ts'

const it = CAN_SHARE ? onStage : test.serial.skip
const NEEDS = STAGE_NEEDS.replace('root', 'root, FUSE')
const PER_NODE = ['--per-node', '--ray', 'none']
const RESTARTS = ['--min-nodes', '2', '--wait', '5m', '--grace', '5s']
const ONLY_OUT = ['--shared', 'out']
let stage: Stage

test.before(async () => {
  if (CAN_SHARE && !NEEDS.includes(':')) stage = await Stage.up({ providers: 2, requesters: 1, seed: 199 })
})
test.afterEach.always(async () => await (stage as Stage | undefined)?.cleanUp())
test.after.always(async () => await (stage as Stage | undefined)?.down())

function projectWith(program: string): string {
  const project = stage.folder(program)
  mkdirSync(join(project, 'out'))
  writeFileSync(join(project, 'out/sent'), 'uploaded')
  symlinkSync('out', join(project, 'link'))
  return project
}

function start(program: string, flags: string[]) {
  const output = stage.output()
  const common = ['--nodes', '2', '--memory', '800MB', '-C', projectWith(program), '-o', output]
  const script = flags.includes('-C') ? ['-c', program] : ['main.py']
  const running = stage.start(stage.requester, ['run', ...common, ...flags, '--', 'python3', ...script])
  const downloaded = (pattern: string): string[] =>
    globSync(`${output}/*/${pattern}`).map((file) => readFileSync(file, 'utf8'))
  return { running, downloaded }
}

async function run(program: string, flags: string[]) {
  const { running, downloaded } = start(program, flags)
  return { ...(await running.ended), downloaded }
}

function imageFlags(): string[] {
  const file = join(stage.folder(''), 'image.tar')
  writeFileSync(file, savedImages('docker', [toolsImage('')], ['tools']))
  return ['--image', file]
}

const UPLOADED = "assert read('out/sent') == 'uploaded'"
/** Whether the other rank sees a file in this directory. */
const SEES = `
def sees(folder):
    folder = os.path.expandvars(folder)
    os.makedirs(folder, exist_ok=True)
    write(f'{folder}/{rank}.seen', '')
    barrier()
    is_seen = os.path.exists(f'{folder}/{1 - rank}.seen')
    barrier()
    os.remove(f'{folder}/{rank}.seen')
    return is_seen
`
for (const [place, flags, check] of [
  ['without a flag', () => [], UPLOADED],
  [
    'with the paths of their user',
    () => ['--in-place', '--volume', 'kept:./kept'],
    `${SEES}assert list(map(sees, ['$HOME/runs', '/work', '$HOME/.cache', '/tmp', '$SWARM_OUTPUT', 'kept'])) == [1, 1, 0, 0, 0, 0]`
  ],
  [
    'with --shared',
    () => [...ONLY_OUT, '--shared', './a b/c,d/'],
    `${UPLOADED}${SEES}assert list(map(sees, ['a b/c,d', 'a b'])) == [True, False]`
  ],
  ['after a setup script', () => ['--setup', 'echo once >> out/setup'], "assert read('out/setup') == 'once\\n'"],
  ['in an image', imageFlags, UPLOADED],
  ['in an image with the paths of their user', () => [...imageFlags(), '--in-place'], `${SEES}assert sees('$HOME')`],
  ["in an image's WORKDIR", () => [...imageFlags(), '-C', 'none'], '']
] as const)
  it(`${NEEDS} ranks ${place} see closed files after a barrier, which are downloaded once`, async (t) => {
    const { stdout, stderr, downloaded } = await run(CONSISTENCY + check, [...PER_NODE, ...flags()])
    // In place, the result of these strangers then waits for the user's yes.
    t.regex(stderr, /exited with 0 on all 2 members/, stdout + stderr)
    t.is(stdout.match(/consistent$/gm)?.length, 2)
    t.deepEqual([downloaded('out/?.txt'), downloaded('out/sent')], [['done', 'done'], []])
    t.notRegex(stderr, /deleted|left out|left behind|incomplete/)
  })

it(`${NEEDS} the project is left as after a local run, whichever rank has changed a file`, async (t) => {
  const project = projectWith(`${RANKS}
steps = [
    lambda: (write('best', 'first'), write('old', 'old'), os.mkdir('empty'), write('out/sent', 'changed')),
    lambda: (write('best', 'second'), os.remove('old'), os.rename('out', 'moved'), os.symlink('best', 'latest')),
    lambda: (open('moved/sent', 'a').write(' twice'), os.remove('link')),
]
for number, step in enumerate(steps):
    if number % 2 == rank: step()
    barrier()
`)
  const args = ['run', '--nodes=2', '--memory=800MB', '--in-place', ...PER_NODE, '--', 'python3', 'main.py']
  const running = stage.start(stage.requester, args, project)
  await running.ended
  const { code, stderr } = await stage.start(stage.requester, ['job', 'apply', await running.job(), '--yes'], project)
    .ended
  t.is(code, 0, stderr)
  const files = ['best', 'latest', 'moved/sent'].map((name) => readFileSync(join(project, name), 'utf8'))
  t.deepEqual(files, ['second', 'second', 'changed twice'])
  t.deepEqual(globSync('{old,link,empty,out/*}', { cwd: project }), ['empty'])
})

it(`${NEEDS} with --shared none, each rank returns its own file of one name`, async (t) => {
  const program = `${RANKS}write('out/rank', str(rank))`
  const { code, stderr, downloaded } = await run(program, [...PER_NODE, '--shared', 'none'])
  t.is(code, 0, stderr)
  t.deepEqual(downloaded('out/rank').sort(), ['0', '1'])
})

for (const [flags, runtimeEnv] of [
  [[], '{}'],
  [ONLY_OUT, "{'working_dir': '.'}"]
] as const)
  it(`${NEEDS} Ray's workers and MPI's daemons write to it, with the runtime_env ${runtimeEnv}`, async (t) => {
    const program = `
import os, pathlib, ray, subprocess
ray.init(runtime_env=${runtimeEnv})
touch = ray.remote(lambda name: pathlib.Path('out', name).touch())
for number, node in enumerate(ray.nodes()):
    ray.get(touch.options(resources={'node:' + node['NodeManagerAddress']: 0.01}).remote(f'ray-{number}'))
lead, other = open(os.environ['HYDRA_HOST_FILE']).read().split()
subprocess.run([os.environ['HYDRA_LAUNCHER_EXEC'], other, 'touch out/mpi'], check=True)
print(*sorted(os.listdir('out')))
`
    const { stdout, stderr } = await run(program, [...flags])
    t.regex(stdout, /mpi ray-0 ray-1 sent$/m, stderr)
  })

it(`${NEEDS} the steps of a Slurm script append to one file`, async (t) => {
  const step = `srun sh -c 'echo x >> lines'\n`
  const dir = stage.folder(`#!/bin/sh -e\n#SBATCH -N 2 --mem=300M\n${step.repeat(2)}echo lines $(wc -l < lines)\n`)
  const flags = ['-C', dir, '-o', stage.output()]
  const { stdout, stderr } = await stage.swarm(stage.requester, 'run', ...flags, 'sbatch', `${dir}/main.py`)
  t.regex(stdout, /lines 4$/m, stderr)
})

it(`${NEEDS} one provider mounts nothing, and on two the directory of --shared cannot be a link`, async (t) => {
  const program = "import os; print(os.path.isdir('new'), 'swarm-shared' in open('/proc/self/mountinfo').read())"
  t.regex((await run(program, [...PER_NODE, '--nodes', '1', '--shared', 'new'])).stdout, /True False/)
  const { code, stderr } = await run('', [...PER_NODE, '--shared', 'link'])
  t.not(code, 0)
  t.regex(stderr, /link is a file or leads through a link/)
})

/** Defines `helper`, the process behind the mount in the program's own sandbox. */
const FAULTS = `${RANKS}
helper = next(int(path.split('/')[2]) for path in glob.glob('/proc/[0-9]*/comm') if read(path) == 'swarm-shared\\n')
`

it(`${NEEDS} the job fails if a helper dies, even if its program ignores errors`, async (t) => {
  const program = `${FAULTS}
if rank == 1: os.kill(helper, signal.SIGKILL)
barrier()
glob.glob('out/*')
`
  const { code, stderr } = await run(program, PER_NODE)
  t.not(code, 0)
  t.regex(stderr, /a shared directory failed: its helper process ended/)
})

it(`${NEEDS} root cannot read the mount, and a hung helper delays no cleanup`, async (t) => {
  const program = `${FAULTS}
write(f'{rank}.txt', 'kept')
barrier()
if rank == 0: os.kill(helper, signal.SIGSTOP)
barrier()
print('hangs', flush=True)
write(f'out/{rank}', 'x')
`
  const { running, downloaded } = start(program, [...PER_NODE, '--grace', '2s'])
  const job = await running.job()
  await running.waitFor('stdout', /hangs/)
  const { view, others } = await stage.waitForProgram(stage.requester, job)
  const rank = programOf(stage.peerOf(others[0]!), job, view.attempt)
  t.throws(() => readdirSync(`/proc/${rank?.pid}/cwd/out`), { code: 'EACCES' })
  await stage.swarm(stage.requester, 'job', 'stop', job)
  await running.ended
  t.deepEqual(downloaded('?.txt'), ['kept', 'kept'])
  await stage.expectNothingLeft(t)
})

it(`${NEEDS} a rank that is stopped can merge the shard of one that has exited`, async (t) => {
  const program = `${RANKS}
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
barrier()
print('waits', flush=True)
signal.sigwait([signal.SIGTERM])
write(f'{rank}.shard', str(rank))
if rank == MERGER:
    other.recv(1)
    # The other provider gets the time to end its lease.
    time.sleep(2)
    write('merged', read('0.shard') + read('1.shard'))
`
  for (const merger of ['0', '1']) {
    const { running, downloaded } = start(program.replace('MERGER', merger), PER_NODE)
    const job = await running.job()
    await running.waitFor('stdout', /waits[^]*waits/)
    await stage.swarm(stage.requester, 'job', 'stop', job)
    const { stdout, stderr } = await running.ended
    t.deepEqual(downloaded('merged'), ['01'], stdout + stderr)
  }
})

async function loseLeadAfterBackup(job: string): Promise<void> {
  const { lead } = await stage.waitForProgram(stage.requester, job)
  await stage.event(
    lead,
    (each) => each.job === job && each.event === 'saving:saved' && each['copies'] === 2,
    'a backup'
  )
  await stage.testnet.kill(lead)
  await stage.testnet.start(lead)
}

it(`${NEEDS} a backup has what a program has written to a mapped file`, async (t) => {
  const program = `${RANKS}
import mmap
if os.path.exists('position'):
    print('found', read('out/sent'))
    raise SystemExit
barrier()
if rank == 1:
    memory = mmap.mmap(os.open('out/sent', os.O_RDWR), 0)
    memory[:2] = b'UP'
    write('position', '2')
print('waits', flush=True)
signal.pause()
`
  const { running } = start(program, [...PER_NODE, ...RESTARTS])
  await loseLeadAfterBackup(await running.job())
  const { stdout, stderr } = await running.ended
  t.is(stdout.match(/found UPloaded/g)?.length, 2, stdout + stderr)
})

for (const flags of [[], ONLY_OUT])
  it(`${NEEDS} after a loss, all ranks get the closed file and not the open one ${flags.join(' ')}`, async (t) => {
    const program = `${RANKS}
if os.path.exists('out/whole'):
    print('found', read('out/whole'), glob.glob('out/next/*'))
    raise SystemExit
barrier()
if rank == 1:
    write('out/whole', 'saved')
    # File times cannot tell the order of writes within a few milliseconds.
    time.sleep(0.1)
    os.mkdir('out/next')
    half = open('out/next/half', 'wb', 0)
    half.write(b'x')
print('waits', flush=True)
for _ in range(6000): glob.glob('out/*'); time.sleep(0.1)
`
    const { running, downloaded } = start(program, [...PER_NODE, ...flags, ...RESTARTS])
    await loseLeadAfterBackup(await running.job())
    const { code, stdout, stderr } = await running.ended
    t.is(code, 0, stderr)
    t.is(stdout.match(/found saved \[\]/g)?.length, 2, stdout)
    t.deepEqual(downloaded('out/whole'), ['saved'])
  })
