/** Ctrl+C during `swarm run`, which is a child process with a node double. */
import { join } from 'node:path'
import test from 'ava'
import { JOB } from '../http/_samples.ts'
import { makePlace, serveDouble, start } from '../cli/_harness.ts'
import { inTerminal } from './_terminal.ts'

test('after Ctrl+C the job continues, and the command says how to return to it and ends with 130', async (t) => {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  node.onSubmit = () => node.push({ event: 'job:offered' })
  const child = start(['run', '--', 'python', 'train.py'], { cwd: place.workDir, env: place.env })
  await child.printed('stderr', /\[2\/9\]/)
  child.kill('SIGINT')
  const { code, stderr } = await child.ended
  t.is(code, 130)
  t.regex(stderr, new RegExp(`swarm job wait ${JOB}`))
  t.false(node.calls.some(([name]) => name === 'stop'))
})

test('after Ctrl+C with --json, stdout has the id of the job, which continues', async (t) => {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  node.onSubmit = () => node.push({ event: 'job:offered' })
  const child = start(['run', '--json', '-o', 'out', '--', 'python', 'train.py'], {
    cwd: place.workDir,
    env: place.env
  })
  await child.printed('stderr', /\[2\/9\]/)
  child.kill('SIGINT')
  const { code, stdout } = await child.ended
  t.is(code, 130)
  t.deepEqual(JSON.parse(stdout), { job: JOB, output: join(place.workDir, 'out'), detached: true })
})

test('Ctrl+C during the submission ends with 130 and aborts the submission at the node', async (t) => {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  const asked = Promise.withResolvers<void>()
  const gone = Promise.withResolvers<void>()
  node.submit = async (_job, signal) => {
    signal?.addEventListener('abort', () => gone.resolve())
    asked.resolve()
    await gone.promise
    throw new Error('nobody is there any more')
  }
  const child = start(['run', '--', 'python', 'train.py'], { cwd: place.workDir, env: place.env })
  await asked.promise
  child.kill('SIGINT')
  const { code, signal, stderr } = await child.ended
  t.deepEqual([code, signal], [130, null])
  t.regex(stderr, /interrupted before the job was submitted; nothing was started/)
  await gone.promise
})

test('after Ctrl+C right behind the submission, the command says how to return to the job', async (t) => {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  const { findJob } = node
  // The command's first request after the submission reads the job.
  node.findJob = async (id) => {
    node.findJob = findJob
    child.kill('SIGINT')
    return await findJob(id)
  }
  const child = start(['run', '--', 'python', 'train.py'], { cwd: place.workDir, env: place.env })
  const { code, stderr } = await child.ended
  t.is(code, 130, stderr)
  t.regex(stderr, new RegExp(`swarm job wait ${JOB}`))
})

const QUESTION = 'Ctrl+C again stops the job'

for (const [keys, answer] of Object.entries({ d: 'd', 'a Ctrl+C at once, and then d': '\x03d', silence: '' }))
  test(`in a terminal, Ctrl+C asks, and ${keys} leaves the job running`, async (t) => {
    const place = makePlace(t)
    const node = await serveDouble(t, place.dataDir)
    node.onSubmit = () => node.push({ event: 'job:offered' })
    const within = inTerminal([
      ['[2/9]', '\x03'],
      [QUESTION, answer]
    ])
    const args = ['run', '--yes', '--verbose', '--', 'python', 'train.py']
    const { code, stdout } = await start(args, { cwd: place.workDir, env: place.env, within }).ended
    t.is(code, 130, stdout)
    t.true(stdout.includes(QUESTION))
    t.false(node.calls.some(([name]) => name === 'stop'))
  })

test('the question outlives the reader of a pipe, which Ctrl+C ends', async (t) => {
  const place = makePlace(t)
  const node = await serveDouble(t, place.dataDir)
  const printing = setInterval(() => node.appendLog('step\n'), 50)
  t.teardown(() => clearInterval(printing))
  node.onSubmit = () => node.change({ phase: 'running', startedAt: Date.now() })
  const within = [...inTerminal([['step\r', '\x03']]), 'bash', '-c', 'trap : INT; "$@" | cat; exit $PIPESTATUS', 'bash']
  const args = ['run', '--yes', '--', 'python', 'train.py']
  const { code, stdout } = await start(args, { cwd: place.workDir, env: place.env, within }).ended
  t.is(code, 130, stdout)
  t.true(stdout.includes(QUESTION))
})
