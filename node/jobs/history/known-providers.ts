/** What this node has seen of providers itself: the jobs that ran there, and how fast they were. */
import type * as z from 'zod'
import { isProviderFault } from '../../../protocol/market/past-failures.ts'
import { learnSpeeds, type SeenRun } from '../../../protocol/market/speeds.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { ReceiptView } from '../job.ts'
import type { KnownProviderSchema } from './schema.ts'

/** What is known of one provider. */
export type KnownProvider = z.infer<typeof KnownProviderSchema>

/** The newest receipts say enough, and are read within a moment. */
export const RECEIPTS_READ = 2_000

export async function knownProviders(
  receipts: AsyncIterable<Pick<ReceiptView, 'role' | 'provider' | 'job' | 'cause' | 'unitMs'>>,
  runs: readonly SeenRun[]
): Promise<ReadonlyMap<PeerId, KnownProvider>> {
  const jobs = new Map<PeerId, Map<JobId, boolean>>()
  const used = new Map<PeerId, number>()
  for await (const { role, provider, job, cause, unitMs } of receipts) {
    if (role === 'provider') continue
    const own = jobs.get(provider) ?? new Map<JobId, boolean>()
    jobs.set(provider, own.set(job, own.get(job) === true || isProviderFault(cause)))
    used.set(provider, (used.get(provider) ?? 0) + unitMs)
  }
  const { providers: speeds } = learnSpeeds(runs)
  return new Map(
    [...jobs].map(([peer, own]) => {
      const speed = speeds.get(peer)
      const lost = [...own.values()].filter(Boolean).length
      const known = { jobs: own.size, lost, unitMs: used.get(peer) ?? 0 }
      return [peer, speed === undefined ? known : { ...known, speed: Math.exp(speed.log) }]
    })
  )
}
