/**
 * `jobs_turn_ms`: the longest event loop iteration, in CPU time, while a node stores and lists 200,000 jobs (ten years
 * of heavy use). The node serves no other requests during an iteration. The runs are: a search through all jobs, an
 * unfiltered list request as in release 0.1.0, and a snapshot of a state with hundreds of active jobs.
 */
import { jobRoutes } from '../../../node/app/http/routes/jobs.ts'
import type { ApiContext } from '../../../node/app/http/context.ts'
import { History } from '../../../node/jobs/history/history.ts'
import { listJobs } from '../../../node/jobs/history/pages.ts'
import { idOf, manyJobs, stateWith } from '../../../node/jobs/running/_many-jobs.ts'
import { jobView } from '../../../node/jobs/running/views.ts'
import { openStore } from '../../../node/core/store/store.ts'
import { createPeer } from '../../../protocol/peer.ts'
import { sha256 } from '../../../protocol/requester/_script.ts'
import type { Bench } from '../bench.ts'
import { tempFolders } from '../node-process.ts'
import { watchEventLoop } from './receipts.ts'

const JOBS = 200_000
const JOBS_PER_BATCH = 200
const ACTIVE_JOBS = 500
const MINUTE_MS = 60_000

const initialState = createPeer({ self: 'me', hash: sha256, commitDigest: () => '' }).initial()

/** Fills the history with one job per minute, up to the present. */
async function fillHistory(history: History): Promise<void> {
  const jobs = manyJobs('settled', 1)
  const view = jobView(stateWith(initialState, jobs), Object.values(jobs)[0]!, undefined)
  for (let from = 0; from < JOBS; from += JOBS_PER_BATCH) {
    const entries = Array.from({ length: JOBS_PER_BATCH }, (_, at) => {
      const submittedAt = Date.now() - (from + at) * MINUTE_MS
      return { ...view, job: idOf(from + at), submittedAt, endedAt: submittedAt + MINUTE_MS }
    })
    await history.put(entries.map((entry) => ({ view: entry, record: undefined, diskBytes: 8192 })))
  }
}

/** Lists jobs through the API, and checks that the response is large enough for `count` jobs. */
async function list(history: History, query: string, count: number): Promise<void> {
  const node: Pick<ApiContext['node'], 'listJobs'> = {
    listJobs: async (filter = {}) => await listJobs([], history, filter, Date.now())
  }
  const response = await jobRoutes({ node } as unknown as ApiContext).request(`/?${query}`)
  let bytes = 0
  for await (const chunk of response.body ?? []) bytes += chunk.length
  if (bytes < count * 500) throw new Error(`received only ${bytes} bytes of jobs`)
}

export const bench: Bench = {
  measurements: [{ name: 'jobs_turn_ms', unit: 'ms', goal: 50, better: 'less', pick: (runs) => Math.max(...runs) }],
  run: async (report) => {
    const { folder, remove } = tempFolders()
    const runs: number[] = []
    const store = await openStore({ dir: folder('node') })
    try {
      const history = new History(store.history)
      await fillHistory(history)
      const activeState = stateWith(initialState, manyJobs('running', ACTIVE_JOBS))
      const scenarios: Array<[string, () => Promise<void>]> = [
        [`a search through ${JOBS} jobs`, async () => await list(history, 'text=nothing-has-this', 0)],
        ['the list of a week', async () => await list(history, '', 7 * 24 * 60)],
        [`a snapshot with ${ACTIVE_JOBS} jobs that are alive`, async () => await store.snapshot(activeState)]
      ]
      for (const [label, work] of scenarios) {
        const eventLoop = watchEventLoop()
        const started = performance.now()
        await work()
        const longestStallMs = eventLoop.end()
        const seconds = (performance.now() - started) / 1000
        report(`${label}: ${seconds.toFixed(1)} s total, longest event loop stall ${longestStallMs.toFixed(1)} ms`)
        runs.push(longestStallMs)
      }
    } finally {
      await store.close()
      remove()
    }
    return { jobs_turn_ms: runs }
  }
}
