import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { text } from 'node:stream/consumers'
import { fileURLToPath } from 'node:url'
import test, { type ExecutionContext } from 'ava'

const HELD = fileURLToPath(new URL('./swarm/_held.py', import.meta.url))
/** A script like those that pip makes, with one line before the guard. */
const SCRIPT = `#!/usr/bin/env python3
import sys
from tool.cli import main
print("script", flush=True)
if __name__ == "__main__":
    sys.exit(main())
`
const MODULE = `import sys
print("imports", flush=True)
def main():
    print(*sys.argv[1:], repr(open("/dev/stdin").read()), flush=True)
    return 3
`

/**
 * Starts a program through `_held.py`, in a working directory that has a module with the name of one of Python's own.
 */
async function start(t: ExecutionContext, program = SCRIPT, command = 'tool', variables = {}) {
  const folder = await mkdtemp(join(tmpdir(), 'swarm-held-'))
  t.teardown(() => rm(folder, { recursive: true }))
  const work = join(folder, 'work')
  await Promise.all(['bin', 'tool', 'work'].map((name) => mkdir(join(folder, name))))
  writeFileSync(join(folder, 'bin', command), program, { mode: 0o755 })
  await writeFile(join(folder, 'tool', 'cli.py'), MODULE)
  await writeFile(join(work, 'runpy.py'), 'print("the job runs")')
  const env = {
    PATH: `${join(folder, 'bin')}:${process.env['PATH']}`,
    PYTHONPATH: `${folder}:${import.meta.dirname}`,
    ...variables,
    PYTHONDONTWRITEBYTECODE: '1'
  }
  const child = spawn('python3', [HELD, command, 'a', 'b'], { cwd: work, env })
  const output: string[] = []
  const lines = createInterface({ input: child.stdout }).on('line', (line) => output.push(line))
  return { child, output, firstLine: once(lines, 'line'), ended: once(child, 'close') }
}

test('a script does its imports at once, and the rest when it gets a line of input', async (t) => {
  const { child, output, firstLine, ended } = await start(t)
  await firstLine
  t.deepEqual(output, ['imports'])
  child.stdin.end('\n')
  t.deepEqual(await ended, [3, null])
  t.deepEqual(output, ['imports', 'script', "a b ''"])
})

test('a program whose imports fail reports the error when it is to start', async (t) => {
  const { child, ended } = await start(t, 'from nowhere import main\n')
  child.stdin.end('\n')
  t.regex(await text(child.stderr), /No module named 'nowhere'/)
  t.deepEqual(await ended, [1, null])
})

test('a program gets the input that follows a plus sign', async (t) => {
  const { child, output, ended } = await start(t, SCRIPT.replace('sys.exit(main())', 'print(sys.stdin.read())'))
  child.stdin.end('+text')
  await ended
  t.is(output.at(-1), 'text')
})

test('a program does not start if its input ends without a line', async (t) => {
  const { child, output, firstLine, ended } = await start(t)
  await firstLine
  child.stdin.end()
  t.deepEqual(await ended, [0, null])
  t.deepEqual(output, ['imports'])
})

test('torchrun without --per-node says that it uses one provider', async (t) => {
  const { child } = await start(t, SCRIPT, 'torchrun', { SWARM_MPI_HOSTS: '100.64.0.1,100.64.0.2' })
  child.stdin.end('\n')
  t.regex(await text(child.stderr), /one provider only\. Add --per-node/)
})
