/** The interface that the NAT-PMP and UPnP clients share, and default gateway detection. */
import { readFile } from 'node:fs/promises'

export type Protocol = 'tcp' | 'udp'

/** A port mapping. */
export interface PortMapping {
  protocol: Protocol
  port: number
  externalPort: number
}

/** What a router has granted. It may choose another port and a shorter lifetime than were requested. */
export interface Grant {
  externalPort: number
  lifetimeSeconds: number
}

export interface Router {
  method: 'NAT-PMP' | 'UPnP'
  /** The router's WAN address. It is not public under double NAT. */
  externalAddress: (signal: AbortSignal) => Promise<string>
  /** Creates or renews a mapping. */
  forward: (requested: PortMapping, lifetimeSeconds: number, signal: AbortSignal) => Promise<Grant>
  remove: (forwarding: PortMapping, signal: AbortSignal) => Promise<void>
}

/** The IPv4 default gateway, if any. Linux only, which is enough because only providers need port mappings. */
export async function defaultGateway(): Promise<string | undefined> {
  const table = await readFile('/proc/net/route', 'utf8').catch(() => '')
  return gatewayIn(table)
}

/** Parses /proc/net/route, whose addresses are little-endian hexadecimal. */
export function gatewayIn(table: string): string | undefined {
  const routes = table
    .split('\n')
    .slice(1)
    .map((line) => line.split('\t'))
  const defaults = routes.filter(([, to, gateway]) => to === '00000000' && gateway !== '00000000')
  const best = defaults.toSorted((a, b) => Number(a[6]) - Number(b[6]))[0]?.[2]
  return best === undefined ? undefined : [...Buffer.from(best, 'hex')].reverse().join('.')
}
