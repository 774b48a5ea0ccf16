/** Whether a pair of members begins with streams. Both sides come to the same answer. */
import { localAddresses, mayShareNetwork } from '../../../protocol/fit/udp.ts'
import { type Endpoint, type PathHints, StreamUse, UdpReach } from '../../../protocol/messages/messages.ts'

/** What a provider has, and what its owner wants. */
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

/** Why two members that both have streams do not try WireGuard. Undefined if they do. */
export function whyStreams(a: Side, b: Side): string | undefined {
  const uses = [a.streams, b.streams]
  if (uses.includes(StreamUse.always)) return 'one of the two does not use WireGuard'
  // UDP that is blocked towards the internet still works within a local network.
  return uses.includes(StreamUse.noUdp) && !mayShareNetwork(local(a), local(b)) ? 'UDP is blocked' : undefined
}

function local({ endpoints }: Side): ReturnType<typeof localAddresses> {
  return localAddresses(endpoints.map(({ address }) => `/ip4/${address}/`))
}
