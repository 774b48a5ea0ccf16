/** Creates this node's relay for the tunnels of other peers' jobs. */
import type { Config } from '../../core/config/index.ts'
import { TunnelRelays, type TunnelRelaysOptions } from '../../network/relay/server.ts'
import { MeshPorts } from '../../network/wireguard/ports.ts'
import type { ReachWatch } from './reach-watch.ts'

/**
 * Uses the UDP port range for job tunnels (`meshPorts`), which owners forward manually, and requests a port mapping
 * where the router supports it.
 */
export function createTunnelRelays(
  config: Pick<Config, 'meshPorts' | 'name' | 'network' | 'relayMbps'>,
  reach: Pick<ReachWatch, 'openUdp' | 'closeUdp'>,
  options: Pick<TunnelRelaysOptions, 'verify' | 'privileged' | 'mayRelay'>
): TunnelRelays {
  const { network, name, relayMbps: mbps, meshPorts: range } = config
  const ports = new MeshPorts(range)
  const take = async (): Promise<number> => {
    const port = await ports.take()
    void reach.openUdp(port)
    return port
  }
  const release = (port: number): void => {
    reach.closeUdp(port)
    ports.release(port)
  }
  // Relays use at most half of the range. The rest stays free for this node's own jobs.
  const maxPorts = Math.floor((range.last - range.first + 1) / 2)
  return new TunnelRelays({ ...options, network, name, mbps, ports: { take, release }, maxPorts })
}
