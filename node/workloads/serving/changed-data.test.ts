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

test('a service whose bucket has changed fails without another lease, until it is submitted again', async (t) => {
  const { node, services, begin } = await setUp(t, polite)
  node.data.pinUrl = async () => ({ listing: 'old' })
  node.isBusy = true
  const plan = { replicas: 4, ...withDataset('s3://lab/in') }
  await begin(plan)
  await until(services, ({ replicas }) => replicas.length === 4)
  node.data.pinUrl = async () => ({ listing: 'new' })
  failDownloads(node)
  const view = await until(services, ({ state }) => state === 'failed' || state === 'ready')
  t.like(view, { state: 'failed', changedData: ['d'] })
  t.regex(view.note, /run the command again with --replicas 4 /)
  t.is(node.submitted.length, 4)
  await begin(plan)
  t.is((await until(services, (view) => readyCount(view) === 4)).changedData, undefined)
  t.is(node.submitted.at(-1)?.data?.[0]?.listing, 'new')
})

test('a service keeps its replica while a dataset differs, and starts others only from the submitted files', async (t) => {
  const { node, services, begin } = await setUp(t, polite)
  await begin({ replicas: { min: 1, max: 8 }, idleMs: 300_000, ...withDataset('/data/weights') })
  await until(services, () => services.get('chat')?.setup.hasAnswered === true)
  const submit = node.submit.bind(node)
  node.submit = async (job) => {
    if (job.data?.[0]?.listing !== undefined) throw new ChangedDatasetError('d', 'a file has changed')
    return await submit(job)
  }
  await services.change('chat', { replicas: 2 })
  const view = await until(services, ({ changedData }) => changedData !== undefined)
  t.like(view, { state: 'ready', changedData: ['d'] })
  t.regex(view.note, /a file has changed.*--replicas 2\.\.2 /, 'the command has --idle, which needs a range')
  node.submit = submit
  t.is((await until(services, (view) => readyCount(view) === 2)).changedData, undefined)
  t.deepEqual(node.submitted[1]?.data, node.submitted[0]?.data)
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
