/** Asks the node which of the user's jobs give up before their estimated start. */
import type { JobView } from '../../jobs/job.ts'
import { type GiveUpWarning, giveUpLines, giveUpWarnings } from '../format/give-up.ts'
import { type ApiClient, responseJson } from '../http/client.ts'
import type { Sink } from '../terminal/output.ts'

/** The node waits three seconds for other machines. */
const QUEUE_TIMEOUT_MS = 5000

/** Only advice, so it is empty if the node does not list the queue in time. */
export async function fetchGiveUpWarnings(
  client: ApiClient,
  jobs: ReadonlyArray<Pick<JobView, 'job' | 'waiting'>>,
  signal = AbortSignal.timeout(QUEUE_TIMEOUT_MS)
): Promise<GiveUpWarning[]> {
  const queued = new Set(jobs.flatMap(({ job, waiting }) => (waiting?.untilAt === undefined ? [] : job)))
  if (queued.size === 0) return []
  try {
    const queue = await responseJson(client.queue.$get({}, { init: { signal } }))
    return giveUpWarnings(queue).filter(({ job }) => queued.has(job))
  } catch {
    return []
  }
}

export async function printGiveUpWarnings(client: ApiClient, err: Sink, jobs: readonly JobView[]): Promise<void> {
  for (const line of giveUpLines(await fetchGiveUpWarnings(client, jobs))) err.line(err.colors.yellow(line))
}
