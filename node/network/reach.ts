/** Summarizes this node's reachability in one line, with its consequences for jobs. */
import type * as z from 'zod'
import { UdpReach } from '../../protocol/messages/common.ts'
import type { Reach } from './p2p/p2p.ts'
import type { PublicDhtView } from './p2p/public-dht/public-dht.ts'
import { ReachKind } from './reach-kind.ts'
import type { ReachViewSchema } from './schema.ts'

export interface ReachFacts extends Reach {
  connectedPeers: number
  /** The external port of a NAT-PMP or UPnP mapping. */
  forwardedPort?: number
  /** Absent if this node does not use the public DHT. */
  publicDht?: PublicDhtView
}

/** Reachability as `swarm status` reports it. */
export type ReachView = z.infer<typeof ReachViewSchema>

const DHT_LISTING_NOTICE =
  "its address is listed in BitTorrent's public DHT, where new nodes find it (disable with --no-public-dht)"

export function describeReach(facts: ReachFacts): { kind: ReachKind; text: string } {
  const { udp, isPublic, relays, seenAs, connectedPeers, publicDht } = facts
  if (isPublic) {
    const { kind, text } = describePublic(facts)
    return { kind, text: publicDht?.isUsed === true ? `${text}; ${DHT_LISTING_NOTICE}` : text }
  }
  if (connectedPeers === 0) {
    const why = publicDht?.problem === undefined ? '' : `, and ${publicDht.problem}`
    return { kind: ReachKind.unknown, text: `not known yet: no peer is connected${why}` }
  }
  if (seenAs === undefined && udp === '' && relays.length === 0)
    return { kind: ReachKind.local, text: 'from the local network; no peer outside it has been seen' }
  const barrier = seenAs === undefined ? 'firewall' : 'router'
  const { kind, where, means } = TEXT_BY_NAT_TYPE[udp]
  if (relays.length === 0)
    return {
      kind: ReachKind.unreached,
      text: `behind a ${barrier}${where}, and no relay found yet: others cannot reach this node`
    }
  return { kind, text: `behind a ${barrier}${where}: ${means}; relays: ${relays.length}` }
}

/**
 * The status text for a node that is not public, keyed by NAT type. `where` describes the NAT or firewall, and `means`
 * the consequence for jobs.
 */
const TEXT_BY_NAT_TYPE: Readonly<Record<UdpReach | '', { kind: ReachKind; where: string; means: string }>> = {
  '': { kind: ReachKind.relayed, where: '', means: 'others reach this node through relays' },
  [UdpReach.open]: { kind: ReachKind.punched, where: ' that lets UDP in', means: 'multi-node jobs work' },
  [UdpReach.easy]: { kind: ReachKind.punched, where: ' that allows hole punching', means: 'multi-node jobs work' },
  [UdpReach.hard]: {
    kind: ReachKind.relayed,
    where: ' that prevents hole punching',
    means: 'multi-node jobs work through relays'
  },
  [UdpReach.none]: {
    kind: ReachKind.noUdp,
    where: ' that blocks UDP',
    means: 'multi-node jobs need TCP streams'
  }
}

function describePublic({ udp, seenAs, forwardedPort }: ReachFacts): { kind: ReachKind; text: string } {
  const port = forwardedPort === undefined ? 'a port' : `port ${forwardedPort}`
  const isForwarded = seenAs !== undefined || forwardedPort !== undefined
  const where = isForwarded ? `behind a router that forwards ${port}` : 'at a public address'
  return udp === UdpReach.none
    ? { kind: ReachKind.noUdp, text: `${where}, but UDP is blocked: multi-node jobs need TCP streams` }
    : { kind: ReachKind.public, text: `${where}: others reach this node directly` }
}
