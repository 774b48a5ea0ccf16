/** Reports whether a job's providers (its `holders`) still store its data. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type HolderView, isFinal } from '../../../../jobs/audit/holder.ts'
import { responseJson, type ApiClient } from '../../../http/client.ts'
import { deletionText } from '../../../format/deletion.ts'
import { plain } from '../../../format/text.ts'

const CONFIRMATION_TIMEOUT_MS = 10_000
const POLL_MS = 250

/** Polls until no deletion request is pending, or the timeout passes. The node keeps retrying afterwards. */
export async function waitForDeletions<T extends { holders: Array<Pick<HolderView, 'deletion'>> }>(
  read: () => Promise<T>,
  signal?: AbortSignal
): Promise<T> {
  const deadline = performance.now() + CONFIRMATION_TIMEOUT_MS
  for (;;) {
    const latest = await read()
    const isPending = latest.holders.some(({ deletion }) => deletion === 'open')
    if (!isPending || signal?.aborted === true || performance.now() >= deadline) return latest
    await sleep(POLL_MS)
  }
}

/** Returns no holders if the request fails. No deletion is then reported. */
export async function holdersOf(client: ApiClient, job: string): Promise<{ holders: HolderView[] }> {
  return await responseJson(client.audit.jobs[':job'].$get({ param: { job } })).catch(() => ({ holders: [] }))
}

/** The note on data retention at the end of a run's final line. */
export function retentionText(holders: readonly HolderView[]): string {
  if (holders.every(({ deletion }) => deletion === 'not-requested'))
    return 'providers keep the command and checkpoints for about 7 days, logs and cached data until evicted (see --forget)'
  const shared = holders.some(({ deletion }) => deletion === 'shared') ? ', except for shared content' : ''
  return `${holders.filter(isFinal).length} of ${holders.length} providers say they deleted the job${shared}`
}

/** One line for each provider. Empty if no deletion was requested. */
export function deletionLines(holders: readonly HolderView[]): string {
  return holders
    .filter(({ deletion }) => deletion !== 'not-requested')
    .map((holder) => `${plain(holder.name)}  ${plain(deletionText(holder))}`)
    .join('\n')
}
