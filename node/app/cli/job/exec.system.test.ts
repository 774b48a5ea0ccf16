/** `swarm job exec` as a child process, with a node double whose sandbox is this machine: the program inside is the real one. */
import { spawn } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'
import { JOB } from '../../http/_samples.ts'
import { NodeError, NodeErrorCode } from '../../../core/errors.ts'
import { makePlace, serveDouble, start } from '../_harness.ts'
import { inTerminal } from '../../terminal/_terminal.ts'

const SHELL = fileURLToPath(new URL('../../../python/_swarm_attach/shell.py', import.meta.url))
async function setUp(t: ExecutionContext) {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  node.change({ phase: 'running', outcome: undefined })
  const ended: Array<Promise<void>> = []
  const shells: Array<() => void> = []
  node.onAttach = (socket, { program }) => {
    t.is(program, 'shell')
    const shell = spawn('python3', ['-I', '-S', SHELL], { stdio: ['pipe', 'pipe', 'inherit'] })
    t.teardown(() => shell.kill('SIGKILL'))
    ended.push(new Promise((resolve) => shell.on('exit', () => resolve())))
    shells.push(() => socket.destroy())
    shell.stdin.on('error', () => {})
    socket.on('error', () => {}).pipe(shell.stdin)
    socket.on('close', () => shell.stdin.destroy())
    shell.stdout.pipe(socket)
  }
  const exec = (args: string[], options: { input?: string; within?: readonly string[] } = {}) =>
    start(['job', 'exec', JOB, ...args], { cwd: place.dir, env: { ...place.env, TERM: 'xterm' }, ...options })
  return { node, exec, ended, cut: () => shells.at(-1)?.() }
}

test('a program gets the input, its two outputs stay apart, and its exit code comes back', async (t) => {
  const { exec } = await setUp(t)
  const input = `${'0123456789'.repeat(300_000)}end`
  const ran = await exec(['--', 'sh', '-c', 'wc -c; echo problem >&2; exit 7'], { input }).ended
  t.deepEqual(ran, { code: 7, signal: null, stdout: `${input.length}\n`, stderr: 'problem\n' })
  const killed = await exec(['--', 'sh', '-c', 'kill -TERM $$']).ended
  t.is(killed.code, 143)
  const missing = await exec(['--', 'no-such-program']).ended
  t.like(missing, { code: 127, stdout: '' })
  t.regex(missing.stderr, /no-such-program: No such file/)
})

test('Ctrl+C without a terminal reaches the program, which decides how it ends', async (t) => {
  const { exec } = await setUp(t)
  const running = exec(['--', 'sh', '-c', 'trap "echo caught; exit 5" INT; echo ready; while :; do sleep 0.1; done'])
  await running.printed('stdout', /ready/)
  running.kill('SIGINT')
  t.like(await running.ended, { code: 5, stdout: 'ready\ncaught\n' })
})

test('the third Ctrl+C leaves a program that goes on', async (t) => {
  const { exec, ended } = await setUp(t)
  const running = exec(['--', 'sh', '-c', 'trap "echo caught" INT; echo ready; while :; do sleep 0.1; done'])
  for (const printed of [/ready/, /caught/, /caught\ncaught/]) {
    await running.printed('stdout', printed)
    running.kill('SIGINT')
  }
  t.is((await running.ended).code, 130)
  await Promise.all(ended)
})

test('a terminal keeps its size, colours and line breaks, and Ctrl+C goes to what runs in the job', async (t) => {
  const { exec } = await setUp(t)
  const script = `trap 'echo caught; exit 6' INT; stty size; echo $TERM; stty -onlcr; printf 'down\\nready'; while :; do sleep 0.1; done`
  const ran = await exec(['--', 'bash', '-c', script], { within: inTerminal([['ready', '\x03']]) }).ended
  t.is(ran.code, 6, ran.stderr)
  t.regex(ran.stdout, /^33 99\r\nxterm\r\ndown\nready\^Ccaught\n$/)
})

test('if the connection is lost, the session ends, and is told apart from the end of the job', async (t) => {
  const { node, exec, ended, cut } = await setUp(t)
  const wait = ['--', 'sh', '-c', 'echo ready; exec sleep 1000']
  const lost = exec(wait)
  await lost.printed('stdout', /ready/)
  cut()
  const end = await lost.ended
  t.is(end.code, 123)
  t.regex(end.stderr, /connection to amber-newt was lost.* job j-\w+ keeps running\n.*reconnect: swarm job exec j-\w+/)
  await ended[0]

  for (const [phase, reason] of [
    ['ended', /^job j-\w+ has ended, which closed the session\n$/],
    ['waiting', /^job j-\w+ is restarting on other providers/]
  ] as const) {
    const over = exec(wait)
    await over.printed('stdout', /ready/)
    node.change({ phase })
    cut()
    t.regex((await over.ended).stderr, reason)
  }

  const killed = exec(wait)
  await killed.printed('stdout', /ready/)
  killed.kill('SIGKILL')
  await killed.ended
  await Promise.all(ended)
  t.pass('the program in the sandbox ends if its terminal vanishes')
})

test('a refusal is said in words, and nothing starts', async (t) => {
  const { node, exec, ended } = await setUp(t)
  node.onAttach = () => {
    throw new NodeError(NodeErrorCode.notAttached, 'amber-newt does not allow attaching to running jobs')
  }
  const refused = await exec(['--', 'true']).ended
  t.like(refused, { code: 2, stdout: '', stderr: 'error: amber-newt does not allow attaching to running jobs\n' })
  t.regex((await exec(['--rank', 'x']).ended).stderr, /--rank: 'x' is not a rank/)
  t.is(ended.length, 0)
})
