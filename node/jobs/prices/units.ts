/** How many GPUs or CPU machines one job pays for. */
import { unitsPerNode } from '../../../protocol/market/bid.ts'
import type { Requirements } from '../../../protocol/messages/messages.ts'

type JobSize = Pick<Requirements, 'nodes'> & Partial<Pick<Requirements, 'gpus'>>

export function paidUnits(needs: JobSize): number {
  return needs.nodes * unitsPerNode(needs)
}

export function unitsField(needs: JobSize): { unitsPerJob?: number } {
  const unitsPerJob = paidUnits(needs)
  return unitsPerJob > 1 ? { unitsPerJob } : {}
}
