/** `--shared` through real nodes. */
import { globSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { savedImages } from '../../node/files/images/file/_saved.ts'
import { toolsImage } from './_images.ts'
import { programOf } from './_processes.ts'
import { CAN_SHARE, CONSISTENCY, RANKS } from './_sharing.ts'
import { NEEDS as STAGE_NEEDS, Stage, test as onStage } from './_stage.ts'

const it = CAN_SHARE ? onStage : test.serial.skip
const NEEDS = STAGE_NEEDS.replace('root', 'root, sshfs, FUSE')
const PER_NODE = ['--per-node', '--ray', 'none']
let stage: Stage

test.before(async () => {
  if (CAN_SHARE && !NEEDS.includes(':')) stage = await Stage.up({ providers: 2, requesters: 1, seed: 199 })
})
test.afterEach.always(async () => await (stage as Stage | undefined)?.cleanUp())
test.after.always(async () => await (stage as Stage | undefined)?.down())

function start(program: string, flags: string[]) {
  const project = stage.folder(program)
  const output = stage.output()
  mkdirSync(join(project, 'out'))
  writeFileSync(join(project, 'out/sent'), 'uploaded')
  symlinkSync('out', join(project, 'link'))
  const common = ['--nodes', '2', '--shared', 'out', '--memory', '800MB', '-C', project, '-o', output]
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
for (const [place, flags, check] of [
  [
    'in the project',
    () => ['--shared', './a b/c,d/'],
    `${UPLOADED}\nwrite(f'a b/c,d/{rank}', ''); barrier(); read(f'a b/c,d/{1 - rank}')`
  ],
  ['after a setup script', () => ['--setup', 'echo once >> out/setup'], "assert read('out/setup') == 'once\\n'"],
  ['in an image', imageFlags, UPLOADED],
  ["in an image's WORKDIR", () => [...imageFlags(), '-C', 'none'], '']
] as const)
  it(`${NEEDS} ranks ${place} see closed files after a barrier, which are downloaded once`, async (t) => {
    const { code, stdout, stderr, downloaded } = await run(CONSISTENCY + check, [...PER_NODE, ...flags()])
    t.is(code, 0, stdout + stderr)
    t.is(stdout.match(/consistent$/gm)?.length, 2)
    t.deepEqual([downloaded('out/?.txt'), downloaded('out/sent')], [['done', 'done'], []])
    t.notRegex(stderr, /deleted|left out|left behind/)
  })

it(`${NEEDS} Ray's workers and MPI's daemons write to it, and the server wants the job's secret`, async (t) => {
  const program = `
import os, pathlib, ray, socket, subprocess
ray.init(runtime_env={'working_dir': '.'})
touch = ray.remote(lambda name: pathlib.Path('out', name).touch())
for number, node in enumerate(ray.nodes()):
    ray.get(touch.options(resources={'node:' + node['NodeManagerAddress']: 0.01}).remote(f'ray-{number}'))
lead, other = open(os.environ['HYDRA_HOST_FILE']).read().split()
subprocess.run([os.environ['HYDRA_LAUNCHER_EXEC'], other, 'touch out/mpi'], check=True)
guest = socket.create_connection((lead, 20083))
guest.sendall(b'0' * 64)
print(*sorted(os.listdir('out')), guest.recv(1))
`
  const { stdout, stderr } = await run(program, [])
  t.regex(stdout, /mpi ray-0 ray-1 sent b''/, stderr)
})

it(`${NEEDS} the steps of a Slurm script append to it without conflicts`, async (t) => {
  const step = `srun sh -c 'echo x >> out/$SLURM_PROCID'\n`
  const dir = stage.folder(`#!/bin/sh -e\n#SBATCH -N 2 --mem=300M\n${step.repeat(2)}echo lines $(cat out/* | wc -l)\n`)
  const flags = ['--shared', 'out', '-C', dir, '-o', stage.output()]
  const { stdout, stderr } = await stage.swarm(stage.requester, 'run', ...flags, 'sbatch', `${dir}/main.py`)
  t.regex(stdout, /lines 4$/m, stderr)
})

it(`${NEEDS} on one provider the directory exists without a mount, and on two it cannot be a link`, async (t) => {
  const program = "import os; print(os.listdir('new'), os.path.ismount('new'))"
  t.regex((await run(program, [...PER_NODE, '--nodes', '1', '--shared', 'new'])).stdout, /\[\] False/)
  const { code, stderr } = await run('', [...PER_NODE, '--shared', 'link'])
  t.not(code, 0)
  t.regex(stderr, /link is a file or leads through a link/)
})

/** Defines `pid_of`, for a process in the program's own sandbox. */
const FAULTS = `${RANKS}
def pid_of(name):
    return next(int(path.split('/')[2]) for path in glob.glob('/proc/[0-9]*/comm') if read(path) == name + '\\n')
`

for (const name of ['sshfs', 'sftp-server'])
  it(`${NEEDS} the job fails if ${name} dies, even if its program ignores errors`, async (t) => {
    const program = `${FAULTS}
if is_lead == ('${name}' != 'sshfs'): os.kill(pid_of('${name}'), signal.SIGKILL)
barrier()
glob.glob('out/*')
`
    const { code, stderr } = await run(program, PER_NODE)
    t.not(code, 0)
    t.regex(stderr, new RegExp(`a shared directory failed: ${name} ended`))
  })

it(`${NEEDS} a failed write fails close, root cannot read the mount, and a hung server delays no cleanup`, async (t) => {
  const program = `${FAULTS}
import resource
if is_lead: resource.prlimit(pid_of('sftp-server'), resource.RLIMIT_FSIZE, (10, 10))
barrier()
try:
    if not is_lead: write('out/large', 'x' * 100)
except OSError: print('write failed', flush=True)
write('own.txt', 'kept')
file = open(f'out/{rank}', 'w')
barrier()
if is_lead: os.kill(pid_of('sftp-server'), signal.SIGSTOP)
barrier()
if is_lead: signal.pause()
print('hangs', flush=True)
file.write('x'); file.close()
`
  const { running, downloaded } = start(program, [...PER_NODE, '--grace', '2s'])
  const job = await running.job()
  await running.waitFor('stdout', /hangs/)
  t.regex(running.stdout, /write failed/)
  const { view, others } = await stage.waitForProgram(stage.requester, job)
  const rank = programOf(stage.peerOf(others[0]!), job, view.attempt)
  t.throws(() => readdirSync(`/proc/${rank?.pid}/root/work/out`), { code: 'EACCES' })
  await stage.swarm(stage.requester, 'job', 'stop', job)
  await running.ended
  t.deepEqual(downloaded('own.txt'), ['kept', 'kept'])
  await stage.expectNothingLeft(t)
})

it(`${NEEDS} after the lead is lost, closed files are restored and an open one is not`, async (t) => {
  const program = `${RANKS}
if os.path.exists('out/whole'):
    print('found', read('out/whole'), glob.glob('out/next/*'))
    raise SystemExit
barrier()
if not is_lead:
    write('out/whole', 'saved')
    # File times cannot tell the order of writes within a few milliseconds.
    time.sleep(0.1)
    os.mkdir('out/next')
    half = open('out/next/half', 'wb', 0)
    half.write(b'x')
print('waits', flush=True)
for _ in range(6000): glob.glob('out/*'); time.sleep(0.1)
`
  const { running, downloaded } = start(program, [...PER_NODE, '--min-nodes', '2', '--wait', '5m'])
  const job = await running.job()
  const { lead } = await stage.waitForProgram(stage.requester, job)
  await stage.event(
    lead,
    (each) => each.job === job && each.event === 'saving:saved' && each['files'] === 1 && each['copies'] === 2,
    'a backup'
  )
  await stage.testnet.kill(lead)
  await stage.testnet.start(lead)
  const { code, stdout, stderr } = await running.ended
  t.is(code, 0, stderr)
  t.is(stdout.match(/found saved \[\]/g)?.length, 2, stdout)
  t.deepEqual(downloaded('out/whole'), ['saved'])
})
