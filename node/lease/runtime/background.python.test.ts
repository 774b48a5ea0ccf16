/** Leaves real processes behind for the real helper. `testnet/guarantees` covers the sandboxes. */
import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { once } from 'node:events'
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { CODE_FOLDER } from '../../core/installation.ts'
import { sessionOf, signalProcess } from '../../machine/privileged/host/process-table.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import type { SandboxProcess } from '../../machine/privileged/verbs.ts'
import { followDriver, MARK_VARIABLE } from './driver.ts'
import { shutdownSpec } from './shutdown.ts'

const TIMEOUT_MS = 120_000
const FILES = {
  'late.py': `import time
time.sleep(1)
open("result", "w").write("done")`,
  // Needs its server for longer than an idle one lives.
  'client.py': `import socket, time
end = time.monotonic() + 10
while time.monotonic() < end:
    pass
socket.socket(socket.AF_UNIX).connect("socket")
open("result", "w").write("done")`,
  'server.py': `import socket, time
server = socket.socket(socket.AF_UNIX)
server.bind("socket")
server.listen()
time.sleep(600)`,
  'managed.py': `import multiprocessing, time
manager = multiprocessing.Manager()
time.sleep(12)
open("result", "w").write("done")`,
  // Listens, and waits for a reply from elsewhere.
  'driver.py': `import socket, time
server = socket.create_server(("127.0.0.1", 0))
connection = socket.create_connection(server.getsockname())
time.sleep(12)
open("result", "w").write("done")`,
  'saver.py': `import signal, time
def save(*_):
    open("result", "w").write("saved")
    raise SystemExit
signal.signal(signal.SIGTERM, save)
open("started", "w").write("x")
time.sleep(600)`,
  'nvidia-smi': '#!/bin/sh\ni=0; while [ $i -lt 100000 ]; do i=$((i + 1)); done'
}

function start(t: ExecutionContext, script: string) {
  t.timeout(TIMEOUT_MS)
  const cwd = mkdtempSync(join(tmpdir(), 'swarm-background-'))
  const logFile = join(cwd, 'log')
  symlinkSync(join(CODE_FOLDER, 'node/python'), join(cwd, 'swarm'))
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(cwd, name), text, { mode: 0o755 })
  const run = (file: string, args: string[], env = {}): SandboxProcess => {
    const log = openSync(logFile, 'a')
    const variables = { PATH: process.env['PATH'], ...env }
    const child = spawn(file, args, { cwd, env: variables, detached: true, stdio: ['pipe', log, log] })
    closeSync(log)
    const exited = once(child, 'exit').then(([code, signal]) => ({ code, signal, oomKilled: false }))
    return { pid: child.pid!, stdin: child.stdin!, exited, kill: (signal) => void child.kill(signal) }
  }
  const backgroundMark = randomUUID()
  const program = run('bash', ['--norc', '-c', script], { [MARK_VARIABLE]: backgroundMark })
  t.teardown(() => {
    for (const each of sessionOf(program.pid)) signalProcess(each, 'SIGKILL')
    rmSync(cwd, { recursive: true })
  })
  const options = { argv: [], env: {}, headAddress: '', logFile, backgroundMark }
  const driver = followDriver(program, options, 800, async (request) =>
    run('python3', shutdownSpec(request, logFile, cwd).argv.slice(1))
  )
  const read = (name: string) => readFileSync(join(cwd, name), { encoding: 'utf8', flag: 'a+' })
  return { program, driver, read }
}

const FINISHING = {
  'started with &': 'python3 late.py &',
  'in a session of its own': 'setsid python3 late.py &',
  'without its variables': 'env -i "$(python3 -c "import sys; print(sys.executable)")" late.py &',
  'started by a subshell after a pause': '(sleep 8; setsid python3 late.py &) &',
  'that needs a server': 'python3 server.py & python3 client.py &',
  'whose helper listens': 'python3 managed.py &',
  'that listens, but is a client too': 'python3 driver.py &',
  'beside a loop around a monitor': 'while echo "$(./nvidia-smi)"; do sleep 1; done & python3 late.py &',
  'beside a wrapped monitor': 'timeout 1h tail -f log > /dev/null & python3 late.py &',
  'beside a monitor': 'tail -f log > /dev/null & python3 late.py &',
  'beside a server that logs through a pipe': 'python3 server.py | cat | tee server.log & python3 late.py &'
}

for (const [title, script] of Object.entries(FINISHING))
  test(`a job waits for a process ${title}, and succeeds`, async (t) => {
    const { driver, read } = start(t, script)
    const { code, hasUnfinishedBackground } = await driver.exited
    t.deepEqual([code, hasUnfinishedBackground, read('result')], [0, undefined, 'done'], read('log'))
    t.deepEqual(sessionOf(driver.pid), [])
  })

test('another idle process is stopped and reported', async (t) => {
  const { driver, read } = start(t, '(sleep 600; echo late) &')
  t.like(await driver.exited, { code: 0, hasUnfinishedBackground: true })
  t.regex(read('log'), /stopping background processes .*: bash, sleep/)
  t.deepEqual(sessionOf(driver.pid), [])
})

test('a program that fails ends at once', async (t) => {
  const { driver } = start(t, 'sleep 600 & exit 3')
  t.like(await driver.exited, { code: 3, hasUnfinishedBackground: undefined })
})

test('a background process gets time to save when its job is stopped', async (t) => {
  const { program, driver, read } = start(t, 'python3 saver.py &')
  await program.exited
  t.true(await until(() => read('started') === 'x', TIMEOUT_MS, 50))
  t.like(await driver.stop(TIMEOUT_MS), { hasHandledStop: true })
  t.is(read('result'), 'saved')
})
