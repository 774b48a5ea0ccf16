import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { mock } from 'node:test'
import test, { type ExecutionContext } from 'ava'
import { type Outcome, ReasonCode } from '../../../protocol/messages/messages.ts'
import { jobOf } from '../../app/http/_samples.ts'
import type { JobView } from '../job.ts'
import { openStore } from '../../core/store/store.ts'
import { ENTRIES_PER_SLICE, History, type HistoryEntry } from './history.ts'
import { FailedProviders } from './past-failures.ts'
import { listJobs } from './pages.ts'

const DAY_MS = 86_400_000
const NOW = 400 * DAY_MS

const idOf = (number: number): string => `j-${number.toString(16).padStart(16, '0')}`

/** A job that was submitted that many hours ago and ended a minute later. */
function viewOf(hoursAgo: number, change: Partial<JobView> = {}): JobView {
  const submittedAt = NOW - hoursAgo * 3_600_000
  return { ...jobOf(), job: idOf(hoursAgo), phase: 'ended', submittedAt, endedAt: submittedAt + 60_000, ...change }
}

async function historyOf(t: ExecutionContext, views: readonly JobView[]): Promise<History> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-history-'))
  const store = await openStore({ dir })
  t.teardown(async () => {
    await store.close()
    await rm(dir, { recursive: true })
  })
  const history = new History(store.history)
  await history.put(views.map((view) => ({ view, record: undefined, diskBytes: 1000 })))
  return history
}

const hours = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1)
const idsIn = ({ jobs }: { jobs: JobView[] }): string[] => jobs.map(({ job }) => job)

test('a year of jobs is listed in pages, the newest first, together with those that are alive', async (t) => {
  const history = await historyOf(
    t,
    hours(30).map((hour) => viewOf(hour))
  )
  const live = [viewOf(0, { phase: 'running' }), viewOf(4.5, { job: 'j-alive', phase: 'waiting' })]
  const first = await listJobs(live, history, { limit: 6 })
  t.deepEqual(idsIn(first), [idOf(0), idOf(1), idOf(2), idOf(3), idOf(4), 'j-alive'])
  const second = await listJobs(live, history, { limit: 6, before: first.next })
  t.deepEqual(idsIn(second), [5, 6, 7, 8, 9, 10].map(idOf))
  const last = await listJobs(live, history, { limit: 100, before: second.next })
  t.is(last.jobs.length, 20)
  t.is(last.next, undefined)
})

test('what the state says of a job counts more than its entry, and it is listed once', async (t) => {
  const history = await historyOf(t, [viewOf(1, { name: 'old' })])
  const { jobs } = await listJobs([viewOf(1, { name: 'new' })], history, {})
  t.deepEqual(
    jobs.map(({ name }) => name),
    ['new']
  )
})

test('a page reads the parents of its own jobs only, however many are in the state', async (t) => {
  const history = await historyOf(t, [])
  const get = mock.method(history, 'get')
  const live = hours(100).map((hour) => viewOf(hour))
  const page = await listJobs(live.toReversed(), history, { limit: 2 })
  t.deepEqual([idsIn(page), page.next], [[idOf(1), idOf(2)], idOf(2)])
  t.is(get.mock.callCount(), 3)
})

test('the providers that failed recent jobs are known after one read of the history', async (t) => {
  const endedBy = (hoursAgo: number, peer: string, cause: Outcome['cause'] = 'provider-lost'): JobView =>
    viewOf(hoursAgo, { outcome: { cause, exitCode: 0, signal: '', peer, detail: '', lastLines: [] } })
  const ann = endedBy(2, 'ann')
  const bob = endedBy(1, 'bob')
  const history = await historyOf(t, [ann, endedBy(3, 'ann'), endedBy(4, 'eve', 'failed'), endedBy(7, 'old')])
  const reads = mock.method(history, 'newestFirst')
  const failed = new FailedProviders(history)
  t.deepEqual(await failed.all({ jobs: {} }, NOW), { ann: ann.endedAt })
  failed.note(bob)
  t.deepEqual(await failed.all({ jobs: {} }, NOW), { ann: ann.endedAt, bob: bob.endedAt })
  t.deepEqual(await failed.all({ jobs: {} }, NOW + 4.5 * 3_600_000), { bob: bob.endedAt })
  t.is(reads.mock.callCount(), 1)
})

test('jobs are found by state, age, name, text of the command and the beginning of their id', async (t) => {
  const outcome: Outcome = { cause: 'failed', exitCode: 3, signal: '', peer: '', detail: '', lastLines: [] }
  const history = await historyOf(t, [
    viewOf(1, { name: 'train' }),
    viewOf(30, { name: 'train', command: ['python', 'Eval.py'] }),
    viewOf(50, { outcome }),
    viewOf(60, { outcome: { ...outcome, cause: 'out-of-memory' } }),
    viewOf(70, { outcome: { ...outcome, cause: 'stopped' } }),
    viewOf(80, { job: 'j-abcd000000000000' })
  ])
  const find = async (query: object) => idsIn(await listJobs([], history, query))
  t.deepEqual(await find({ states: ['failed'] }), [idOf(50), idOf(60)])
  t.deepEqual(await find({ states: ['out-of-memory', 'stopped'] }), [idOf(60), idOf(70)])
  t.deepEqual(await find({ states: ['active'] }), [])
  t.deepEqual(await find({ sinceAt: NOW - 2 * DAY_MS }), [idOf(1), idOf(30)])
  t.deepEqual(await find({ name: 'train', limit: 1 }), [idOf(1)])
  t.deepEqual(await find({ text: 'eval.PY' }), [idOf(30)])
  t.deepEqual(await find({ id: 'j-abc' }), ['j-abcd000000000000'])
  t.deepEqual(await find({ id: 'j-abc', text: 'nothing' }), [])
  await t.throwsAsync(find({ before: 'j-unknown' }), { code: 'ERR_JOB_UNKNOWN' })
})

test('without a limit, a list has the newest 1,000 jobs', async (t) => {
  const manyToday = Array.from({ length: 1200 }, (_, at) => viewOf(1 + at / 1000, { job: idOf(10_000 + at) }))
  const busy = await historyOf(t, [...manyToday, ...[200, 300].map((hour) => viewOf(hour))])
  const today = await listJobs([], busy, {})
  t.is(today.jobs.length, 1000)
  t.is(today.next, today.jobs.at(-1)?.job)
  const quiet = await historyOf(t, [viewOf(3000)])
  t.deepEqual(idsIn(await listJobs([], quiet, {})), [idOf(3000)])
})

test('a search through everything is done in slices, between which other work runs', async (t) => {
  const history = await historyOf(
    t,
    hours(5 * ENTRIES_PER_SLICE).map((hour) => viewOf(hour))
  )
  const sizes: number[] = []
  for await (const slice of history.newestFirst()) sizes.push(slice.length)
  t.true(Math.max(...sizes) <= ENTRIES_PER_SLICE, `slices of ${sizes.join()}`)
  let ticks = 0
  const count = (): void => {
    ticks++
    timer = setImmediate(count)
  }
  let timer = setImmediate(count)
  t.deepEqual((await listJobs([], history, { text: 'nothing has this' })).jobs, [])
  clearImmediate(timer)
  t.true(ticks >= 5, `${ticks} ticks`)
})

test('the oldest logs make room, and jobs go when their term is over', async (t) => {
  const history = await historyOf(
    t,
    [1, 2, 3, 4].map((hour) => viewOf(hour))
  )
  const removed: string[] = []
  const remove = async (job: string): Promise<boolean> => {
    // This one is still needed, and so is its row.
    if (job === idOf(3)) return false
    removed.push(job)
    return true
  }
  await history.trimLogs(2000, remove)
  await history.trimLogs(2000, remove)
  t.deepEqual(removed, [idOf(4)])
  t.is((await listJobs([], history, {})).jobs.length, 4, 'their jobs are still known')
  await history.forgetBefore(NOW - 2.5 * 3_600_000, remove)
  t.deepEqual(idsIn(await listJobs([], history, {})), [idOf(1), idOf(2)])
  t.false(await history.has(idOf(4)))
})

test('plans that never ran can be left out', async (t) => {
  const ended = (cause: string, reasonCode?: string) => ({
    startedAt: undefined,
    outcome: { cause, reasonCode, detail: '' } as Outcome
  })
  const history = await historyOf(t, [
    viewOf(1, { ...ended('succeeded', ReasonCode.planOnly), dryRun: true }),
    viewOf(2, ended('stopped', ReasonCode.planOnly)),
    viewOf(3, { ...ended('no-provider'), dryRun: true }),
    viewOf(4, ended('no-provider')),
    viewOf(5, { ...ended('stopped', ReasonCode.planOnly), logParts: [{ offset: 0, members: [] }] })
  ])
  t.deepEqual(idsIn(await listJobs([], history, { plans: false, limit: 2 })), [idOf(4), idOf(5)])
  t.is((await listJobs([], history, {})).jobs.length, 5)
  for (const state of ['failed', 'no-provider'])
    t.deepEqual(idsIn(await listJobs([], history, { states: [state] })), [idOf(4)], 'a dry run never fails')
})

test('the index of workloads follows what is stored, replaced and forgotten', async (t) => {
  const history = await historyOf(t, [viewOf(1)])
  const record = { origin: { archive: '/data/maps/render/program.tar.zst' } } as HistoryEntry['record']
  const put = async (hour: number, spentMicro: number): Promise<void> =>
    await history.put([{ view: viewOf(hour, { cost: [{ spentMicro, microPerHour: 0 }] }), record, diskBytes: 0 }])
  await put(2, 1)
  await put(9, 10)
  await Promise.all([history.index(), put(3, 100)])
  await put(2, 1000)
  await history.forgetBefore(NOW - 5 * 3_600_000, async () => {})
  t.deepEqual(idsIn(await listJobs([], history, { parent: 'render' })), [idOf(2), idOf(3)])
  t.like(await listJobs([], history, { totals: true }), { totals: [{ cost: [{ spentMicro: 1100 }] }] })
})
