/** This node's own experience with providers: the jobs that ran there, and how fast they were. */
import type * as z from 'zod'
import { isProviderFault } from '../../../protocol/market/past-failures.ts'
import { learnSpeeds, type SeenRun } from '../../../protocol/market/speeds.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { ReceiptView } from '../job.ts'
import type { KnownProviderSchema } from './schema.ts'

/** What is known of one provider. */
export type KnownProvider = z.infer<typeof KnownProviderSchema>

/** The number of recent receipts to read. This many are representative, and quick to read. */
export const MAX_RECENT_RECEIPTS = 2_000

export async function knownProviders(
  receipts: AsyncIterable<Pick<ReceiptView, 'role' | 'provider' | 'job' | 'cause' | 'unitMs'>>,
  runs: readonly SeenRun[]
): Promise<ReadonlyMap<PeerId, KnownProvider>> {
  const jobs = new Map<PeerId, Map<JobId, boolean>>()
  const unitMsByProvider = new Map<PeerId, number>()
  for await (const { role, provider, job, cause, unitMs } of receipts) {
    if (role === 'provider') continue
    const faultByJob = jobs.get(provider) ?? new Map<JobId, boolean>()
    jobs.set(provider, faultByJob.set(job, faultByJob.get(job) === true || isProviderFault({ cause })))
    unitMsByProvider.set(provider, (unitMsByProvider.get(provider) ?? 0) + unitMs)
  }
  const { providers: speeds } = learnSpeeds(runs)
  return new Map(
    [...jobs].map(([peer, faultByJob]) => {
      const speed = speeds.get(peer)
      const lost = [...faultByJob.values()].filter(Boolean).length
      const stats = { jobs: faultByJob.size, lost, unitMs: unitMsByProvider.get(peer) ?? 0 }
      return [peer, speed === undefined ? stats : { ...stats, speed: Math.exp(speed.log) }]
    })
  )
}
