/** Gives an account in the cost ledger to a workload that began before there was one. */
import type { JobId } from '../../../protocol/messages/messages.ts'
import { applyAllPeer, initialPeer, type PeerRecord, type PeerState } from '../../../protocol/peer.ts'
import { SYNCED } from '../../core/store/database.ts'
import { type Cost, jobCost, sumCosts } from '../costs/job-cost.ts'
import { type Account, accountKey } from '../costs/ledger.ts'
import type { Migration } from './migration.ts'

/**
 * Does nothing if the workload has an account. Call it after the journal was converted.
 * @param spent the workload's own estimate, which includes its running jobs
 */
export async function seedAccount(
  { store, wallMs }: Pick<Migration, 'store' | 'wallMs'>,
  workload: string,
  spent: readonly Cost[],
  running: readonly JobId[] = []
): Promise<void> {
  const key = accountKey(workload)
  if (sumCosts(spent).length === 0 || (await store.history.has(key))) return
  const { state } = await store.recover<PeerState>({
    initial: initialPeer,
    apply: (previous, record) => applyAllPeer(previous, [record as PeerRecord])
  })
  const unsettledJobs = running.flatMap((job) => state.requester.jobs[job] ?? [])
  const counted = sumCosts(unsettledJobs.flatMap((job) => jobCost(job, wallMs)))
  const settled = spent.map((cost) => {
    const openMicro = counted.find(({ currency }) => currency === cost.currency)?.spentMicro ?? 0
    return { ...cost, spentMicro: Math.max(0, cost.spentMicro - openMicro) }
  })
  const account: Account = { jobs: unsettledJobs.map(({ job }) => job), settled }
  await store.history.put(key, Buffer.from(JSON.stringify(account)), SYNCED)
}
