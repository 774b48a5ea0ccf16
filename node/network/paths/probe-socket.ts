/**
 * The socket for path probes. It shares the WireGuard port of a job, so a path that works for probes reaches the
 * tunnel.
 */
import { hasAbility } from '../../machine/privileged/abilities.ts'
import { sourceTowards } from '../../machine/privileged/network/path.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import { bindUdp, type DatagramPort, datagramPort } from './datagram-port.ts'

/**
 * Used to test for an IPv6 default route. WireGuard addresses each peer at a virtual endpoint in this range, so IPv6
 * paths need a route to it (`node/machine/privileged/network/path.ts`).
 */
const IPV6_TEST_TARGET = { address: '2001:2::1', port: 1 }

export interface ProbeSocket {
  port: DatagramPort
  /** Whether the host has an IPv6 default route. */
  hasIpv6: boolean
  close: () => void
}

/** Opens the socket after `createNetwork`. Undefined if this host cannot share the port. */
export async function openProbeSocket(privileged: Privileged, name: JobName): Promise<ProbeSocket | undefined> {
  if (!hasAbility(privileged, 'tunnels')) return undefined
  const socket = await bindUdp(0)
  if (socket === undefined) return undefined
  try {
    await privileged.openPaths(name, socket.address().port)
  } catch {
    socket.close()
    return undefined
  }
  // Without a listener, an error on one datagram would crash the node.
  socket.on('error', () => {})
  const hasIpv6 = (await sourceTowards(IPV6_TEST_TARGET)) !== undefined
  return { port: datagramPort(socket), hasIpv6, close: () => socket.close() }
}
