/** The jobs that wait for this provider, for its owner. */
import { formatGpuRequest } from '../../../protocol/fit/gpu-grammar.ts'
import type { GpuRequest, PeerId } from '../../../protocol/messages/messages.ts'
import { placesOf } from '../../../protocol/provider/bidding/places.ts'
import type { ProviderLive } from '../../../protocol/provider/state.ts'
import type { Clock } from '../../core/clock.ts'
import { given } from '../../core/given.ts'
import type { QueuedView } from '../node-schema.ts'

/** A requester chooses the model names in its request. */
const MAX_REQUEST_CHARS = 60

/** In the order of service, as far as that is known. */
export function queueViews(live: ProviderLive, self: PeerId, clock: Clock): QueuedView[] {
  const monoMs = clock.monoMs()
  const wallMs = clock.wallMs()
  return [...placesOf(live, self, monoMs)].map(([{ job, requester, needs, sinceMono }, { place }]) => ({
    job,
    requester,
    sinceAt: Math.round(wallMs - (monoMs - sinceMono)),
    nodes: needs.nodes,
    gpus: needs.gpus?.count ?? 0,
    ...given({ place, gpuKind: needs.gpus && kindOf(needs.gpus) })
  }))
}

/** Undefined if any GPU will do. */
function kindOf(request: GpuRequest): string | undefined {
  const text = formatGpuRequest({ ...request, count: 1 })
  return text === '1' ? undefined : text.slice(0, MAX_REQUEST_CHARS)
}
