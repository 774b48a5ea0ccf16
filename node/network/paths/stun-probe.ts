/** Node-wide NAT detection, independent of any tunnel. The result appears in adverts, bids and status output. */
import { type Endpoint, UdpReach } from '../../../protocol/messages/messages.ts'
import { bindUdp, datagramPort } from './datagram-port.ts'
import { classifyNat, type UdpView } from './stun-client.ts'
import { StunServer } from './stun-server.ts'

/**
 * `serve` runs this node's STUN server, and `ask` queries those of other nodes.
 * @param listen the node's listen addresses. If they are all on loopback, so is its STUN server.
 */
export const udpProbe = (listen: readonly string[]) => ({
  serve: async (port: number): Promise<StunServer | undefined> => {
    const isLoopbackOnly = listen.every((address) => address.startsWith('/ip4/127.0.0.1/'))
    return await StunServer.start(port, isLoopbackOnly)
  },
  ask: async (stunServers: readonly Endpoint[], signal: AbortSignal): Promise<UdpView> => {
    await using socket = await bindUdp(0)
    return socket === undefined
      ? { udp: UdpReach.none }
      : await classifyNat(datagramPort(socket), stunServers, { signal })
  }
})
