/** Node-wide NAT detection, independent of any tunnel. The result appears in adverts, bids and status output. */
import { type Endpoint, UdpReach } from '../../../protocol/messages/messages.ts'
import { bindUdp, datagramPort } from './datagram-port.ts'
import { classifyNat, type UdpView } from './stun-client.ts'
import { StunServer } from './stun-server.ts'

/** `serve` runs this node's STUN server, and `ask` queries those of other nodes. */
export const UDP_PROBE = {
  serve: async (port: number): Promise<StunServer | undefined> => await StunServer.start(port),
  ask: async (stunServers: readonly Endpoint[], signal: AbortSignal): Promise<UdpView> => {
    await using socket = await bindUdp(0)
    return socket === undefined
      ? { udp: UdpReach.none }
      : await classifyNat(datagramPort(socket), stunServers, { signal })
  }
}
