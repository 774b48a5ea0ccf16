/** The jobs queued at this provider, as shown to its owner. */
import { formatGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'
import type { GpuRequest, PeerId } from '../../../protocol/messages/messages.ts'
import { queuePositionsOf } from '../../../protocol/provider/bidding/places.ts'
import type { ProviderState } from '../../../protocol/provider/state.ts'
import type { Clock } from '../../core/clock.ts'
import { omitUndefined } from '../../core/given.ts'
import type { QueuedView } from '../node-schema.ts'

/** A length limit, because the GPU model names come from the requester. */
const MAX_GPU_KIND_CHARS = 60

/** The queued jobs, in the order in which they will run, as far as that is known. */
export function queueViews(state: ProviderState, self: PeerId, clock: Clock): QueuedView[] {
  const monoMs = clock.monoMs()
  const wallMs = clock.wallMs()
  return [...queuePositionsOf({ state, options: { self }, at: { monoMs, wallMs } })].map(
    ([{ job, requester, needs, sinceMono }, { place }]) => ({
      job,
      requester,
      sinceAt: Math.round(wallMs - (monoMs - sinceMono)),
      nodes: needs.nodes,
      gpus: needs.gpus?.count ?? 0,
      ...omitUndefined({ place, totalGpus: needs.totalGpus, gpuKind: needs.gpus && gpuKindOf(needs.gpus) })
    })
  )
}

/** Undefined if any GPU will do. */
function gpuKindOf(request: GpuRequest): string | undefined {
  const text = formatGpuRequest({ ...request, count: 1 })
  return text === '1' ? undefined : text.slice(0, MAX_GPU_KIND_CHARS)
}
