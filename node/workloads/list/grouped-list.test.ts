/** Pages, filters and totals of the grouped list. `app/cli/job/list.network.test.ts` has real workloads. */
import test from 'ava'
import type { History } from '../../jobs/history/history.ts'
import { type HistoryQuery, listJobs } from '../../jobs/history/pages.ts'
import { ParentIndex } from '../../jobs/history/parent-index.ts'
import { parentOfOrigin } from '../../jobs/parent.ts'
import type { JobQuery, ListedJob } from '../../jobs/job.ts'
import { GroupedList, type GroupedListParts } from './grouped-list.ts'
import { type GroupedPage, rowsOf } from './page.ts'
import { DamageList } from '../base/damage.ts'

const CENT = [{ currency: 'USD', spentMicro: 10_000, microPerHour: 0 }]

function job(submittedAt: number, name: string, cause: string, kind?: string, parent = name): ListedJob {
  const view = { job: `j-${submittedAt}-${name}`, name, submittedAt, phase: 'ended', outcome: { cause }, cost: CENT }
  return { ...view, command: ['run', name], parent: kind && { kind, name: parent } } as ListedJob
}

const replicas = (from: number, name: string): ListedJob[] =>
  Array.from({ length: 500 }, (_, at) => job(from + 2 * at, name, 'failed', 'service'))

const JOBS = [
  job(1, 'oldest', 'failed'),
  job(21, 'render', 'stopped', 'map'),
  job(31, 'broken', 'stopped', 'map'),
  job(41, 'train', 'out-of-memory', 'pipeline', 'night'),
  ...replicas(1000, 'chat'),
  ...replicas(1001, 'gone'),
  job(1500, 'between', 'succeeded'),
  job(1500, 'beside', 'succeeded')
]
const ALL = ['gone', 'chat', 'between', 'beside', 'night', 'broken', 'render', 'oldest']

/** A history that cannot be scanned, and notes which jobs are read. */
function nodeOf(live: ListedJob[] = [], read: string[] = []): GroupedListParts['node'] {
  const index = new ParentIndex()
  for (const one of JOBS) index.put(one)
  const history = {
    index: async () => index,
    notedParents: async (ids: string[]) => ids.map((id) => live.find((one) => one.job === id)?.parent),
    get: async (id: string) => {
      read.push(id)
      return { view: JOBS.find((one) => one.job === id) }
    }
  }
  return { listJobs: async (query: HistoryQuery) => await listJobs(live, history as unknown as History, query) }
}

const damage = new DamageList()

function listOf(change: object = {}): GroupedList {
  const chat = { name: 'chat', openedAt: 50, state: 'ready', wanted: 1, overBudget: 1 }
  const map = { state: 'completed', pieces: 3, workers: [], command: ['blender'] }
  const maps = [
    { ...map, name: 'render', openedAt: 20, done: 3, failed: 0 },
    { ...map, name: 'broken', openedAt: 30, done: 2, failed: 1 }
  ]
  const night = { name: 'night', openedAt: 40, state: 'failed', steps: [{ name: 'train', phase: 'failed' }] }
  return new GroupedList({
    node: nodeOf(),
    services: {
      damage,
      list: async () => ({ services: [{ ...chat, replicas: [{ state: 'ready', providers: ['anna'] }] }] })
    },
    maps: { damage, list: async () => maps },
    studies: { damage, list: async () => [] },
    steps: { damage, list: async () => [night] },
    ...change
  } as unknown as GroupedListParts)
}

const namesIn = (page: GroupedPage): string[] => rowsOf([page]).map(({ name }) => name)

test('a limit counts rows, and pages of any size have each row once', async (t) => {
  for (let limit = 1; limit <= ALL.length; limit++) {
    const pages = [await listOf().page({ limit })]
    while (pages.length <= ALL.length && pages.at(-1)?.next !== undefined)
      pages.push(await listOf().page({ limit, before: pages.at(-1)?.next }))
    t.deepEqual(pages.flatMap(namesIn), ALL)
    t.is(pages.length, Math.ceil(ALL.length / limit))
  }
})

test('filters judge a workload by itself, and find a job in it by what only the job has', async (t) => {
  const cases: Array<[JobQuery, string[]]> = [
    [{ states: ['active'] }, ['chat']],
    [{ states: ['running'] }, ['chat']],
    [{ states: ['succeeded'] }, ['between', 'beside', 'render']],
    [{ states: ['stopped'] }, ['gone']],
    [{ states: ['failed'] }, ['night', 'broken', 'oldest']],
    [{ states: ['out-of-memory'] }, ['train']],
    [{ name: 'train' }, ['train']],
    [{ name: 'chat' }, ['chat']],
    [{ text: 'BLEND' }, ['broken', 'render']],
    [{ sinceAt: 1500 }, ['gone', 'chat', 'between', 'beside']],
    [{ sinceAt: 9000 }, ['chat']]
  ]
  for (const [query, names] of cases) t.deepEqual(namesIn(await listOf().page(query)), names, JSON.stringify(query))
})

test('a removed service has the cost of all its jobs, and one over budget the replicas that were asked for', async (t) => {
  t.like(await listOf().page({ limit: 4 }), {
    workloads: [
      { name: 'gone', state: 'stopped', cost: [{ spentMicro: 5_000_000 }] },
      { name: 'chat', progress: { done: 1, total: 2 } }
    ]
  })
})

test('a poll reads only the jobs that it shows', async (t) => {
  const read: string[] = []
  const list = listOf({ node: nodeOf([], read) })
  await list.page({ limit: 50 })
  await list.page({ parent: 'map/render', limit: 1 })
  t.is(read.length, 4)
})

test('a running study with a failed trial is found as failed and as active', async (t) => {
  const trials = [{ phase: 'failed', rungs: [] }]
  const study = { name: 'rates', openedAt: 9000, state: 'running', wanted: 2, trials }
  const list = listOf({ studies: { damage, list: async () => [study] } })
  for (const state of ['failed', 'active']) t.is(namesIn(await list.page({ states: [state] }))[0], 'rates')
})

test('a job that outlives its workload is active', async (t) => {
  const live = { ...job(3000, 'gone', '', 'service'), phase: 'running', outcome: undefined } as ListedJob
  const page = await listOf({ node: nodeOf([live]) }).page({ states: ['active'] })
  t.like(page, { jobs: [{ job: live.job }], workloads: [{ name: 'chat' }] })
})

test('a reused name has the cost of the earlier jobs too, and each job counts once', async (t) => {
  const chat = { name: 'chat', openedAt: 1997, state: 'ready', wanted: 1, replicas: [], cost: CENT }
  const services = { damage, list: async () => ({ services: [chat] }) }
  const list = listOf({ services, node: nodeOf([job(1998, 'chat', 'failed', 'service')]) })
  t.like(await list.page({ name: 'chat' }), { workloads: [{ cost: [{ spentMicro: 5_000_000 }] }] })
})

test('a kind that cannot be listed shows its jobs, and does not seem removed', async (t) => {
  const list = listOf({ steps: { damage, list: async () => await Promise.reject(new Error('broken')) } })
  t.deepEqual(namesIn(await list.page({})), ALL.with(4, 'train'))
})

test('a stored job has a parent only if it ran the program of a workload', (t) => {
  t.deepEqual(parentOfOrigin({ archive: '/data/studies/rates/program.tar.zst' }), { kind: 'study', name: 'rates' })
  t.is(parentOfOrigin({ pins: 'services/chat/hub-pins.json' }), undefined, 'a fine-tuning')
  t.is(parentOfOrigin({ archive: '/home/ann/code/program.tar.zst' }), undefined)
})
