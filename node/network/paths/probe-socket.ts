/** A socket of the node that shares the port of a job's tunnel. Whoever answers it can also reach the tunnel. */
import { has } from '../../machine/privileged/abilities.ts'
import { sourceTowards } from '../../machine/privileged/network/path.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import type { JobName } from '../../machine/privileged/names.ts'
import { bindUdp, type DatagramPort, datagramPort } from './datagram-port.ts'

/**
 * An address to which this host has a route if it has one to the rest of the world. It is the range of the virtual
 * endpoints that peers get, without which there are no paths over IPv6 (`node/machine/privileged/network/path.ts`).
 */
const FAR_IPV6 = { address: '2001:2::1', port: 1 }

export interface ProbeSocket {
  port: DatagramPort
  /** Whether it can send to IPv6 addresses anywhere. */
  hasIpv6: boolean
  close: () => void
}

/** Opens the socket after `createNetwork`. Undefined if this host cannot share the port. */
export async function openProbeSocket(privileged: Privileged, name: JobName): Promise<ProbeSocket | undefined> {
  if (!has(privileged, 'tunnels')) return undefined
  const socket = await bindUdp(0)
  if (socket === undefined) return undefined
  try {
    await privileged.openPaths(name, socket.address().port)
  } catch {
    socket.close()
    return undefined
  }
  // Without a listener an error of a single datagram would end the node.
  socket.on('error', () => {})
  const hasIpv6 = (await sourceTowards(FAR_IPV6)) !== undefined
  return { port: datagramPort(socket), hasIpv6, close: () => socket.close() }
}
