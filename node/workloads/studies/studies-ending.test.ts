import { mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { mock } from 'node:test'
import { setImmediate as yieldToEventLoop } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import type { StudyRecord } from '../../../protocol/tune/study.ts'
import { NodeError, NodeErrorCode } from '../../core/errors.ts'
import type { FakeNode } from './_fake-node.ts'
import { beforeAppend, isOver, learning, setUp, until } from './_studies.ts'
import { WorkloadFolder } from '../base/workload-folder.ts'
import type { StudySetup, TrialView } from './view.ts'
import { studyCsv, summary } from './tables.ts'
import { Placement } from './placement.ts'
import { outcomeOf } from '../../../protocol/messages/make.ts'

/** Lets the node accept `count` jobs and then fail with an error. Returns a function that repairs it. */
function failAfter(node: FakeNode, count: number, error: Error): () => void {
  const submit = node.submit.bind(node)
  node.submit = async (job) => {
    if (node.submitted.length >= count) throw error
    return await submit(job)
  }
  return () => void (node.submit = submit)
}

const full = Object.assign(new Error('ENOSPC: no space left on device, copyfile'), { code: 'ENOSPC' })

for (const [what, error, note] of [
  ['its node stops', new NodeError(NodeErrorCode.stopping, 'this node is stopping'), /^$/],
  [
    'the store of its node is closed',
    Object.assign(new Error('Database is not open'), { code: 'LEVEL_DATABASE_NOT_OPEN' }),
    /^$/
  ],
  [
    'the disk is full',
    full,
    /the disk cannot be written .*ENOSPC.*free some space, then run `swarm tune resume digits`/
  ],
  ['the disk of the results is full', new Error('results cannot be written', { cause: full }), /free some space/]
] as const)
  test(`if ${what} during the submission of a trial, the study is interrupted and its trials continue`, async (t) => {
    const { node, make, submission } = setUp(t)
    const repair = failAfter(node, 4, error)
    const first = make()
    await first.begin(submission({ asha: undefined }))
    const interrupted = await until(first, isOver)
    t.is(interrupted.state, 'interrupted')
    t.regex(interrupted.note, note)
    t.deepEqual(node.stopped, [])
    await first.close()
    repair()
    const second = make()
    await second.open()
    const view = await until(second, isOver)
    t.is(view.state, 'completed')
    t.is(node.submitted.length, 12, 'none twice')
  })

test.serial('a job that could not be recorded is stopped, and its trial gets a new one', async (t) => {
  const { dir, node, make, submission } = setUp(t)
  const freeDisk = beforeAppend(t, dir, (line) => {
    const { records } = JSON.parse(line.slice(line.indexOf(' '))) as { records: StudyRecord[] }
    const isLost = records.some((record) => record.type === 'trial/started' && record.trial === 4)
    if (isLost) throw full
  })
  const studies = make()
  await studies.begin(submission({ asha: undefined }))
  t.is((await until(studies, isOver)).state, 'interrupted')
  await studies.close()
  const unrecorded = node.jobs().find(({ name }) => name === 'digits-4')?.job ?? ''
  t.deepEqual(node.stopped, [unrecorded])
  freeDisk()
  const second = make()
  await second.open()
  const view = await until(second, isOver)
  t.is(view.state, 'completed')
  t.not(view.trials[4]?.job, unrecorded)
})

test('the report timeout counts only while a program runs, and not while its job looks for another provider', async (t) => {
  const { node, make, submission } = setUp(t, { providers: 2, steps: 1e9, program: () => undefined })
  let searching = ''
  node.log.subscribe(({ event, job = '' }) => {
    if (event !== 'job:started' || searching !== '') return
    searching = job
    node.views.set(job, { ...node.job(job), phase: 'waiting' })
  })
  const hasFailed = ({ phase }: TrialView): boolean => phase === 'failed'
  const phaseOfSearching = (trials: readonly TrialView[]) => trials.find(({ job }) => job === searching)?.phase
  const first = make()
  await first.begin({ ...submission({ trials: 99, maxFailures: 99 }), reportTimeoutMs: 50 })
  const before = await until(first, ({ trials }) => trials.some(hasFailed))
  t.is(phaseOfSearching(before.trials), 'running')
  await first.close()
  const begun = node.submitted.length
  const second = make()
  await second.open()
  const after = await until(second, ({ trials }) => trials.slice(begun + 1).some(hasFailed))
  t.is(phaseOfSearching(after.trials), 'running', 'after a restart too')
  await second.stop('digits')
  await until(second, isOver)
})

/** A study that is stopping: its trials report nothing and are not stopped until `go`, because the node ignores the request. */
async function stoppingStudy(t: ExecutionContext) {
  let isHeld = true
  const program = (params: Record<string, number>, step: number) => (isHeld ? undefined : learning(params, step))
  const { node, make, submission } = setUp(t, { steps: 1e9, program })
  const stop = node.stop.bind(node)
  node.stop = async () => {}
  const studies = make()
  await studies.begin(submission())
  await until(studies, () => node.running.length === 3)
  await studies.stop('digits')
  const go = async (): Promise<void> => {
    isHeld = false
    node.stop = stop
    for (const job of node.running) await stop(job)
  }
  return { node, make, studies, go }
}

test('a study that was stopping when its node ended is stopped at the next start, and can be resumed', async (t) => {
  const { node, make, studies, go } = await stoppingStudy(t)
  await studies.close()
  const second = make()
  await second.open()
  await go()
  t.like(await until(second, isOver), { state: 'stopped', reason: 'asked for' })
  t.is(node.submitted.length, 3)
  await second.resume('digits')
  t.is((await until(second, isOver)).state, 'completed')
})

test('a study can be resumed while its last trials are still being stopped', async (t) => {
  const { node, studies, go } = await stoppingStudy(t)
  await studies.resume('digits')
  await go()
  t.is((await until(studies, isOver)).state, 'completed')
  t.is(node.submitted.length, 12)
})

test('a job that a killed node had submitted but not recorded is taken over, with all its reports', async (t) => {
  const end = Promise.withResolvers<void>()
  const { dir, node, make, submission } = setUp(t, { end: end.promise })
  const first = make()
  await first.begin(submission({ trials: 1 }))
  await until(first, ({ trials }) => trials[0]?.phase === 'running')
  await first.close()
  while (node.log.recent().every(({ step }) => step !== 9)) await yieldToEventLoop()
  const journal = join(dir, 'data', 'studies', 'digits', 'journal')
  const lines = readFileSync(journal, 'utf8').split('\n')
  writeFileSync(
    journal,
    `${lines
      .slice(
        0,
        lines.findIndex((line) => line.includes('trial/started'))
      )
      .join('\n')}\n`
  )
  const second = make()
  await second.open()
  await until(second, ({ trials }) => trials[0]?.step === 9)
  end.resolve()
  const { trials } = await until(second, isOver)
  t.like(trials[0], { phase: 'completed', step: 9 })
  t.is(node.submitted.length, 1)
})

test('a study that is submitted again gets its new reportTimeout', async (t) => {
  const { dir, make, submission } = setUp(t, { end: new Promise(() => {}) })
  const studies = make()
  await studies.begin(submission())
  await studies.begin({ ...submission(), reportTimeoutMs: 90_000 })
  t.is(
    (await new WorkloadFolder<StudySetup>(join(dir, 'data', 'studies', 'digits'), 'study').read())?.reportTimeoutMs,
    90_000
  )
})

test('a study says that its results could not be written, and writes them after a restart', async (t) => {
  const { dir, node, make, submission } = setUp(t)
  // Nothing can take the place of a folder.
  const blocked = join(dir, 'out', 'trials.csv')
  const first = make()
  mkdirSync(blocked, { recursive: true })
  await first.begin(submission())
  const view = await until(first, isOver)
  t.is(view.state, 'completed')
  t.regex(view.note, /results cannot be written \(EISDIR.*then run `swarm tune resume digits`/)
  await first.close()
  rmdirSync(blocked)
  const second = make()
  await second.open()
  t.like(await until(second, isOver), { state: 'completed', note: '', best: view.best })
  t.like(JSON.parse(readFileSync(join(dir, 'out', 'best.json'), 'utf8')), { number: view.best })
  t.is(node.submitted.length, 12)
})

test.serial('a study at the monthly limit says so, and finishes its cut trial when it is resumed', async (t) => {
  const hopeless = mock.method(Placement.prototype, 'isHopeless', () => node.isAtLimit)
  t.teardown(() => hopeless.mock.restore())
  // The study's pause before a retry does not keep the process alive.
  const alive = setInterval(() => {}, 1_000)
  t.teardown(() => clearInterval(alive))
  const program = (params: Record<string, number>, step: number): number => {
    if (step === 3 && node.submitted.length === 1) node.isAtLimit = true
    return learning(params, step)
  }
  const { node, make, submission } = setUp(t, { providers: 1, program })
  const studies = make()
  await studies.begin(submission({ asha: undefined, trials: 2 }))
  t.regex((await until(studies, isOver)).note, /`swarm limit`.*`swarm tune resume digits`/)
  node.isAtLimit = false
  await studies.resume('digits')
  t.like(await until(studies, isOver), { state: 'completed', trials: [{ phase: 'completed' }, { phase: 'completed' }] })
})

test('a queued trial says what it waits for, and its study gives up after a day', async (t) => {
  const { node, make, submission } = setUp(t, { providers: 0 })
  const studies = make()
  await studies.begin(submission({ trials: 1 }))
  const { job = '' } = (await until(studies, ({ trials }) => trials[0]?.job !== undefined)).trials[0]!
  const why = 'the only provider that fits is busy'
  const submittedAt = Date.now() - 86_400_000
  node.views.set(job, { ...node.job(job), submittedAt, waiting: { busy: 1, calls: 1, why } })
  t.like(await studies.view('digits'), { note: why, trials: [{ waits: why }] })
  const outcome = outcomeOf('no-provider', 'busy')
  node.views.set(job, { ...node.job(job), phase: 'ended', endedAt: Date.now(), outcome })
  node.log.emit({ event: 'job:ended', job })
  t.regex((await until(studies, isOver)).reason, /no provider accepted a trial for 24 hours/)
})

test('a trial that is stopped before it gets a provider took no time, and was not stopped early', async (t) => {
  const { node, make, submission } = setUp(t, { providers: 0 })
  const studies = make()
  await studies.begin(submission({ trials: 1 }))
  await until(studies, ({ trials }) => trials[0]?.job !== undefined)
  await studies.stop('digits')
  const view = await until(studies, isOver)
  t.is(node.running.length, 0)
  t.regex(summary(view), /0 stopped early, 0 failed; 1 never ran/)
  const [head = [], row = []] = studyCsv(view)
    .split('\n')
    .map((line) => line.split(','))
  t.is(row[head.indexOf('seconds')], '')
})

test("a trial's time begins when it gets a provider", async (t) => {
  const { node, make, submission } = setUp(t, { providers: 1 })
  const studies = make()
  await studies.begin(submission({ trials: 2, parallel: 2 }))
  const { trials } = await until(studies, isOver)
  const placedAt = Math.max(...node.jobs().map(({ startedAt = 0 }) => startedAt))
  t.true(Math.max(...trials.map((trial) => trial.placedAt ?? 0)) >= placedAt)
})

test('a trial whose result is incomplete fails its study until it is accepted or retried', async (t) => {
  const { node, make, submission } = setUp(t)
  node.hazards.set(`j-${'0'.repeat(16)}`, [
    { code: 'missing-files', kind: 'missing', warning: 'too large', fails: true }
  ])
  const studies = make()
  const submitted = submission({ asha: undefined })
  await studies.begin(submitted)
  const view = await until(studies, isOver)
  t.like(view, { state: 'completed', hazards: [{ code: 'failed-trials', fails: true }] })
  t.regex(view.trials.find(({ phase }) => phase === 'failed')?.reason ?? '', /too large/)
  const accepted = await studies.begin({ ...submitted, job: { ...submitted.job, acceptLoss: true } })
  t.like(accepted, { state: 'completed', hazards: [{ fails: undefined }] })
  await studies.begin(submitted)
  const retried = await until(studies, isOver)
  t.like(retried, { state: 'completed', hazards: undefined })
  t.deepEqual(
    retried.trials.map(({ phase, params }) => [phase, params]),
    view.trials.map(({ params }) => ['completed', params])
  )
  t.is(node.submitted.length, view.trials.length + 1)
})
