/** How many GPUs or CPU machines one job pays for at most. */
import { unitsPerNode } from '../../../protocol/market/bid.ts'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import { mostNodes } from '../../../protocol/messages/roster.ts'

type JobSize = Pick<Requirements, 'nodes' | 'maxNodes' | 'totalGpus'> & Partial<Pick<Requirements, 'gpus'>>

export function paidUnits(needs: JobSize): number {
  return needs.totalGpus ?? mostNodes(needs) * unitsPerNode(needs)
}

export function unitsField(needs: JobSize): { unitsPerJob?: number } {
  const unitsPerJob = paidUnits(needs)
  return unitsPerJob > 1 ? { unitsPerJob } : {}
}
