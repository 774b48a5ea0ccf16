import { once } from 'node:events'
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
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

test('a study that failed because of its program starts anew with the corrected one', async (t) => {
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
  t.regex(view.note, /^started anew, because its program directory changed; .* moved to .*earlier-1$/)
  t.true(view.trials.every(({ value }) => value !== undefined))
  t.deepEqual(
    view.trials.map(({ params }) => params).slice(0, failed.trials.length),
    failed.trials.map(({ params }) => params)
  )
  t.deepEqual([...new Set(programs.slice(0, before)), ...new Set(programs.slice(before))], ['print(1)\n', 'print(2)\n'])
})

test('a running study starts anew with changed code, and keeps the results of its earlier trials', async (t) => {
  let isHeld = true
  const program = (params: Record<string, number>, step: number) => (isHeld ? undefined : learning(params, step))
  const { dir, node, make, submission } = setUp(t, { steps: 1e9, program })
  const programs = programsOf(node)
  const studies = make()
  await studies.begin(submission())
  await until(studies, () => node.running.length === 3)
  t.is((await studies.begin(submission())).note, '')
  mkdirSync(join(dir, 'out/trials/000'), { recursive: true })
  writeFileSync(join(dir, 'out/trials/000/model'), 'old')
  writeFileSync(join(dir, 'trial.py'), 'print(2)\n')
  const oldJobs = node.jobs().map(({ job }) => job)
  await studies.begin(submission())
  isHeld = false
  const { trials, state } = await until(studies, isOver)
  t.deepEqual([state, trials.length], ['completed', 12])
  t.false(trials.some(({ job = '' }) => oldJobs.includes(job)))
  t.deepEqual(programs.slice(-12), Array(12).fill('print(2)\n'))
  t.is(readFileSync(join(dir, 'out/earlier-1/trials/000/model'), 'utf8'), 'old')
  t.regex(readFileSync(join(dir, 'out/earlier-1/trials.csv'), 'utf8'), /stopped/)
})

const REPEATS: Record<string, { job?: object; env?: Record<string, string>; edited?: string; submitted: number }> = {
  'nothing else changed': { submitted: 3 },
  'its study file was edited': { edited: 'study.yaml', submitted: 3 },
  'its code was edited': { edited: 'trial.py', submitted: 5 },
  'its variables changed': { env: { LR: '0.5' }, submitted: 5 },
  'it has a named volume': { job: { volume: ['models:/models'] }, submitted: 5 }
}
for (const [how, { job, env, edited, submitted }] of Object.entries(REPEATS))
  test(`a finished study of two trials that is extended to three has run ${submitted} if ${how}`, async (t) => {
    const { dir, node, make, submission } = setUp(t)
    const studies = make()
    const asked = { ...submission({ trials: 2 }), file: 'study.yaml', job: { ...submission().job, ...job } }
    await studies.begin(asked)
    await until(studies, isOver)
    if (edited !== undefined) writeFileSync(join(dir, edited), '# edited')
    await studies.begin({ ...asked, plan: { ...asked.plan, trials: 3 }, env: env ?? asked.env })
    t.deepEqual([(await until(studies, isOver)).trials.length, node.submitted.length], [3, submitted])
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
