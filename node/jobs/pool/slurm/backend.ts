/** Runs a pool's providers as Slurm jobs. Each provider has a slot number, which is part of its job's name. */
import * as z from 'zod'
import type { ClusterSlot } from '../../../../protocol/pool/types.ts'
import type { PoolBackend } from '../backend.ts'
import { type Allocation, Allocations } from './allocations.ts'

/** The configuration that `swarm slurm pool` writes. */
export const SlurmSchema = z.strictObject({
  /** The folder for logs. It also determines the job names. */
  folder: z.string().startsWith('/'),
  /** Flags for sbatch. */
  flags: z.array(z.string()),
  script: z.string().startsWith('#!')
})
export type SlurmOptions = z.infer<typeof SlurmSchema>

const MIN_POLL_MS = 2000
const MAX_POLL_MS = 30_000

/**
 * The polling interval. All users share one controller, so the interval grows with the time since the last submit or
 * cancel.
 */
export function pauseMs(sinceActionMs: number): number {
  return Math.min(MAX_POLL_MS, Math.max(MIN_POLL_MS, sinceActionMs / 4))
}

export function createSlurmBackend({ folder, flags, script }: SlurmOptions): PoolBackend {
  const allocations = new Allocations(folder)
  /** The job ID of each slot that has not been stopped, so that its failure can be reported. */
  const watched = new Map<number, string>()
  let actedAt = performance.now()
  let cached: { until: number; listing: Promise<Allocation[]> } | undefined

  const listing = (signal: AbortSignal): Promise<Allocation[]> => {
    const now = performance.now()
    if (cached === undefined || now >= cached.until)
      cached = { until: now + pauseMs(now - actedAt), listing: allocations.list(signal) }
    return cached.listing
  }
  const noteAction = (): void => {
    actedAt = performance.now()
    cached = undefined
  }

  return {
    async list(signal) {
      const listed = await listing(signal)
      const slots = new Map<number, ClusterSlot>()
      for (const { id, slot, isActive, phase, reason, isSuspended } of listed) {
        if (slot === undefined || !isActive || phase === 'ended' || slots.has(slot)) continue
        slots.set(slot, {
          slot,
          phase,
          ...(reason === undefined ? {} : { reason }),
          ...(isSuspended && { isSuspended })
        })
        if (phase !== 'stopping') watched.set(slot, id)
      }
      for (const [slot, id] of watched) {
        const allocation = listed.find((one) => one.id === id)
        if (allocation?.isActive === true) continue
        const { phase, reason } = allocation ?? (await allocations.ended(id))
        if (phase === 'failed') slots.set(slot, { slot, phase, reason: `Slurm job ${id} failed: ${reason}` })
        else watched.delete(slot)
      }
      return [...slots.values()]
    },
    async start(slot, poolAddrs, signal) {
      if (watched.has(slot)) return
      noteAction()
      const variables = { SWARM_POOL_SLOT: String(slot), SWARM_POOL_NODE: poolAddrs.join(',') }
      watched.set(slot, await allocations.submit(flags, { input: script, variables, signal }, slot))
    },
    async stop(slot, signal) {
      const listed = await listing(signal)
      noteAction()
      const slotJobs = listed.filter((one) => one.slot === slot && one.isActive)
      await allocations.cancel(slotJobs, signal)
      watched.delete(slot)
      await allocations.removeOldLogs(listed)
    }
  }
}
