/** Node-wide NAT detection, independent of any tunnel. The result appears in adverts, bids and status output. */
import { type Endpoint, UdpReach } from '../../../protocol/messages/messages.ts'
import { bindUdp, datagramPort } from './datagram-port.ts'
import { askMirrors, type UdpView } from './mirror.ts'
import { Mirror } from './mirror-server.ts'

/** `serve` runs this node's mirror (STUN server), and `ask` queries those of other nodes. */
export const UDP_PROBE = {
  serve: async (port: number): Promise<Mirror | undefined> => await Mirror.start(port),
  ask: async (mirrors: readonly Endpoint[], signal: AbortSignal): Promise<UdpView> => {
    await using socket = await bindUdp(0)
    return socket === undefined ? { udp: UdpReach.none } : await askMirrors(datagramPort(socket), mirrors, { signal })
  }
}
