import test from 'ava'
import { create, ended, line, resultsIn, setUp as setUpBatches } from './batches/_batches.ts'
import { engine, polite } from './serving/_engines.ts'
import { setUp as setUpServices, until } from './serving/_set-up.ts'
import { isOver, setUp as setUpStudies, until as untilStudy } from './studies/_studies.ts'
import type { ProgramJob } from './base/program-job.ts'
import { identityOf } from './base/reruns/identity.ts'
import { checkTrainingPrivacy } from './serving/training-privacy.ts'

const PRIVATE = { only: 'mine', needs: { forget: true } }
const asPrivate = (job: ProgramJob): ProgramJob => ({ ...job, only: 'mine', needs: { ...job.needs, forget: true } })

test('a stricter update takes the old replicas out at once, and is not rolled back', async (t) => {
  const { node, services, begin, ask } = await setUpServices(t, polite)
  await begin()
  await until(services, ({ state }) => state === 'ready')
  node.submit = async (job) => {
    t.like(job, PRIVATE)
    throw new Error('no provider is allowed')
  }
  await begin({ job: asPrivate(services.setups()[0]!.job) })
  t.is((await ask({ model: 'chat' })).status, 503)
  await until(services, ({ state }) => state === 'failed')
  t.like(services.setups()[0]?.job, PRIVATE)
  t.deepEqual(node.running, [])
  const { job } = services.setups()[0]!
  await t.throwsAsync(begin(), { message: /last ran with --only mine.*--only anyone/ })
  await t.throwsAsync(begin({ job: { ...job, needs: { ...job.needs, forget: false } } }), { message: /with --forget/ })
  await t.notThrowsAsync(begin({ job: { ...job, only: 'anyone' } }))
})

test('a running study refuses a stricter rule, and a stopped one gives it to its trials', async (t) => {
  const { node, make, submission } = setUpStudies(t)
  const studies = make()
  const open = submission({ trials: 1000 })
  const strict = { ...open, job: asPrivate(open.job) }
  await studies.begin(open)
  await t.throwsAsync(studies.begin(strict), { message: /another --only.*swarm tune stop digits/ })
  await studies.stop('digits')
  await untilStudy(studies, isOver)
  const next = Promise.withResolvers<object>()
  const submit = node.submit.bind(node)
  node.submit = async (job) => {
    next.resolve(job)
    return await submit(job)
  }
  await studies.begin(strict)
  t.like(await next.promise, PRIVATE)
  await t.throwsAsync(studies.begin(open), { message: /last ran with --only mine/ })
})

test('no line of a batch reaches a replica that the rule of its file excludes', async (t) => {
  const { node, clientOf } = await setUpBatches(
    t,
    engine(() => t.fail('the replica got a request'))
  )
  node.datasetRules = { ...node.datasetRules, admit: async () => await Promise.reject(new Error('only mine')) }
  const client = await clientOf()
  const done = await ended(client, (await create(client, [line('a'), line('b')])).id)
  t.like(done.request_counts, { completed: 0, failed: 2 })
  const [first] = await resultsIn(client, done.error_file_id)
  t.like(first?.response, { status_code: 403, body: { error: { message: 'only mine' } } })
})

test('another --only repeats no finished work', (t) => {
  const { job } = setUpStudies(t).submission()
  const parts = { contents: { requirements: '', data: [] }, env: {}, code: '' }
  t.is(identityOf({ ...parts, job: { ...job, only: 'friends' } }), identityOf({ ...parts, job }))
})

test('an update can neither drop the rule for training, nor tighten it past an unfinished job', (t) => {
  const { job } = setUpStudies(t).submission()
  const open = { name: 'chat', job, tuning: { job } }
  const strict = { ...open, job: asPrivate(job) }
  const queued = { job: 'j-1', name: 'tune-chat', phase: 'waiting' } as const
  t.throws(() => checkTrainingPrivacy(strict, open, [queued]), { message: /swarm job stop j-1/ })
  t.notThrows(() => checkTrainingPrivacy(strict, open, [{ ...queued, phase: 'ended' }]))
  t.notThrows(() => checkTrainingPrivacy(open, open, [queued]))
  t.throws(() => checkTrainingPrivacy(open, { ...open, tuning: { job: asPrivate(job) } }, []), {
    message: /--only mine/
  })
})
