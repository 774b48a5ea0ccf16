/** Models what real nodes learn from their connections to a silent peer (`node/network/p2p/connections`). */
import { HEARTBEAT_EVERY_MS, LOST_ALL_MS } from '../../../protocol/limits.ts'
import { takesUnits } from '../../../protocol/provider/lease-phases.ts'
import type { Host, MachineNode } from './node.ts'

/** A peer is pinged after 2.5 s of silence, and the acknowledgement is checked 3 s later. */
const FIRST_REPORT_MS = 5_500
/** A peer that has closed its connections is dialed again after this time. */
const REDIAL_MS = 5_000

/** The kernel of a hung node still acknowledges TCP segments, so its peers take it for slow rather than dead. */
export function reportAsSlow(host: Host, hung: MachineNode): void {
  const { world } = host
  for (const observer of observersOf(host, hung)) {
    // A relay's acknowledgements prove nothing about the peer behind it.
    if (world.tunnel(observer.index, hung.index)?.isRelayed !== false) continue
    for (let afterMs = FIRST_REPORT_MS; afterMs < LOST_ALL_MS; afterMs += HEARTBEAT_EVERY_MS)
      host.later(observer, afterMs, () => {
        if (hung.isHung && !world.isCut(observer.index, hung.index))
          observer.input({ type: 'report', report: { type: 'peerSlow', peer: hung.self } })
      })
  }
}

/** The kernel of a dead node closes its connections and refuses new ones. Neither is seen across a partition. */
export function reportAsGone(host: Host, dying: MachineNode): void {
  const { world } = host
  for (const observer of observersOf(host, dying)) {
    if (world.isCut(observer.index, dying.index)) continue
    host.later(observer, REDIAL_MS, () => {
      if (!dying.isAlive && !world.isCut(observer.index, dying.index))
        observer.input({ type: 'report', report: { type: 'peerGone', peer: dying.self } })
    })
  }
}

/** The requesters and other members of a provider's jobs. */
function observersOf(host: Host, provider: MachineNode): MachineNode[] {
  const leases = Object.values(provider.state.provider.table.leases).filter(({ phase }) => takesUnits(phase))
  const peers = leases.flatMap(({ requester, commit }) => [
    requester,
    ...(commit?.members ?? []).map(({ peer }) => peer)
  ])
  return [...new Set(peers)].flatMap((peer) => host.peer(peer) ?? []).filter((node) => node !== provider)
}
