/** Breakpoints in jobs on real nodes, with the CLI in a terminal or behind a pipe. */
import { spawn } from 'node:child_process'
import type { ExecutionContext } from 'ava'
import { inTerminal } from '../../node/app/terminal/_terminal.ts'
import { Running } from './_running.ts'
import { stage } from './_shared-stage.ts'
import { NEEDS, PATIENT_FLAGS, test as it } from './_stage.ts'
import { cliMain, inNamespace, testnetEnvironment } from './process.ts'

function start(t: ExecutionContext, args: string[], within: string[] = []): Running {
  const { namespace, env } = stage.requester
  const [file = '', ...rest] = inNamespace(namespace, [...within, process.execPath, cliMain, ...args])
  const child = spawn(file, rest, { cwd: stage.dir, env: testnetEnvironment({ ...env, TERM: 'xterm' }) })
  t.teardown(() => child.kill())
  return new Running(child)
}

const run = (text: string, ...flags: string[]): string[] =>
  stage.program(text, ['-y', ...PATIENT_FLAGS, ...flags], { ray: true })

/** Sets `x` at the prompt of the next process. */
const SET_X = [
  ['debugging ', ''],
  ['(Pdb) ', 'n\r'],
  ['-> print', 'x += 100; print("\\x1b]0;title\\x07" + "set".upper())\r'],
  ['SET', 'c\r']
] as const

it(`${NEEDS} ranks that stop at once get the prompt in turn, but neither earlier keys nor the terminal`, async (t) => {
  const program = 'import os\nx = int(os.environ["SWARM_NODE_RANK"])\nbreakpoint()\npass\nprint("x is", x)'
  const args = run(program, '--nodes', '2', '--per-node', '--ray', 'none')
  const running = start(t, args, inTerminal([...SET_X, ...SET_X], 'q\n'))
  for (const line of [/x is 100/, /x is 101/]) await running.waitFor('stdout', line)
  const { code, stdout } = await running.ended
  t.is(code, 0)
  t.false(stdout.includes('\u001b]0;'))
})

it(`${NEEDS} a Ray actor on another provider and a task get the prompt, also with --quiet`, async (t) => {
  const program = `import ray
def work(x):
    breakpoint()
    pass
    print("resumed")
    return x
class Actor:
    def work(self): return work(2)
ray.init()
other = next(node["NodeManagerAddress"] for node in ray.nodes() if node["NodeID"] != ray.get_runtime_context().get_node_id())
first = ray.get(ray.remote(work).remote(1))
actor = ray.remote(Actor).options(resources={f"node:{other}": 0.01}).remote()
print("got", first, ray.get(actor.work.remote()))`
  const running = start(t, run(program, '--nodes', '2', '--quiet'), inTerminal([...SET_X, ...SET_X]))
  await running.waitFor('stdout', /got 101 102/)
  t.is((await running.ended).code, 0)
})

it(`${NEEDS} a program with redirected stderr outlives its terminal, and takes commands from a pipe`, async (t) => {
  const program = 'import os\nos.dup2(os.open(os.devnull, os.O_WRONLY), 2)\nx = 41\nbreakpoint()\nprint(x)'
  const running = start(t, run(program, '--ray', 'none', '--quiet'))
  await running.waitFor('stderr', /swarm job debug j-\w+\n/)
  const job = await running.job()

  const closed = start(t, ['job', 'debug', job], inTerminal([['(Pdb) ', 'x += 1; print("now", x)\r']]))
  await closed.waitFor('stdout', /now 42/)
  closed.child.kill('SIGKILL')

  for (const commands of ['p x\n', 'p x\nc\n']) {
    const piped = start(t, ['job', 'debug', job, '--json'])
    piped.child.stdin?.end(commands)
    await piped.waitFor('stdout', /"text":"42"/)
    t.is((await piped.ended).code, 0)
  }
  t.like(await running.ended, { code: 0, stdout: '42\n' })
})

it(`${NEEDS} pdb in job exec reads its own pipe, and job wait gives a prompt after the node's restart`, async (t) => {
  const running = start(t, run('x = 1\nbreakpoint()\npass\nprint("x is", x)', '--ray', 'none', '--quiet'))
  await running.waitFor('stderr', /swarm job debug j-\w+\n/)
  const job = await running.job()

  const exec = start(t, ['job', 'exec', job, '--', 'python', '-c', 'breakpoint()\npass'])
  await exec.waitFor('stdout', /\(Pdb\) /)
  exec.child.stdin?.end('p 6 * 7\nc\n')
  t.regex((await exec.ended).stdout, /\(Pdb\) 42/)

  await stage.testnet.stop(stage.requester)
  await stage.testnet.start(stage.requester)
  const waiting = start(t, ['job', 'wait', job], inTerminal(SET_X))
  await waiting.waitFor('stdout', /x is 101/)
  t.is((await waiting.ended).code, 0)
})
