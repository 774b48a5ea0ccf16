import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { studyMarkdown } from './tables.ts'
import { DataError, DataErrorCode } from '../../files/data/errors.ts'
import { unpackArchive } from '../../files/archive/unpack.ts'
import type { FakeNode } from './_fake-node.ts'
import { isOver, learning, setUp, until } from './_studies.ts'

/** The programs that trials were submitted with, in order. */
function programsOf(node: FakeNode): string[] {
  const programs: string[] = []
  const submit = node.submit.bind(node)
  node.submit = async (job) => {
    const { archive } = job.source as { archive: string }
    const into = mkdtempSync(join(tmpdir(), 'swarm-program-'))
    await unpackArchive(archive, join(into, 'all'))
    programs.push(readFileSync(join(into, 'all', 'trial.py'), 'utf8'))
    rmSync(into, { recursive: true })
    return await submit(job)
  }
  return programs
}

test('a study that failed because of its program continues with the corrected one, and repeats the failed trials', async (t) => {
  let isBroken = true
  const program = (params: Record<string, number>, step: number): number => {
    if (isBroken) throw new Error('NameError: los')
    return learning(params, step)
  }
  const { dir, node, make, submission } = setUp(t, { program })
  const programs = programsOf(node)
  const studies = make()
  await studies.begin(submission({ trials: 4 }))
  const failed = await until(studies, isOver)
  t.is(failed.state, 'failed')
  t.regex(failed.reason, /fix the cause, then run `swarm tune` with the same study file again/)
  isBroken = false
  writeFileSync(join(dir, 'trial.py'), 'print(2)\n')
  const before = programs.length
  await studies.begin(submission({ trials: 4 }))
  const view = await until(studies, isOver)
  t.like(view, { state: 'completed', wanted: 4 })
  t.regex(view.note, /^from trial \d on with the changed program directory; failed trials are retried$/)
  t.true(view.trials.every(({ value }) => value !== undefined))
  t.deepEqual(
    view.trials.map(({ params }) => params).slice(0, failed.trials.length),
    failed.trials.map(({ params }) => params)
  )
  t.deepEqual([...new Set(programs.slice(0, before)), ...new Set(programs.slice(before))], ['print(1)\n', 'print(2)\n'])
})

test('new trials of a running study use changed files if it is submitted again, but not if it is only resumed', async (t) => {
  let isHeld = true
  const program = (params: Record<string, number>, step: number) => (isHeld ? undefined : learning(params, step))
  const { dir, node, make, submission } = setUp(t, { steps: 1e9, program })
  const programs = programsOf(node)
  const studies = make()
  await studies.begin(submission())
  await until(studies, () => node.running.length === 3)
  t.is((await studies.begin(submission())).note, '')
  writeFileSync(join(dir, 'trial.py'), 'print(2)\n')
  const asked = submission()
  const requirements = join(dir, 'data', 'needs.txt')
  writeFileSync(requirements, 'six')
  const job = { ...asked.job, data: [{ name: 'corpus', path: '/corpus' }], requirements }
  let listing = 'first'
  Object.assign(node, { data: { pinFiles: async () => listing, copyFiles: async () => undefined } })
  const renewed = await studies.begin({ ...asked, job })
  t.regex(renewed.note, /^from trial \d+ on with the changed program directory, data, requirements$/)
  listing = 'second'
  writeFileSync(requirements, 'idna')
  isHeld = false
  const { trials } = await until(studies, isOver)
  t.is(trials.length, 12)
  t.is(node.submitted.length, 12, 'none twice')
  t.deepEqual([programs[0], programs.at(-1)], ['print(1)\n', 'print(2)\n'])
  t.like(node.submitted.at(-1), { data: [{ listing: 'first' }], requirementsText: 'six' })
  writeFileSync(join(dir, 'trial.py'), 'print(3)\n')
  t.is((await studies.resume('digits')).note, renewed.note)
  writeFileSync(join(dir, 'trial.py'), 'print(2)\n')
  const again = await studies.begin({ ...submission({ trials: 3 }), job })
  t.is(again.wanted, 12, 'trials that exist stay')
  t.regex(again.note, /with the changed data, requirements$/)
  t.deepEqual(again.changes, [renewed.note, again.note])
  t.true(studyMarkdown(again).includes(renewed.note))
})

test('after a dataset has changed, the running trials finish, and then the study fails', async (t) => {
  const end = Promise.withResolvers<void>()
  const { node, make, submission } = setUp(t, { end: end.promise })
  const submit = node.submit.bind(node)
  const changed = new DataError(DataErrorCode.changed, 'rows.csv was changed')
  node.submit = async (job) => (node.submitted.length === 0 ? await submit(job) : Promise.reject(changed))
  const studies = make()
  await studies.begin(submission())
  t.like(await until(studies, ({ note }) => note.includes('rows.csv')), { state: 'running' })
  end.resolve()
  const { state, trials } = await until(studies, isOver)
  // Trials are submitted in parallel, so any of them can be the one that got a job.
  const completed = trials.filter(({ phase }) => phase === 'completed')
  t.deepEqual([state, completed.length, node.stopped], ['failed', 1, []])
})

test('a study says when its new trials get other variables', async (t) => {
  const { make, submission } = setUp(t)
  const studies = make()
  await studies.begin(submission())
  await until(studies, isOver)
  t.regex((await studies.begin({ ...submission(), env: { LR: '0.5' } })).note, /with the changed variables$/)
})

test('a grid has at most as many trials as points', async (t) => {
  const { make, submission } = setUp(t)
  const studies = make()
  const space = { rate: { type: 'choice', values: [0.1, 0.2] } } as const
  const { wanted } = await studies.begin(submission({ searcher: { name: 'grid', seed: 0 }, space, trials: 30 }))
  t.is(wanted, 2)
  t.like(await until(studies, isOver), { state: 'completed', wanted: 2 })
})

test('a study can be stopped while its searcher is still starting', async (t) => {
  const { make, submission } = setUp(t)
  const begun = Promise.withResolvers<void>()
  const studies = make({
    searcher: async (_study, signal) => {
      begun.resolve()
      await once(signal, 'abort')
      throw signal.reason
    }
  })
  await studies.begin(submission())
  await begun.promise
  await studies.stop('digits')
  t.like(await until(studies, isOver), { state: 'stopped', reason: 'asked for' })
})

test('a study that did not record how numbers were written, goes on with the same file', async (t) => {
  const { make, submission } = setUp(t, { program: learning })
  const studies = make()
  const rate = { type: 'choice', values: [1, 0.5] } as const
  await studies.begin(submission({ trials: 2, space: { rate } }))
  await until(studies, isOver)
  await studies.begin(submission({ trials: 3, space: { rate: { ...rate, written: ['1.0', '0.5'] } } }))
  t.is((await until(studies, isOver)).trials.length, 3)
  await t.throwsAsync(studies.begin(submission({ space: { rate: { ...rate, values: [1, 0.6] } } })), {
    message: /space/
  })
})

for (const how of ['with a new price limit', 'after a stop'])
  test(`a trial that waits for a provider runs when its study is submitted again ${how}`, async (t) => {
    const { node, make, submission } = setUp(t)
    const submit = node.submit.bind(node)
    const waiting = { job: 'j-waiting', phase: 'waiting', members: [] }
    node.submit = async () => {
      node.views.set(waiting.job, waiting as never)
      return { job: waiting.job } as never
    }
    const studies = make()
    const asked = submission({ trials: 1 })
    await studies.begin(asked)
    await until(studies, ({ trials }) => trials[0]?.job === waiting.job)
    node.submit = submit
    if (how === 'after a stop') {
      node.views.delete(waiting.job)
      await studies.stop('digits')
      await until(studies, isOver)
    } else {
      asked.job = { ...asked.job, needs: { ...asked.job.needs, maxPriceMicroPerGpuHour: 5 } }
    }
    await studies.begin(asked)
    t.like(await until(studies, isOver), { state: 'completed', trials: [{ phase: 'completed' }] })
    t.like(node.submitted, [{ needs: asked.job.needs }])
  })
