import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import { ChangedDatasetError, DataError, DataErrorCode } from '../../files/data/errors.ts'
import type { FakeNode } from '../base/_fake-node.ts'
import { polite, readyCount } from './_engines.ts'
import { job as baseJob, setUp, until } from './_set-up.ts'

const withDataset = (path: string) => ({ job: { ...baseJob, data: [{ name: 'd', path }] } })

/** Ends all replicas at the same moment, before any is ready. */
function failDownloads(node: FakeNode) {
  node.isBusy = false
  for (const job of node.running) node.end(job, 'data-failed')
}

test('a service stays up while its dataset is missing, and adds the replica once it is back', async (t) => {
  const { node, services, begin } = await setUp(t, polite)
  await begin()
  await until(services, () => services.get('chat')?.setup.hasAnswered === true)
  const submit = node.submit.bind(node)
  let refusals = 0
  node.submit = async (job) => {
    if (++refusals <= 3) throw new DataError(DataErrorCode.missing, 'weights does not exist')
    return await submit(job)
  }
  await services.change('chat', { replicas: 2 })
  await until(services, ({ note }) => note.includes('weights does not exist'))
  t.is((await until(services, (view) => readyCount(view) === 2 || view.state !== 'ready')).state, 'ready')
})

test('a service warns before its last replica ends, if a missing dataset prevents its replacement', async (t) => {
  const { node, services, begin } = await setUp(t, polite)
  await begin()
  await until(services, () => services.get('chat')?.setup.hasAnswered === true)
  node.submit = async () => await Promise.reject(new DataError(DataErrorCode.missing, 'weights does not exist'))
  node.askToLeave('j-1')
  t.is((await until(services, ({ note }) => note.includes('weights does not exist'))).state, 'ready')
})

test('a changed bucket is listed once, and no replica starts with its old listing meanwhile', async (t) => {
  const { node, services, begin } = await setUp(t, polite)
  node.data.pinUrl = async () => ({ listing: 'old' })
  node.isBusy = true
  await begin({ replicas: 4, ...withDataset('s3://lab/in') })
  await until(services, ({ replicas }) => replicas.length === 4)
  let listings = 0
  // The listing takes longer than the backoff.
  node.data.pinUrl = async () => await delay(2_500, { listing: `new ${++listings}` })
  failDownloads(node)
  const view = await until(services, (view) => view.state === 'failed' || readyCount(view) === 4)
  t.like(view, { state: 'ready', changedData: ['d'] })
  t.regex(view.note, /run the command again with --replicas 4 /)
  t.is(listings, 1)
  t.deepEqual(
    node.submitted.slice(4).map(({ data }) => data?.[0]?.listing),
    [undefined, undefined, undefined, undefined]
  )
})

test('a local dataset that changes under four loading replicas does not fail the service', async (t) => {
  const { node, services, begin } = await setUp(t, polite)
  node.isBusy = true
  await begin({ replicas: { min: 4, max: 8 }, idleMs: 300_000, ...withDataset('/data/weights') })
  await until(services, ({ replicas }) => replicas.length === 4)
  const submit = node.submit.bind(node)
  node.submit = async (job) => {
    if (job.data?.[0]?.listing !== undefined) throw new ChangedDatasetError('d', 'a file has changed')
    return await submit(job)
  }
  failDownloads(node)
  const view = await until(services, (view) => view.state === 'failed' || readyCount(view) === 4)
  t.like(view, { state: 'ready', changedData: ['d'] })
  t.regex(view.note, /--replicas 4\.\.8 /)
  await services.change('chat', { replicas: 2 })
  t.regex((await services.view('chat')).note, /--replicas 2\.\.2 /, 'the command has --idle, which needs a range')
})

test('failed downloads leave a serving replica alone', async (t) => {
  const { node, services, begin } = await setUp(t, (id, submission) =>
    ['j-2', 'j-3', 'j-4'].includes(id) ? () => node.end(id, 'data-failed') : polite(id, submission)
  )
  await begin()
  await until(services, () => services.get('chat')?.setup.hasAnswered === true)
  await services.change('chat', { replicas: 2 })
  t.is((await until(services, (view) => view.state === 'failed' || readyCount(view) === 2)).state, 'ready')
})

for (const isLazy of [false, true])
  test(`three failed downloads fail a service whose replicas ${isLazy ? 'answer first' : 'never answer'}`, async (t) => {
    const { node, services, begin } = await setUp(t, (id, submission) =>
      isLazy ? polite(id, submission) : () => node.end(id, 'data-failed')
    )
    node.data.pinUrl = async () => ({ listing: 'old' })
    await begin(withDataset('s3://lab/in'))
    for (const job of isLazy ? ['j-1', 'j-2', 'j-3'] : []) {
      await until(services, ({ replicas }) => replicas[0]?.job === job && replicas[0].state === 'ready')
      node.end(job, 'data-failed')
    }
    const view = await until(services, ({ state }) => state === 'failed')
    t.regex(view.note, /^3 replicas in a row could not download their data/)
    t.is(view.changedData, undefined)
    t.is(node.submitted.length, 3)
  })

test('failed starts with good ones between them do not add up', async (t) => {
  const { node, services, begin } = await setUp(t, (id, submission) =>
    ['j-1', 'j-2', 'j-4'].includes(id) ? () => node.end(id, 'failed') : polite(id, submission)
  )
  await begin()
  await until(services, ({ state }) => state === 'ready')
  // A replica that leaves on request is replaced without an exit of its own, as after scale to zero.
  node.askToLeave('j-3')
  const isReplaced = ({ job, state }: { job: string; state: string }) => job === 'j-5' && state === 'ready'
  t.is((await until(services, ({ state, replicas }) => state === 'failed' || replicas.some(isReplaced))).state, 'ready')
})
