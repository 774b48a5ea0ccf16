/** The tests of `_swarm_debug`, which stand in the place of the relay. */
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import test, { type ExecutionContext } from 'ava'
import { openJobApi } from '../files/job-api/_listener.ts'
import { breakpointRoute } from '../lease/work/breakpoint-route.ts'

const STEPPING = `def double(x):
    return 2 * x
for i in range(2):
    breakpoint()
    y = double(i)
    z = y
`
const WORKERS = `import multiprocessing, pdb, threading, time
def spin():
    print("busy")
    while True: time.sleep(0.01)
def work(n):
    try: 1 / 0
    except ZeroDivisionError: pdb.post_mortem()
if __name__ == "__main__":
    kinds = [threading.Thread] * 2 + [multiprocessing.get_context(way).Process for way in ("spawn", "fork")]
    workers = [kind(target=work, args=[n]) for n, kind in enumerate(kinds)]
    for worker in reversed(workers): worker.start()
    for worker in workers: worker.join()
`

interface Options {
  /** Answers a prompt, given how many this stop has had before. Undefined hangs up. */
  answer?: (count: number) => string | undefined
  args?: string[]
  stdin?: string
  env?: Record<string, string>
}

/** @param python its name in the titles */
export function debugTests(python: string, executable: () => string): void {
  function setUp(t: ExecutionContext, program: string) {
    const cwd = mkdtempSync(join(tmpdir(), 'swarm-debug-'))
    t.teardown(() => rmSync(cwd, { recursive: true }))
    writeFileSync(join(cwd, 'main.py'), program)
    // This also shows that an image's own module runs.
    writeFileSync(join(cwd, 'sitecustomize.py'), `from _swarm_debug import waiting; waiting.FOLDER = "${cwd}"`)
    const PYTHONPATH = [import.meta.dirname, join(import.meta.dirname, '_swarm_hooks/image'), cwd].join(':')
    return async ({ answer, args = [], stdin = '', env }: Options) => {
      let screen = ''
      const server = createServer((socket) => {
        let count = 0
        const send = (type: string, text = ''): void => void socket.write(`${JSON.stringify({ type, text })}\n`)
        createInterface({ input: socket }).on('line', (line) => {
          if (line === '') return
          const { type, text } = JSON.parse(line) as { type: string; text: string }
          if (type === 'stopped') return send('select')
          screen += text
          if (text === 'busy\n') send('interrupt')
          if (type !== 'prompt') return
          const typed = answer?.(count++)
          if (typed === undefined) socket.end()
          else send('input', `${typed}\n`)
        })
      })
      if (answer !== undefined) await once(server.listen(join(cwd, 'socket')), 'listening')
      const own = { PYTHONPATH, PYTHONDONTWRITEBYTECODE: '1', SWARM_JOB: 'j-1' }
      const child = spawn(executable(), [...args, 'main.py'], {
        cwd,
        env: { PATH: process.env['PATH'], ...own, ...env }
      })
      t.teardown(() => child.kill('SIGKILL'))
      child.stdin.end(stdin)
      const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')])
      await new Promise((resolve) => server.close(resolve))
      return { code: child.exitCode, stdout, stderr, screen }
    }
  }

  test(`${python}: a session reads as with plain pdb, and piped commands stay with plain pdb`, async (t) => {
    const run = setUp(t, STEPPING)
    const commands = ['s', 's', 'w', 'r', 'n', 'print("é" * 40000)', 'nothing', 'c', 'i = 7', 'unt 6', 'p y', 'l', 'c']
    const stdin = `${commands.join('\n')}\n`
    const { stdout } = await run({ stdin, env: { PYTHONPATH: '' } })
    t.regex(stdout, /--Call--.*--Return--.*\(Pdb\) 14\n/s)
    t.like(await run({ stdin }), { code: 0, stdout })
    t.deepEqual(await run({ answer: () => commands.shift() }), { code: 0, stdout: '', stderr: '', screen: stdout })
  })

  test(`${python}: a breakpoint with commands gets a prompt`, async (t) => {
    const commands = ['b double', 'commands', 'p x + 40', 'end', 'c', 'c', 'c', 'c']
    const { screen, ...end } = await setUp(t, STEPPING)({ answer: () => commands.shift() })
    t.deepEqual(end, { code: 0, stdout: '', stderr: '' })
    t.regex(screen, /\) 40\n/)
  })

  test(`${python}: threads and worker processes get a prompt each, and Ctrl+C ends a command`, async (t) => {
    const commands = ['p 100 + n', 'spin()', 'c']
    const { screen, ...end } = await setUp(t, WORKERS)({ answer: (count) => commands[count] })
    t.deepEqual(end, { code: 0, stdout: '', stderr: '' })
    t.deepEqual(screen.match(/10\d\n/g)?.sort(), ['100\n', '101\n', '102\n', '103\n'])
    t.is(screen.match(/KeyboardInterrupt/g)?.length, 4)
  })

  test(`${python}: the next terminal continues where one went away`, async (t) => {
    const commands = ['interact', 'kept = 6', undefined, 'kept * 7', '__import__("os")._exit(5)']
    const { code, screen } = await setUp(t, STEPPING)({ answer: () => commands.shift() })
    t.regex(screen, />>> > \S+main\.py.*>>> 42\n/s)
    t.is(code, 5)
  })

  test(`${python}: if nobody attaches, the program waits once and fails`, async (t) => {
    const run = setUp(t, 'try:\n  breakpoint()\n  x = 1\nexcept Exception: pass\nbreakpoint()\nprint(6 * 7)')
    const { code, stdout, stderr } = await run({ stdin: 'c\nc\n', env: { SWARM_DEBUG_WAIT: '1' } })
    t.is(code, 1)
    t.notRegex(stdout, /^42/m)
    t.is(stderr.match(/stopped at \S*main\.py:\d; attach within 1 s: swarm job debug j-1\n/g)?.length, 1)
    t.regex(stderr, /BdbQuit: no debugger attached to \S*main\.py:\d within 1 s/)
    t.like(await run({ env: { PYTHONBREAKPOINT: '0' } }), { code: 0, stdout: '42\n', stderr: '' })
  })

  test(`${python}: unattended, a post-mortem keeps the program's error, and -m pdb runs it once`, async (t) => {
    const env = { SWARM_DEBUG_WAIT: '0' }
    const failing = setUp(t, 'import pdb\ntry: 1 / 0\nexcept Exception:\n  pdb.post_mortem()\n  raise SystemExit(7)')
    t.like(await failing({ env }), { code: 7 })
    const { stdout } = await setUp(t, 'print(6 * 7)')({ env, args: ['-m', 'pdb', '-c', 'continue'] })
    t.deepEqual(stdout.match(/^42$/gm), ['42'])
  })

  test(`${python}: nothing waits on a provider that does not allow attaching`, async (t) => {
    const { jobApi, url } = await openJobApi(t)
    const say = async (line: string): Promise<void> => t.fail(line)
    jobApi.add(breakpointRoute('j-1', () => false, say))
    const { code, stderr } = await setUp(t, STEPPING)({ env: { SWARM_API: url, SWARM_DEBUG_WAIT: '1' } })
    t.regex(stderr, /BdbQuit: cannot debug .* does not allow attaching/)
    t.is(code, 1)
  })

  test(`${python}: a notebook's input stays with plain pdb`, async (t) => {
    const run = setUp(t, 'import builtins\nbuiltins.input = lambda prompt: "c"\nbreakpoint()\npass')
    t.like(await run({ env: { SWARM_DEBUG_WAIT: '0' } }), { code: 0, stderr: '' })
  })
}
