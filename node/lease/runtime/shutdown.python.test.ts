/** Stops real process trees with the real helper. `testnet/guarantees` covers the sandboxes. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { closeSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { CODE_FOLDER } from '../../core/installation.ts'
import { sessionOf, signalProcess } from '../../machine/privileged/host/process-table.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import type { SandboxProcess } from '../../machine/privileged/verbs.ts'
import { followDriver } from './driver.ts'
import { shutdownSpec, type StartHelper } from './shutdown.ts'

const GRACE_MS = 120_000

/** Saves for longer than any fallback waits, and needs its worker for that. */
const TRAIN = `import signal, subprocess, time
signals = []
signal.signal(signal.SIGTERM, lambda *_: signals.append(1))
worker = subprocess.Popen(["cat"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
with open("started", "a") as file:
    file.write("x")
while not signals:
    time.sleep(0.05)
print("saving", flush=True)
time.sleep(4)
weights = worker.communicate(b"weights")[0].decode()
with open("checkpoint", "a") as file:
    file.write(f"{weights} after {len(signals)} SIGTERM")
print("saved", flush=True)
raise SystemExit(143)
`
const SAVED = 'weights after 1 SIGTERM'
const SBATCH = 'exec python3 -m _swarm_slurm sbatch job.sh'

async function start(t: ExecutionContext, script: string, { batchScript = '', env = {}, hasHelper = true } = {}) {
  const root = mkdtempSync(join(tmpdir(), 'swarm-shutdown-'))
  const cwd = join(root, 'work')
  const logFile = join(root, 'log')
  mkdirSync(cwd)
  mkdirSync(join(root, 'tmp'))
  symlinkSync(join(CODE_FOLDER, 'node/python'), join(root, 'swarm'))
  writeFileSync(join(cwd, 'train.py'), TRAIN)
  writeFileSync(join(cwd, 'job.sh'), `#!/bin/bash\n${batchScript}\n`)
  const run = (file: string, args: string[]): SandboxProcess => {
    const log = openSync(logFile, 'a')
    const variables = { PATH: process.env['PATH'], PYTHONPATH: join(root, 'swarm'), ...env }
    const child = spawn(file, args, { cwd, env: variables, detached: true, stdio: ['pipe', log, log] })
    closeSync(log)
    const exited = once(child, 'exit').then(([code, signal]) => ({ code, signal, oomKilled: false }))
    return { pid: child.pid!, stdin: child.stdin!, exited, kill: (signal) => void child.kill(signal) }
  }
  const startHelper: StartHelper = async (pids) =>
    run(hasHelper ? 'python3' : 'false', shutdownSpec(pids, logFile, root).argv.slice(1))
  const program = run('bash', ['--norc', '-c', script])
  t.teardown(() => {
    for (const each of sessionOf(program.pid)) signalProcess(each, 'SIGKILL')
    rmSync(root, { recursive: true })
  })
  const driver = followDriver(program, { argv: [], env: {}, headAddress: '', logFile }, 800, startHelper)
  const read = (name: string) => readFileSync(join(cwd, name), { encoding: 'utf8', flag: 'a+' })
  const waitFor = async (name: string, text: string) =>
    t.true(await until(() => read(name).includes(text), GRACE_MS, 50), read('../log'))
  await waitFor('started', 'x')
  return { driver, read, waitFor }
}

const python = (code: string) => `python3 -c 'import signal, subprocess; train = ["python3", "train.py"]; ${code}'`

const SCRIPTS = {
  'as the first process': 'exec python3 train.py',
  'below nested scripts': `sh -c 'python3 train.py; python3 train.py'; python3 train.py`,
  'with a redirection': 'python3 train.py 2> err.log; true',
  'in a pipe': 'python3 train.py 2>&1 | tee train.log',
  'in a pipe whose readers buffer': 'python3 train.py | gzip | gunzip',
  'at the end of a pipe': 'yes | python3 train.py',
  'with process substitution': 'python3 train.py > >(tee train.log); true',
  'in a script that logs itself': 'exec > >(tee train.log) 2>&1; python3 train.py; true',
  'in a loop': 'for seed in 1 2 3; do python3 train.py; done | tee train.log',
  'below xargs': 'seq 3 | xargs -n1 python3 train.py',
  'in the background': 'python3 train.py & sleep 600 & wait',
  'after its parent has exited': '(python3 train.py &); sleep 600',
  'below subprocess.run': python('subprocess.run(train)'),
  'below a parent that captures its output': python('subprocess.run(train, capture_output=True)'),
  'in a session of its own': python('subprocess.run(train, start_new_session=True)'),
  'below a launcher that forwards': python(
    'signal.signal(15, lambda *_: child.terminate()); child = subprocess.Popen(train); child.wait()'
  ),
  'below a trap that forwards and waits': `trap 'kill $!; wait' TERM; python3 train.py & wait`,
  'below the trap of the manual': `trap 'kill $pid; wait $pid' TERM; python3 train.py > >(tee log) & pid=$!; wait $pid`,
  'below a trap that only exits': `trap exit TERM; python3 train.py & wait`,
  'in the foreground of a trap that cleans up': 'trap exit EXIT INT TERM; python3 train.py | tee train.log; true',
  'below a trap that only waits': 'trap wait TERM; python3 train.py & wait',
  'below a trap for EXIT': `trap 'rm -f lock' EXIT; python3 train.py; python3 train.py`
}

const BATCH_SCRIPTS = [
  'python3 train.py; python3 train.py',
  'python3 train.py | tee train.log',
  'trap exit TERM; python3 train.py | tee train.log; python3 train.py',
  `trap 'kill $!; wait' TERM; python3 train.py & wait`,
  'trap wait TERM; python3 train.py & wait',
  'trap true TERM; srun python3 train.py; srun python3 train.py',
  'srun python3 train.py; srun python3 train.py',
  `srun sh -c 'python3 train.py | cat' | tee train.log`,
  `trap 'kill $!; wait' TERM; srun python3 train.py & wait`
]

async function stopsGracefully(t: ExecutionContext, { driver, read }: Awaited<ReturnType<typeof start>>) {
  const { lastLines, code, hasHandledStop } = await driver.stop(GRACE_MS)
  t.true(hasHandledStop === true && code !== 137, 'a next attempt may use its files')
  t.is(read('checkpoint'), SAVED)
  t.true(lastLines.includes('saved'), lastLines.join('\n'))
  t.is(read('started'), 'x', 'nothing new was started')
  t.deepEqual(sessionOf(driver.pid), [])
}

for (const [title, script] of Object.entries(SCRIPTS))
  test(`a program gets one SIGTERM and time to save ${title}`, async (t) => {
    await stopsGracefully(t, await start(t, script))
  })

const slurm = (addresses: string[], rank: number) => ({
  SWARM_NODE_IPS: addresses.join(),
  SWARM_NODE_RANK: String(rank),
  SLURM_JOB_NAME: 'job'
})

for (const batchScript of BATCH_SCRIPTS)
  test(`a program gets one SIGTERM and time to save in the batch script ${batchScript}`, async (t) => {
    await stopsGracefully(t, await start(t, SBATCH, { batchScript, env: slurm(['127.0.0.1'], 0) }))
  })

test('the tasks of srun save on every node, and their last lines reach the first', async (t) => {
  const addresses = [1, 2].map((host) => `127.${1 + (process.pid % 250)}.250.${host}`)
  const batchScript = 'srun -l python3 train.py'
  const nodes = await Promise.all([0, 1].map((rank) => start(t, SBATCH, { batchScript, env: slurm(addresses, rank) })))
  const [first] = await Promise.all(nodes.map(({ driver }) => driver.stop(GRACE_MS)))
  for (const { read } of nodes) t.is(read('checkpoint'), SAVED)
  t.deepEqual(first?.lastLines.filter((line) => !line.startsWith('srun:')).toSorted(), [
    '0: saved',
    '0: saving',
    '1: saved',
    '1: saving'
  ])
})

test('a server whose parent has exited earlier gets SIGTERM only after the program has saved', async (t) => {
  const server = python(
    'signal.signal(15, lambda *_: print("server ends")); open("up", "w").write("x"); signal.pause()'
  )
  const { driver, waitFor } = await start(t, `(${server} &); python3 train.py; true`)
  await waitFor('up', 'x')
  t.deepEqual((await driver.stop(GRACE_MS)).lastLines, ['saving', 'saved', 'server ends'])
})

test.serial('a second stop only shortens the grace period, and the log names what was killed', async (t) => {
  const { driver, read, waitFor } = await start(t, `sed -i 's/sleep(4)/sleep(600)/' train.py; python3 train.py; true`)
  void driver.stop(GRACE_MS)
  await waitFor('../log', 'saving')
  await driver.stop(0)
  t.regex(read('../log'), /swarm: killed python3, cat at the end of the grace period/)
  t.true(await until(() => sessionOf(driver.pid).length === 0, GRACE_MS, 50))
})

test.serial('the log blames a trap that does not pass the signal on', async (t) => {
  const script = `trap 'kill -0 $$; echo trapped; wait' TERM; python3 train.py & wait`
  const { driver, read, waitFor } = await start(t, script)
  void driver.stop(GRACE_MS)
  await waitFor('../log', 'trapped')
  await driver.stop(0)
  t.regex(read('../log'), /^trapped\nswarm: killed bash, .*\nswarm: a script traps SIGTERM/)
})

test('a program whose script and itself got SIGTERM from outside is awaited without a second one', async (t) => {
  const { driver, read } = await start(t, 'python3 train.py; true')
  for (const each of sessionOf(driver.pid).slice(0, 2)) signalProcess(each, 'SIGTERM')
  await driver.exited
  await driver.stop(GRACE_MS)
  t.is(read('checkpoint'), SAVED)
})

test('files are not trusted if a process without a handler was writing one', async (t) => {
  const { driver } = await start(t, `${python('half = open("half", "w"); subprocess.run(train)')}; true`)
  t.like(await driver.stop(GRACE_MS), { signal: 'SIGTERM', hasHandledStop: undefined })
})

test('a batch script whose program has no handler counts as killed', async (t) => {
  const batchScript = 'printf x > started; sleep 600; true'
  const { driver } = await start(t, SBATCH, { batchScript, env: slurm(['127.0.0.1'], 0) })
  t.like(await driver.stop(GRACE_MS), { code: 137 })
})

test('if the helper fails, the first process still gets SIGTERM', async (t) => {
  const { driver, read } = await start(t, 'exec python3 train.py', { hasHelper: false })
  await driver.stop(GRACE_MS)
  t.is(read('checkpoint'), SAVED)
})
