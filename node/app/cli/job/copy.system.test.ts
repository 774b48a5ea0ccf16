/** `swarm job copy` as a child process, with a node double whose sandbox is a folder of this machine. */
import { execFileSync, spawn } from 'node:child_process'
import { chmodSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import type { JobMember } from '../../../jobs/job.ts'
import { JOB } from '../../http/_samples.ts'
import { makePlace, serveDouble, swarm } from '../_harness.ts'

const PROGRAMS = fileURLToPath(new URL('../../../python/_swarm_attach/', import.meta.url))
/** Python itself: version managers such as pyenv put a script of this name before it, which changes PATH. */
const INTERPRETER = execFileSync('python3', ['-c', 'import sys; print(sys.executable)'], { encoding: 'utf8' }).trim()
/** Plays the sandbox's Python, which finds the programs below /swarm. */
const PYTHON = `#!/bin/sh
[ "$1 $2" = "-I /swarm/_swarm_attach/files.py" ] || exit 9
shift 2
exec python3 -I '${PROGRAMS}files.py' "$@"
`

async function setUp(t: ExecutionContext) {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  const lead = { peer: 'p1', name: 'one', roles: ['driver'] } as JobMember
  node.change({ phase: 'running', outcome: undefined, members: [lead] })
  const sandbox = join(place.dir, 'sandbox')
  const programs = join(place.dir, 'bin')
  for (const folder of [sandbox, programs]) mkdirSync(folder)
  writeFileSync(join(programs, 'python'), PYTHON)
  chmodSync(join(programs, 'python'), 0o755)
  node.onAttach = (socket) => {
    const env = { ...process.env, PATH: `${programs}:${process.env['PATH']}`, TMPDIR: place.dir }
    const shell = spawn(INTERPRETER, ['-I', '-S', `${PROGRAMS}shell.py`], { cwd: sandbox, env })
    t.teardown(() => shell.kill('SIGKILL'))
    shell.stdin.on('error', () => {})
    socket.on('error', () => {}).pipe(shell.stdin)
    socket.on('close', () => shell.stdin.destroy())
    shell.stdout.pipe(socket)
  }
  const copy = async (...args: string[]) =>
    await swarm(['job', 'copy', ...args], { cwd: place.workDir, env: place.env })
  return { copy, sandbox, workDir: place.workDir }
}

test('files go to a job and come back, and the command says how many', async (t) => {
  const { copy, sandbox, workDir } = await setUp(t)
  const there = await copy('train.py', `${JOB}:`)
  t.like(there, { code: 0, stdout: '' }, there.stderr)
  t.regex(there.stderr, /copied 1 file, 9 B/)
  t.deepEqual(readdirSync(sandbox), ['train.py'])
  const back = await copy(`${JOB}:train.py`, 'again.py', '--json')
  t.like(JSON.parse(back.stdout), { job: JOB, files: 1, bytes: 9, notes: [] })
  t.is(readFileSync(join(workDir, 'again.py'), 'utf8'), 'print(1)\n')
})

test('what is missing or cannot be written is named, and nothing is left', async (t) => {
  const { copy, workDir } = await setUp(t)
  const missing = await copy(`${JOB}:model.pt`, '.')
  t.is(missing.code, 125)
  t.regex(missing.stderr, /error: .*model\.pt: No such file or directory/)
  t.like(await copy('nothing', `${JOB}:`), { code: 2 })
  t.regex((await copy('train.py', `${JOB}:/proc/nowhere/x`)).stderr, /error: .*nowhere.*No such file/)
  t.deepEqual(readdirSync(workDir), ['train.py'])
})
