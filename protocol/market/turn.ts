/** What requesters and providers agree on when they rank queued jobs (README, section 5.1). */
import type { QueuePlace, Requirements } from '../messages/messages.ts'

/** The waiting time that makes up for one GPU in use. */
export const DAY_MS = 86_400_000

/** A job's GPUs, or its leases if it has no GPUs. With `nodes`, only those of that many members. */
export function sizeOf(needs: Pick<Requirements, 'gpus' | 'nodes' | 'totalGpus'>, nodes?: number): number {
  const count = needs.gpus?.count ?? 1
  return nodes === undefined ? (needs.totalGpus ?? count * needs.nodes) : count * nodes
}

/** Jobs with and without GPUs have separate shares. */
export function isSameKind(a: Requirements, b: Requirements): boolean {
  return (a.gpus === undefined) === (b.gpus === undefined)
}

/**
 * Whether the end of a user's job restarts the age of her queued one. Otherwise an old backlog would beat every
 * newcomer. A smaller job does not, so that backfilling does not cost a large job its turn.
 */
export function restartsAge(ended: Requirements, queued: Requirements): boolean {
  return isSameKind(ended, queued) && sizeOf(ended) >= sizeOf(queued)
}

export function isSamePlace(a: QueuePlace, b: QueuePlace): boolean {
  return a.jobs === b.jobs && a.place === b.place && a.gpuLimit === b.gpuLimit
}
