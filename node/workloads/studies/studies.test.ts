import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { appendFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import test from 'ava'
import { isOver as hasEnded } from '../../../protocol/tune/trial-phases.ts'
import { inspectArchive } from '../../files/archive/inspect.ts'
import { beforeAppend, isOver, setUp, until } from './_studies.ts'

test('earlier results in the program’s folder are not packed with a study', async (t) => {
  const { dir, make, submission } = setUp(t)
  mkdirSync(join(dir, 'out'))
  writeFileSync(join(dir, 'out', 'study.csv'), 'earlier')
  await make().begin(submission())
  const [archive = ''] = globSync(join(dir, 'data', '**', 'program.tar.zst'))
  const { entries } = await inspectArchive(archive)
  t.true(entries.some(({ path }) => path === 'trial.py'))
  t.false(entries.some(({ path }) => path.startsWith('out')))
})

test('a study uses all providers at once, and writes a table, a picture and its best trial', async (t) => {
  const { dir, node, make, submission } = setUp(t)
  const studies = make()
  await studies.begin(submission())
  const view = await until(studies, isOver)
  t.like(view, { state: 'completed', wanted: 12 })
  t.is(view.trials.length, 12)
  t.is(node.maxRunning, 3)
  t.true(view.trials.every(({ phase }) => phase === 'completed' || phase === 'stopped'))
  t.true(view.steps < 12 * 9 * 0.7, `${view.steps} steps`)
  const svg = readFileSync(join(dir, 'out', 'study.svg'), 'utf8')
  t.regex(svg, new RegExp(`trial ${view.best}: `))
  t.is(
    readFileSync(join(dir, 'out', 'trials.csv'), 'utf8')
      .trim()
      .split('\r\n').length,
    13
  )
  t.like(JSON.parse(readFileSync(join(dir, 'out', 'best.json'), 'utf8')), { number: view.best })
  const journal = readFileSync(join(dir, 'data', 'studies', 'digits', 'journal'), 'utf8')
  t.false(
    (journal + readFileSync(join(dir, 'data', 'studies', 'digits', 'study.json'), 'utf8')).includes('of the user')
  )
  t.is(node.submitted[0]?.env['SECRET'], 'of the user')
})

test('a study that the node is about to continue does not seem to be interrupted', async (t) => {
  const { make, submission } = setUp(t)
  const first = make()
  await first.begin(submission())
  await until(first, ({ trials }) => trials.some(({ reports }) => reports.length > 0))
  await first.close()
  const second = make()
  const opened = second.open()
  t.not((await second.view('digits')).state, 'interrupted')
  await opened
  await until(second, isOver)
})

test('a killed study continues from its journal, even if the last line is incomplete, and keeps its running trials', async (t) => {
  const { dir, node, make, submission } = setUp(t)
  const first = make()
  await first.begin(submission())
  await until(first, ({ trials }) => trials.filter(({ reports }) => reports.length > 0).length >= 4)
  await first.close()
  const before = await make().view('digits')
  t.is(before.state, 'interrupted')
  await appendFile(join(dir, 'data', 'studies', 'digits', 'journal'), '17 {"version":1,"rec')
  const jobs = node.submitted.length
  const second = make()
  await second.open()
  const view = await until(second, isOver)
  t.is(view.state, 'completed')
  t.is(view.trials.length, 12)
  const known = before.trials.flatMap(({ job, number }) => (job === undefined ? [] : [{ job, number }]))
  for (const { job, number } of known) t.is(view.trials[number]?.job, job, `trial ${number} keeps its job`)
  t.is(node.submitted.length, 12, `${jobs} before, and none twice`)
})

test('reports that are read again after a restart do not count as repeated work', async (t) => {
  const { make, submission } = setUp(t, { steps: 40 })
  const first = make()
  await first.begin(submission({ asha: undefined }))
  await until(first, ({ trials }) => trials.some(({ step }) => step >= 10))
  await first.close()
  const second = make()
  await second.open()
  const { trials } = await until(second, isOver)
  t.deepEqual(
    trials.map(({ step, redone, phase }) => ({ step, redone, phase })),
    trials.map(() => ({ step: 40, redone: 0, phase: 'completed' }))
  )
})

test('the reports of a job count even if it ends while they are still being read', async (t) => {
  const end = Promise.withResolvers<void>()
  const { node, make, submission } = setUp(t, { providers: 1, end: end.promise })
  const has = (event: string, step?: number) =>
    node.log.recent().some((one) => one.event === event && one.step === step)
  const first = make()
  await first.begin(submission({ trials: 1 }))
  await until(first, ({ trials }) => trials[0]?.phase === 'running')
  await first.close()
  t.deepEqual((await first.view('digits')).trials[0]?.reports, [])
  while (!has('job:progress', 9)) await yieldToEventLoop()
  const read = node.history.bind(node)
  node.history = async (job) => {
    const history = await read(job)
    end.resolve()
    while (!has('job:ended')) await yieldToEventLoop()
    await yieldToEventLoop()
    return history
  }
  const second = make()
  await second.open()
  const { trials } = await until(second, isOver)
  t.like(trials[0], { phase: 'completed', step: 9, reason: '' })
})

test('closing a study waits for jobs that are being submitted, so that none is submitted twice later', async (t) => {
  const { node, make, submission } = setUp(t)
  const asked = Promise.withResolvers<void>()
  const taken = Promise.withResolvers<void>()
  const submit = node.submit.bind(node)
  let count = 0
  node.submit = async (job) => {
    if (++count === 3) asked.resolve()
    await taken.promise
    return await submit(job)
  }
  const first = make()
  await first.begin(submission({ trials: 3 }))
  await asked.promise
  void yieldToEventLoop().then(taken.resolve)
  await first.close()
  t.is(node.submitted.length, 3)
  const second = make()
  await second.begin(submission({ trials: 4 }))
  t.is((await until(second, isOver)).state, 'completed')
  t.deepEqual(node.submitted.map(({ name }) => name).sort(), ['digits-0', 'digits-1', 'digits-2', 'digits-3'])
})

test('a study that is resumed while the node continues all studies runs only once', async (t) => {
  const { node, make, submission } = setUp(t)
  const first = make()
  await first.begin(submission())
  await until(first, () => node.running.length > 0)
  await first.close()
  const second = make()
  await Promise.all([second.open(), second.resume('digits')])
  t.is((await until(second, isOver)).state, 'completed')
  t.is(node.submitted.length, 12)
})

test('a searcher gets every result once, also those that come while it starts', async (t) => {
  const { node, make, submission } = setUp(t)
  const first = make()
  await first.begin(submission())
  await until(first, () => node.running.length === 3)
  await first.close()
  while (node.running.length > 0) await yieldToEventLoop()
  const started = Promise.withResolvers<void>()
  const received: number[] = []
  const second = make({
    searcher: async ({ trials }) => {
      received.push(...trials.filter(({ phase }) => hasEnded(phase)).map(({ number }) => number))
      await started.promise
      const ask = async (number: number) => ({ rate: 0.01 * (number + 1) })
      return { ask, tell: async ({ number }) => void received.push(number), close: async () => {} }
    }
  })
  await second.open()
  await until(second, ({ trials }) => trials.every(({ phase }) => hasEnded(phase)))
  started.resolve()
  const { trials } = await until(second, isOver)
  t.deepEqual(
    received.toSorted((a, b) => a - b),
    trials.map(({ number }) => number)
  )
})

test.serial('a study is interrupted by a full disk, says so, and can be resumed once there is space', async (t) => {
  const { dir, make, submission } = setUp(t)
  const studies = make()
  await studies.begin(submission())
  await until(studies, ({ trials }) => trials.some(({ step }) => step > 0))
  const freeDisk = beforeAppend(t, dir, () => {
    throw new Error('ENOSPC: no space left on device, write')
  })
  await until(studies, isOver)
  const view = await studies.view('digits')
  t.is(view.state, 'interrupted')
  t.regex(view.note, /cannot be written \(ENOSPC.*free some space, then run `swarm tune resume digits`/)
  freeDisk()
  await studies.resume('digits')
  t.like(await until(studies, isOver), { state: 'completed', note: '' })
})

test.serial(
  'a study still says that the disk is full if that happens just when a trial finds its provider',
  async (t) => {
    const { dir, make, submission } = setUp(t)
    beforeAppend(t, dir, (line) => {
      if (line.includes('trial/placed')) throw new Error('ENOSPC: no space left on device')
    })
    const studies = make()
    await studies.begin(submission())
    const view = await until(studies, isOver)
    t.is(view.state, 'interrupted')
    t.regex(view.note, /cannot be written \(ENOSPC/)
  }
)

test('a lost provider’s trial gets another job', async (t) => {
  const { node, make, submission } = setUp(t)
  const studies = make()
  await studies.begin(submission({ trials: 4 }))
  await until(studies, () => node.running.length > 0)
  node.lose(node.running[0] ?? '')
  const view = await until(studies, isOver)
  t.is(view.state, 'completed')
  t.is(
    view.trials.reduce((sum, { losses }) => sum + losses, 0),
    1
  )
  t.is(node.submitted.length, 5)
})

test('a trial that never reports its metric fails, and several of them in a row end the study', async (t) => {
  const { node, make, submission } = setUp(t, { steps: 1e9, program: () => undefined })
  const studies = make()
  await studies.begin({ ...submission({ trials: 9, maxFailures: 2 }), reportTimeoutMs: 50 })
  const view = await until(studies, isOver)
  t.is(view.state, 'failed')
  t.regex(
    view.reason,
    /2 trials in a row failed, the last one: trial \d \(j-\d+\) reported no loss for 0 s since its program started/
  )
  t.true(node.stopped.length >= 2)
  t.deepEqual(node.running, [])
})

test('the reason of a failed study has the exit code and the last line of the program', async (t) => {
  const { make, submission } = setUp(t, {
    program: () => {
      throw new Error('ValueError: no such optimiser')
    }
  })
  const studies = make()
  await studies.begin(submission())
  const view = await until(studies, isOver)
  t.regex(view.reason, /failed: exit code 1: ValueError: no such optimiser/)
})

test('a stopped study can continue with more trials, but not with another search', async (t) => {
  const { dir, node, make, submission } = setUp(t)
  const studies = make()
  await studies.begin(submission())
  await until(studies, () => node.running.length > 0)
  await studies.stop('digits')
  const stopped = await until(studies, isOver)
  t.is(stopped.state, 'stopped')
  t.deepEqual(node.running, [])
  await t.throwsAsync(studies.begin(submission({ mode: 'max' })), {
    code: 'ERR_STUDY_DIFFERS',
    message: /with a different mode/
  })
  await studies.begin(submission({ trials: 15 }))
  const view = await until(studies, isOver)
  t.is(view.state, 'completed')
  t.is(view.trials.length, 15)
  await studies.remove('digits')
  await t.throwsAsync(studies.view('digits'), { code: 'ERR_STUDY_UNKNOWN' })
  t.true(existsSync(join(dir, 'out', 'study.svg')), 'its files stay')
})
