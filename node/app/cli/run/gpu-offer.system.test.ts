/** `swarm run` is a child process with a node double. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { JobSubmission } from '../../../jobs/job.ts'
import { inTerminal } from '../../terminal/_terminal.ts'
import { makePlace, serveDouble, start } from '../_harness.ts'

async function setUp(t: ExecutionContext) {
  const { dataDir, workDir: cwd, env } = makePlace(t)
  writeFileSync(join(cwd, 'requirements.txt'), 'cupy-cuda12x\n')
  writeFileSync(join(cwd, 'train.py'), 'import cupy\n')
  const node = await serveDouble(t, dataDir)
  return async (flags: string[], within?: string[]) => {
    const args = ['run', '--detach', ...flags, '--', 'python', 'train.py']
    const { code, stdout, stderr } = await start(args, { cwd, env, ...(within && { within }) }).ended
    t.is(code, 0, stdout + stderr)
    const [, job] = node.calls.findLast(([name]) => name === 'submit') ?? []
    return { said: stdout + stderr, gpus: (job as JobSubmission).needs.gpus?.count }
  }
}

test('a script that installs a CUDA build gets a note, unless it names its GPUs', async (t) => {
  const run = await setUp(t)
  const { said, gpus } = await run([])
  t.regex(said, /^--gpus 1 /m)
  t.is(gpus, undefined)
  t.notRegex((await run(['--gpus', '0'])).said, /--gpus 1/)
})

for (const [answer, gpus] of [
  ['y', 1],
  ['n', undefined]
] as const)
  test(`a terminal offers a GPU once, and remembers ${answer}`, async (t) => {
    const run = await setUp(t)
    t.like(await run([], inTerminal([['[Y/n]', `${answer}\n`]])), { gpus })
    const again = await run([], inTerminal([]))
    t.is(again.gpus, gpus)
    t.notRegex(again.said, /Y\/n/)
    t.like(await run(['--gpus', '0']), { gpus: undefined })
  })
