import { existsSync } from 'node:fs'
import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { sha256 } from '../../../protocol/requester/_script.ts'
import { ANSWER_TTL_MS } from '../../../protocol/limits.ts'
import { settledAt } from '../../../protocol/requester/forget.ts'
import type { Job } from '../../../protocol/requester/job.ts'
import { createPeer, type PeerRecord, type PeerState } from '../../../protocol/peer.ts'
import { History } from '../history/history.ts'
import { openStore } from '../../core/store/store.ts'
import { JobFiles } from '../../files/transfer/job-files.ts'
import { idOf, manyJobs, stateWith } from './_many-jobs.ts'
import { EndedJobs } from './ended-jobs.ts'

const stateMachine = createPeer({ self: 'me', hash: sha256, commitDigest: () => 'digest' })
const fold = {
  initial: stateMachine.initial,
  apply: (state: PeerState, record: unknown): PeerState => stateMachine.apply(state, record as PeerRecord)
}

/** The parts that keep ended jobs, in a folder of their own. */
async function setUp(t: ExecutionContext, job: Job) {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-ended-'))
  const store = await openStore({ dir })
  await store.recover(fold)
  t.teardown(async () => {
    await store.close()
    await rm(dir, { recursive: true })
  })
  const files = new JobFiles(join(dir, 'jobs'), store.jobs)
  const history = new History(store.history)
  const collected: string[] = []
  const time = { wallMs: settledAt(job) + ANSWER_TTL_MS }
  const config = { historyDays: 10, historyLogsMib: 1 }
  const endedJobs = new EndedJobs({
    costLedger: { settle: async () => {} },
    history,
    files,
    config,
    receipts: { collect: async (_, job = 'all') => void collected.push(job) },
    clock: { monoMs: () => 0, wallMs: () => time.wallMs }
  })
  const create = async (job: string): Promise<void> => {
    const archive = { sha256: '', sizeBytes: 0 }
    const record = { job, output: '/out', archive, files: 1, logAttempt: 1, unpacked: [] }
    await files.create(record, { TOKEN: 'secret' }, ['https://example.org/secret'])
    await writeFile(files.logFile(job), 'hello')
  }
  return { dir, store, files, history, endedJobs, collected, time, create }
}

test('a state of release 0.1.0 with a week of jobs is moved to the history when the node starts', async (t) => {
  const settled = manyJobs('settled', 1500)
  const unsettled = manyJobs('unsettled', 1502)
  const jobs = { ...settled, [idOf(1500)]: unsettled[idOf(1500)] as Job, [idOf(1501)]: unsettled[idOf(1501)] as Job }
  const { store, files, history, endedJobs, collected, create } = await setUp(t, settled[idOf(0)] as Job)
  await create(idOf(7))
  const state = await endedJobs.settle(stateWith(stateMachine.initial(), jobs), store, stateMachine.applyAll)
  t.deepEqual(Object.keys(state.requester.jobs), [idOf(1500), idOf(1501)], 'these may still get receipts')
  t.deepEqual(collected, ['all'], 'the receipts were stored before')
  t.like(await history.get(idOf(7)), { view: { job: idOf(7), phase: 'ended', output: '/out' }, record: { files: 1 } })
  t.truthy(await history.get(idOf(1501)), 'a job that is still in the state is in the history too')
  t.truthy(files.get(idOf(7)), 'its files wait until the node answers')
  await endedJobs.release(idOf(7))
  t.is(files.get(idOf(7)), undefined)
  t.true(existsSync(files.logFile(idOf(7))), 'the log stays')
  t.deepEqual(await readdir(dirname(files.logFile(idOf(7)))), ['log'], 'its variables and webhooks do not')
  const again = await store.recover(fold)
  t.deepEqual(again.state.requester.jobs, state.requester.jobs, 'a restart begins with the small state')
  t.is(again.replay.entries, 0)
})

test('a job leaves the state ten minutes after its end, once it is stored', async (t) => {
  const jobs = manyJobs('settled', 1)
  const { endedJobs, history, time, collected, create, files } = await setUp(t, jobs[idOf(0)] as Job)
  await create(idOf(0))
  let state = stateWith(stateMachine.initial(), jobs)
  const forget = async ([job = '']: readonly string[]): Promise<void> => {
    t.true(await history.has(job))
    t.deepEqual(collected, [job])
    const at = { monoMs: 0, wallMs: time.wallMs, rng: { fork: () => ({}) } as never }
    const { records } = stateMachine.decide(state, { type: 'command', command: { type: 'forgetJob', job } }, at)
    state = stateMachine.applyAll(state, records)
  }
  time.wallMs -= 1
  await endedJobs.moveOut(() => state, forget)
  t.is(Object.keys(state.requester.jobs).length, 1)
  time.wallMs += 1
  await endedJobs.moveOut(() => state, forget)
  t.deepEqual(state.requester.jobs, {})
  t.deepEqual(files.jobs(), [])
})

test('files without a job are only deleted if the history does not know the job either', async (t) => {
  const jobs = manyJobs('settled', 1)
  const { endedJobs, files, create } = await setUp(t, jobs[idOf(0)] as Job)
  for (const number of [0, 1]) await create(idOf(number))
  await endedJobs.store(stateWith(stateMachine.initial(), jobs), Object.values(jobs))
  for (const number of [0, 1]) await endedJobs.release(idOf(number))
  t.deepEqual([existsSync(files.logFile(idOf(0))), existsSync(files.logFile(idOf(1)))], [true, false])
})

test('after their term, jobs and logs are gone, but never all of them: the clock may be wrong', async (t) => {
  const jobs = manyJobs('settled', 1)
  const { endedJobs, history, files, create, time } = await setUp(t, jobs[idOf(0)] as Job)
  await create(idOf(0))
  await endedJobs.store(stateWith(stateMachine.initial(), jobs), Object.values(jobs))
  await endedJobs.release(idOf(0))
  time.wallMs += 9 * 86_400_000
  await endedJobs.trim()
  t.true(await history.has(idOf(0)))
  time.wallMs += 86_400_000
  await endedJobs.trim()
  t.true(await history.has(idOf(0)))
  const later = { ...(manyJobs('settled', 2)[idOf(1)] as Job), submittedAt: time.wallMs }
  await endedJobs.store(stateMachine.initial(), [later])
  await endedJobs.trim()
  t.true(await history.has(idOf(1)))
  t.false(await history.has(idOf(0)))
  t.false(existsSync(files.logFile(idOf(0))))
})
