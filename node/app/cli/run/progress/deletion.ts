/** What stays of a job at its providers. */
import { setTimeout as sleep } from 'node:timers/promises'
import { type HolderView, isFinal } from '../../../../jobs/audit/holder.ts'
import { answer, type ApiClient } from '../../../http/client.ts'
import { deletionText } from '../../../format/deletion.ts'
import { plain } from '../../../format/text.ts'

const ANSWERS_MS = 10_000
const POLL_MS = 250

/** Polls until no request is open, for a limited time. The node keeps asking afterwards. */
export async function waitForAnswers<T extends { holders: HolderView[] }>(
  read: () => Promise<T>,
  left?: AbortSignal
): Promise<T> {
  const deadline = performance.now() + ANSWERS_MS
  for (;;) {
    const latest = await read()
    const isOpen = latest.holders.some(({ deletion }) => deletion === 'open')
    if (!isOpen || left?.aborted === true || performance.now() >= deadline) return latest
    await sleep(POLL_MS)
  }
}

/** Empty if the node does not answer, as one of an older version. No deletion is claimed then. */
export async function holdersOf(client: ApiClient, job: string): Promise<{ holders: HolderView[] }> {
  return await answer(client.audit.jobs[':job'].$get({ param: { job } })).catch(() => ({ holders: [] }))
}

/** The end of a run's closing line. */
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
