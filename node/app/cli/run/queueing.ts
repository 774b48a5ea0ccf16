/** When a job queues without `--wait`, and when it may leave the queue without a question. */
import type { NodeLocation } from '../../connection/connect.ts'
import { recipientsOf } from '../../connection/shell/recipients.ts'
import { type ApiClient, responseJson } from '../../http/client.ts'
import { detachedPrices } from '../../job-text/price-notes.ts'
import { reachesStrangers } from '../../submit/shell/consent.ts'
import type { Output } from '../../terminal/output.ts'
import { isInteractive } from '../../terminal/question.ts'

export const DEFAULT_WAIT_MS = 24 * 3_600_000

/** In a lab, a person expects a queue, as with Slurm. A script would rather fail than hang. */
export async function queuesByDefault(client: ApiClient, terminal: Output): Promise<boolean> {
  return isInteractive(terminal) && (await responseJson(client.status.$get())).networkMark !== undefined
}

/** Whether the job can reach no stranger, its providers ask no price, and this node may spend no money. */
export async function isSurelyHarmless(
  destination: { client: ApiClient; node: NodeLocation },
  env: NodeJS.ProcessEnv,
  { job, only }: { job: string; only: string | undefined }
): Promise<boolean> {
  const { client } = destination
  if (reachesStrangers((await recipientsOf(destination, env, only)).audience)) return false
  if ((await responseJson(client.limit.$get())).limit !== undefined) return false
  return (await detachedPrices(client, job)).lines.length === 0
}
