/**
 * Models the liveness monitor of real nodes (`p2p/connections/pulse.ts`). The kernel of a hung node still
 * acknowledges TCP segments, so its peers take it for slow rather than dead, and wait longer.
 */
import { HEARTBEAT_EVERY_MS, LOST_ALL_MS } from '../../../protocol/limits.ts'
import { takesUnits } from '../../../protocol/provider/lease-phases.ts'
import type { Host, MachineNode } from './node.ts'

/** A peer is pinged after 2.5 s of silence, and the acknowledgement is checked 3 s later. */
const FIRST_REPORT_MS = 5_500

/** Reports a node that has just begun to hang as slow, to the requesters and members of its jobs. */
export function reportAsSlow(host: Host, hung: MachineNode): void {
  const { world } = host
  const leases = Object.values(hung.state.provider.table.leases).filter(({ phase }) => takesUnits(phase))
  const peers = leases.flatMap(({ requester, commit }) => [
    requester,
    ...(commit?.members ?? []).map(({ peer }) => peer)
  ])
  for (const peer of new Set(peers)) {
    const observer = host.peer(peer)
    // A relay's acknowledgements prove nothing about the peer behind it.
    if (observer === undefined || observer === hung || world.tunnel(observer.index, hung.index)?.isRelayed !== false)
      continue
    for (let afterMs = FIRST_REPORT_MS; afterMs < LOST_ALL_MS; afterMs += HEARTBEAT_EVERY_MS)
      host.later(observer, afterMs, () => {
        if (hung.isHung && !world.isCut(observer.index, hung.index))
          observer.input({ type: 'report', report: { type: 'peerSlow', peer: hung.self } })
      })
  }
}
