/** How many providers a job can have, whichever of `--nodes`, a range and `--total-gpus` it uses. */
import { maySpanNodes } from '../../../protocol/fit/total.ts'
import type { Requirements } from '../../../protocol/messages/messages.ts'
import { mostNodes } from '../../../protocol/messages/roster.ts'

export type JobSize = Pick<Requirements, 'nodes' | 'maxNodes' | 'totalGpus'>

export function mayBeMultiNode(needs: JobSize): boolean {
  return mostNodes(needs) > 1 || maySpanNodes(needs)
}
