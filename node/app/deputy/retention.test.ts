import { hash } from 'node:crypto'
import { existsSync, globSync, mkdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { DAY_MS } from '../../core/text/duration.ts'
import { scratch } from '../../files/data/_sets.ts'
import type { ServiceView } from '../../workloads/serving/setup.ts'
import type { ApiClient } from '../http/client.ts'
import { typedCalls } from '../http/typed-calls.ts'
import type { NodeResponse } from '../http/unix-fetch.ts'
import { joinFiles } from '../remote/joined-files.ts'
import { footprintOf, SnapshotStore } from '../remote/snapshot-store.ts'
import type { Snapshots } from '../remote/wire.ts'
import { Retention } from './retention.ts'

const START_AT = Date.UTC(2026, 0, 1)
const QUOTA_BYTES = 100_000

interface View {
  name: string
  output: string
  job?: string
  phase?: string
  state?: string
  endedAt?: number
  mayGetFiles?: true
}

/** A deputy whose node has only jobs, maps and services. Each use of `retention` is a restart. */
async function deputy(t: ExecutionContext) {
  const root = await scratch(t)
  const node = {
    now: START_AT,
    jobs: [] as View[],
    maps: [] as View[],
    services: [] as ServiceView[],
    pendingDeletions: 0
  }
  const answer = (method: string, { pathname, searchParams }: URL): unknown => {
    const [, , kind, id] = pathname.split('/')
    const name = searchParams.get('name')
    const activeJobs = node.jobs.filter(({ phase }) => phase === 'finishing').map(({ job }) => job)
    if (kind === 'status') return { activeJobs, waitingJobs: [], pendingDeletions: node.pendingDeletions }
    if (id === undefined)
      return {
        jobs: node.jobs.filter((job) => job.name === (name ?? job.name)),
        maps: node.maps,
        studies: [],
        steps: [],
        services: node.services
      }
    if (kind === 'services') return node.services.find((each) => each.name === id)
    const view = [...node.jobs, ...node.maps].find((each) => (each.job ?? each.name) === id)
    if (method === 'DELETE') node.maps = node.maps.filter((map) => map !== view)
    return view
  }
  const send = async (url: string, { method = 'GET' }): Promise<NodeResponse> => {
    const body = answer(method, new URL(url, 'http://localhost'))
    const status = body === undefined ? 404 : 200
    return Response.json(body ?? { code: 'ERR_JOB_UNKNOWN', message: 'unknown', hint: '' }, { status }) as never
  }
  const usedBytes = async (): Promise<number> =>
    globSync(join(root, '{results,cache}/**')).reduce(
      (sum, path) => sum + (statSync(path).isFile() ? statSync(path).size : 0),
      0
    )
  const client = typedCalls(send, ['v1']) as ApiClient
  const retention = (): Retention =>
    new Retention({ client, root, quotaBytes: QUOTA_BYTES, usedBytes, now: () => node.now })
  const write = (name: string, sizeBytes: number): string => {
    const output = join(root, 'results', name, 'home', name)
    mkdirSync(output, { recursive: true })
    if (sizeBytes > 0) writeFileSync(join(output, `result-${node.now}`), Buffer.alloc(sizeBytes))
    return output
  }
  const addJob = (name: string, sizeBytes: number, fields: Partial<View> = {}): View => {
    const output = fields.output ?? write(name, sizeBytes)
    const job = { job: `j-${name}`, name, output, phase: 'ended', endedAt: node.now, ...fields }
    node.jobs.push(job)
    return job
  }
  const addMap = (name: string, sizeBytes: number, state: string): View => {
    const map = { name, output: write(name, sizeBytes), state, endedAt: node.now, failed: 0, workers: [] }
    node.maps.push(map)
    return map
  }
  const collect = async ({ job, name, output }: View): Promise<void> =>
    await retention().markCollected({ route: job ? `/v1/jobs/${job}` : `/v1/maps/${name}`, folder: output })
  const uncollected = async (): Promise<Array<[string, number]>> =>
    (await retention().review()).uncollected.map(({ name, deletesAt }) => [name, (deletesAt - START_AT) / DAY_MS])
  return { root, node, retention, write, addJob, addMap, collect, uncollected }
}

/** A project with one file, which takes twice its size once the node has packed it. */
function project(sizeBytes: number): Snapshots {
  const sha256 = hash('sha256', Buffer.alloc(sizeBytes))
  const file = { type: 'file', path: '/project/data', sizeBytes, mode: 0o644, mtimeMs: 0, sha256 } as const
  return { [sha256]: [{ type: 'folder', path: '/project' }, file] }
}

function reading(name: string, output: string): string {
  return JSON.stringify({ source: { dir: '' }, output, data: [{ name: 'in', path: `job:${name}` }] })
}

test('a deputy is busy with work, late files and deletions, but not for a provider that never returns', async (t) => {
  const { node, retention, addJob, addMap } = await deputy(t)
  const isBusy = async (): Promise<boolean> => (await retention().review()).isBusy
  const job = addJob('train', 1, { phase: 'waiting' })
  t.true(await isBusy())
  job.phase = 'ended'
  t.false(await isBusy())
  const map = addMap('render', 1, 'running')
  t.true(await isBusy())
  map.state = 'stopped'
  t.false(await isBusy())
  node.pendingDeletions = 1
  t.true(await isBusy())
  node.pendingDeletions = 0
  job.mayGetFiles = true
  t.true(await isBusy())
  node.pendingDeletions = 1
  node.now += 7 * DAY_MS
  t.false(await isBusy())
})

test("after an outage, an overdue result is kept until the host's date", async (t) => {
  const { node, retention, addJob } = await deputy(t)
  const { output } = addJob('train', 10)
  const keepsUntil = START_AT + 23 * DAY_MS
  node.now += 20 * DAY_MS
  t.like(await retention().review(keepsUntil), { uncollected: [{ name: 'train', deletesAt: keepsUntil }] })
  t.true(existsSync(output))
  node.now = keepsUntil
  await retention().review(keepsUntil)
  t.false(existsSync(output))
})

test('a workload that is interrupted after weeks is kept for 14 days from then', async (t) => {
  const { node, addMap, uncollected } = await deputy(t)
  const workload = Object.assign(addMap('search', 10, 'interrupted'), { openedAt: START_AT, endedAt: undefined })
  for (const day of [20, 33]) {
    node.now = START_AT + day * DAY_MS
    t.deepEqual(await uncollected(), [['search', 34]])
    t.true(existsSync(workload.output))
  }
})

test('an uncollected result is kept for 14 days, and its deletion is reported and explained', async (t) => {
  const { node, retention, addJob, addMap, collect, uncollected } = await deputy(t)
  const job = addJob('train', 10)
  const map = addMap('render', 10, 'failed')
  addJob('never-started', 0)
  const expected = [
    ['train', 14],
    ['render', 14]
  ]
  node.now += 14 * DAY_MS - 1
  t.deepEqual(await uncollected(), expected)
  t.true(existsSync(job.output) && existsSync(map.output))
  await retention().checkRequest('POST', '/v1/jobs/j-train/result', '{}')
  node.now += DAY_MS
  t.deepEqual(await uncollected(), expected)
  t.false(existsSync(job.output) || existsSync(map.output))
  t.deepEqual(node.maps, [])
  const message = /deleted the result of \w+ on 2026-01-15, because nobody had collected it/
  await t.throwsAsync(retention().checkRequest('POST', '/v1/jobs/j-train/result', '{}'), { message })
  await t.throwsAsync(retention().checkRequest('GET', '/v1/maps/render', ''), { message })
  await t.throwsAsync(retention().checkRequest('POST', '/v1/jobs', reading('train', '/out')), { message })
  await t.throwsAsync(collect(job), { message })
  await retention().checkRequest('GET', '/v1/jobs/j-train/logs', '')
  node.now += 14 * DAY_MS
  t.deepEqual(await uncollected(), [])
  addMap('render', 10, 'running')
  await retention().checkRequest('GET', '/v1/maps/render', '')
})

test('a result counts as collected only until more of it arrives', async (t) => {
  const { node, addJob, addMap, collect, uncollected } = await deputy(t)
  const map = addMap('render', 10, 'stopped')
  await collect(map)
  await collect(addJob('late', 10, { mayGetFiles: true }))
  t.deepEqual(await uncollected(), [['late', 14]])
  node.now += DAY_MS
  Object.assign(map, { state: 'completed', endedAt: node.now })
  t.deepEqual(await uncollected(), [
    ['late', 14],
    ['render', 15]
  ])
})

test('jobs that share a directory keep it until the last one is due', async (t) => {
  const { node, retention, addJob, collect, uncollected } = await deputy(t)
  const first = addJob('first', 60_000)
  await collect(first)
  node.now += 10 * DAY_MS
  addJob('second', 0, { output: first.output })
  await t.throwsAsync(retention().admit(footprintOf(project(30_000))), { code: 'ERR_DEPUTY_FULL' })
  node.now += 10 * DAY_MS
  t.deepEqual(await uncollected(), [['second', 24]])
  t.true(existsSync(first.output))
})

test('a full quota deletes the oldest collected results, and then refuses the upload', async (t) => {
  const { node, retention, addJob, addMap, collect } = await deputy(t)
  const kept = [addJob('precious', 30_000), addMap('resumable', 20_000, 'stopped')]
  const older = addJob('older', 20_000)
  node.now += 1000
  const newer = addMap('newer', 20_000, 'completed')
  for (const work of [kept[1]!, newer, older]) await collect(work)
  const existing = (): boolean[] => [...kept, older, newer].map(({ output }) => existsSync(output))
  await t.throwsAsync(retention().admit(footprintOf(project(60_000))), {
    code: 'ERR_DEPUTY_FULL',
    message: /may store only/
  })
  await retention().admit(footprintOf(project(5000)))
  t.deepEqual(existing(), [true, true, true, true])
  await retention().admit(footprintOf(project(10_000)))
  t.deepEqual(existing(), [true, true, false, true])
  await t.throwsAsync(retention().admit(footprintOf(project(30_000))), {
    code: 'ERR_DEPUTY_FULL',
    message: /collect its results with `swarm job result j-precious`$/
  })
  t.deepEqual(existing(), [true, true, false, false])
  await t.throwsAsync(retention().checkRequest('POST', '/v1/jobs/j-older/result', '{}'), {
    code: 'ERR_DEPUTY_DELETED',
    message: /after you had downloaded it/
  })
})

test('a removed workload makes room only if it was collected', async (t) => {
  const { node, retention, addMap, collect } = await deputy(t)
  const collected = addMap('collected', 40_000, 'stopped')
  const uncollected = addMap('other', 40_000, 'stopped')
  await collect(collected)
  node.maps = []
  await retention().admit(footprintOf(project(20_000)))
  await t.throwsAsync(retention().admit(footprintOf(project(40_000))), { code: 'ERR_DEPUTY_FULL' })
  t.deepEqual([existsSync(collected.output), existsSync(uncollected.output)], [false, true])
})

test('a result stays while a job may read it', async (t) => {
  const { node, retention, addJob, collect, uncollected } = await deputy(t)
  const collected = addJob('prepare', 80_000)
  const other = addJob('other', 10)
  await collect(collected)
  const reader = addJob('train', 0, { phase: 'waiting' })
  for (const { name } of [collected, other])
    await retention().checkRequest('POST', '/v1/jobs', reading(name, reader.output))
  await t.throwsAsync(retention().admit(footprintOf(project(20_000))), { code: 'ERR_DEPUTY_FULL' })
  node.now += 20 * DAY_MS
  t.deepEqual(await uncollected(), [['other', 21]])
  t.true(existsSync(collected.output))
  Object.assign(reader, { phase: 'ended', endedAt: node.now })
  t.deepEqual(await uncollected(), [['other', 14]])
  t.false(existsSync(collected.output))
})

test('a downloaded copy collects its job, and makes room too', async (t) => {
  const { retention, write, addJob, collect, uncollected } = await deputy(t)
  const job = addJob('train', 40_000)
  const copy = write('copy', 40_000)
  await t.throwsAsync(retention().admit(footprintOf(project(45_000))), { code: 'ERR_DEPUTY_FULL' })
  await collect({ ...job, output: copy })
  t.deepEqual(await uncollected(), [])
  await retention().admit(footprintOf(project(45_000)))
  t.false(existsSync(copy))
})

test('the uploads of ended work make room, and those of waiting work do not', async (t) => {
  const { root, node, retention, addJob } = await deputy(t)
  const job = addJob('train', 0, { phase: 'waiting' })
  const store = new SnapshotStore(root)
  await store.open()
  await store.receive(joinFiles([{ path: '/dev/zero', maxBytes: 45_000 }], await store.begin(project(45_000))))
  await store.submit(async () => ({ owner: '/v1/jobs/j-train' }))
  node.now = Date.now()
  await retention().admit(footprintOf(project(45_000)))
  await t.throwsAsync(retention().admit(footprintOf(project(40_000))), { code: 'ERR_DEPUTY_FULL' })
  job.phase = 'ended'
  await retention().admit(footprintOf(project(40_000)))
  t.deepEqual(globSync(join(root, 'cache/*')), [])
})

test('the report names unfinished work, and says when a collected result is due', async (t) => {
  const { node, retention, addJob, addMap, collect } = await deputy(t)
  await collect(addJob('train', 10))
  node.now += DAY_MS
  addMap('render', 10, 'running')
  t.deepEqual(await retention().review(), {
    isBusy: true,
    unfinished: [{ kind: 'map', id: 'render', name: 'render' }],
    nextDeletionAt: START_AT + 14 * DAY_MS,
    uncollected: []
  })
  node.now = START_AT + 14 * DAY_MS
  t.is((await retention().review()).nextDeletionAt, START_AT + 28 * DAY_MS)
})

test('the report says when a result is on its way', async (t) => {
  const { retention, addJob } = await deputy(t)
  const job = addJob('train', 0, { phase: 'running' })
  t.is((await retention().review()).isReceiving, undefined)
  job.phase = 'finishing'
  t.true((await retention().review()).isReceiving)
})

function serviceOf(fields: object): ServiceView {
  return { name: 'chat', state: 'idle', generation: 2, replicas: [], ...fields } as unknown as ServiceView
}

function serving(data: object[] = []): string {
  return JSON.stringify({ name: 'chat', replicas: 1, job: { data } })
}

test('a service without replicas is busy, and keeps only the results that it reads', async (t) => {
  const { root, node, retention, addJob } = await deputy(t)
  const outputs = [addJob('adapter', 10).output, addJob('other', 10).output]
  await retention().checkRequest('POST', '/v1/jobs', reading('other', join(root, 'results/next')))
  const running = retention()
  await running.checkRequest('POST', '/v1/services', serving([{ name: 'lora', path: 'job:adapter' }]))
  await running.review()
  node.services.push(serviceOf({}))
  node.now += 30 * DAY_MS
  t.like(await retention().review(), { isBusy: true, unfinished: [{ kind: 'service', id: 'chat' }] })
  t.deepEqual(outputs.map(existsSync), [true, false])
  node.services = []
  t.false((await retention().review()).isBusy)
  await retention().review()
  t.deepEqual(outputs.map(existsSync), [false, false])
})

for (const [state, fields, sizes] of [
  ['at zero replicas', {}, [10, 20]],
  ['with an old replica', { state: 'ready', replicas: [{ generation: 1 }, { generation: 2 }] }, [10, 20]],
  ['after a rollback', { state: 'ready', replicas: [{ generation: 2 }], takenBack: 'exit code 1' }, [10, 20]],
  ['after an update', { state: 'ready', replicas: [{ generation: 2 }] }, [20]]
] as const)
  test(`a service keeps the uploads that it needs ${state}, until it is stopped`, async (t) => {
    const { root, node, retention } = await deputy(t)
    const store = new SnapshotStore(root)
    await store.open()
    for (const maxBytes of [10, 20]) {
      await retention().checkRequest('POST', '/v1/services', serving())
      await store.receive(joinFiles([{ path: '/dev/zero', maxBytes }], await store.begin(project(maxBytes))))
      await store.submit(async () => ({ owner: '/v1/services/chat' }))
    }
    node.services.push(serviceOf(fields))
    node.now = Date.now()
    const kept = (): number[] => globSync(join(root, 'cache/*')).map((file) => statSync(file).size)
    await retention()
      .admit({ copyBytes: QUOTA_BYTES, files: {} })
      .catch(() => {})
    t.deepEqual(
      kept().toSorted((a, b) => a - b),
      [...sizes]
    )
    node.services = []
    await retention().review()
    t.deepEqual(kept(), [])
  })
