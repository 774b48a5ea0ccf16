/** Formats the jobs that are running or queued on this machine, for its owner. */
import type { LeaseView } from '../../jobs/node.ts'
import type { QueuedView } from '../../jobs/node-schema.ts'
import { plain } from './text.ts'
import { count, shortPeer } from './units.ts'

export const LEASE_PHASES: Readonly<Record<LeaseView['phase'], string>> = {
  held: 'reserved',
  leased: 'preparing',
  started: 'running',
  ending: 'stopping'
}

export function requesterName({ isOwn, friend, knownAs, requester }: QueuedView | LeaseView): string {
  return isOwn === true ? 'you' : plain(friend ?? knownAs ?? shortPeer(requester))
}

/** The resources that a queued job requests: `2 GPUs (A100:80GB) on each of 3 providers`, or `the CPU`. */
export function requestedResourcesText({ gpus, gpuKind, nodes, totalGpus }: QueuedView): string {
  const units = gpus === 0 ? 'the CPU' : count(gpus, 'GPU')
  const kind = gpuKind === undefined ? '' : ` (${plain(gpuKind)})`
  if (totalGpus !== undefined) return `${count(totalGpus, 'GPU')}${kind} on any providers`
  return `${units}${kind}${nodes > 1 ? ` on each of ${nodes} providers` : ''}`
}
