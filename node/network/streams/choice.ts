/**
 * Decides whether two members skip WireGuard and proxy their TCP connections over streams. Both reach the same
 * decision.
 */
import { localAddresses, mayShareNetwork } from '../../../protocol/fit/udp.ts'
import { type Endpoint, type PathHints, StreamUse, UdpReach } from '../../../protocol/messages/messages.ts'

/** Whether a provider supports WireGuard, and when its owner allows streams. */
export interface MeshMode {
  hasWireguard: boolean
  streams: 'never' | 'auto' | 'always'
}

export function streamHint({ streams }: MeshMode, udp: UdpReach | '' | undefined): Pick<PathHints, 'streams'> {
  if (streams === 'never') return {}
  if (streams === 'always') return { streams: StreamUse.always }
  return { streams: udp === UdpReach.none ? StreamUse.noUdp : StreamUse.fallback }
}

export type Side = Pick<PathHints, 'streams'> & { endpoints: Endpoint[] }

/** The reason for two members that support streams to skip WireGuard. Undefined if they should try it. */
export function whyStreams(a: Side, b: Side): string | undefined {
  const uses = [a.streams, b.streams]
  if (uses.includes(StreamUse.always)) return 'one of the two does not use WireGuard'
  // UDP may be blocked towards the internet but still work within a local network.
  return uses.includes(StreamUse.noUdp) && !mayShareNetwork(localAddressesOf(a), localAddressesOf(b))
    ? 'UDP is blocked'
    : undefined
}

function localAddressesOf({ endpoints }: Side): ReturnType<typeof localAddresses> {
  return localAddresses(endpoints.map(({ address }) => `/ip4/${address}/`))
}
