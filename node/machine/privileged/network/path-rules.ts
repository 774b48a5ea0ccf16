/**
 * Generates the nft scripts that steer a tunnel's datagrams onto the network paths that the node chooses. WireGuard
 * knows each peer by a fixed virtual endpoint, which the rules translate to the real address (see `path.ts`). The node
 * tests paths with probe datagrams, which share the tunnel's port.
 */
import { isIPv4 } from 'node:net'
import type { Names } from '../names.ts'
import type { TunnelPath } from '../verbs.ts'

/** Port of every virtual endpoint. It never appears on the wire. */
export const VIRTUAL_PORT = 40001

/** Size of the largest probe from a host that does no path MTU discovery, including the UDP header. */
const SMALL_PROBE_BYTES = 1240

export type Family = 4 | 6
export const FAMILIES: Family[] = [4, 6]

/** An address and a port. */
export type Endpoint = TunnelPath['to']

/** What the rules of one job depend on. */
export interface PathRules {
  /** UDP port of the tunnel. */
  port: number
  /** UDP port of the node's probe socket, whose traffic shares the tunnel's port. */
  probePort: number
  /** The prefix of this job's virtual addresses. Undefined if this host has no route for the address family. */
  virtual: Record<Family, string | undefined>
}

/** A peer's path in one address family. */
export interface PeerPath {
  /** The virtual address by which WireGuard knows the peer. */
  virtual: string
  /** The real endpoint to which datagrams are sent. */
  to: Endpoint
  /** The local source address for this destination, if there is a route. */
  source: string | undefined
  /** Other endpoints from which the peer's datagrams are accepted. */
  candidates: Endpoint[]
}

/** Removes the table, if there is one. */
export function deleteTableScript({ table }: Names): string {
  return `table inet ${table}\ndelete table inet ${table}\n`
}

/**
 * The script for one job's table. Its chains run before and after all others.
 *
 * A probe larger than the known path MTU would be fragmented, and arrive although an unfragmented datagram of that size
 * would not. Linux omits the "don't fragment" bit on such a probe, so the rules drop it.
 */
export function pathTableScript({ table }: Names, { port, probePort, virtual }: PathRules): string {
  const perFamily = (text: (ip: string, type: string, family: Family) => string): string =>
    FAMILIES.map((family) => text(family === 4 ? 'ip' : 'ip6', `ipv${family}_addr`, family)).join('')
  return `table inet ${table} {
  set strict {
    type inet_service
  }
${perFamily(
  (_, type, family) => `  map out_source${family} {
    type ${type} : ${type}
  }
  map out_port${family} {
    type ${type} : inet_service
  }
  map out_address${family} {
    type ${type} : ${type}
  }
  map in_peer${family} {
    type ${type} . inet_service : ${type}
  }
`
)}  chain out {
    type route hook output priority -300; policy accept;
    udp sport ${port} udp dport ${VIRTUAL_PORT} jump tunnel
    udp sport != ${probePort} accept
    udp length > ${SMALL_PROBE_BYTES} ip frag-off & 0x4000 == 0 drop
    udp sport set ${port}
  }
  chain tunnel {
${perFamily((ip, _, family) => {
  const range = virtual[family]
  if (range === undefined) return ''
  const target = `${ip} daddr ${range.includes(':') ? `${range}/48` : `${range}0.0/16`}`
  return `    ${target} ${ip} saddr set ${ip} daddr map @out_source${family}
    ${target} udp dport set ${ip} daddr map @out_port${family} ${ip} daddr set ${ip} daddr map @out_address${family} accept
    ${target} drop
`
})}  }
  chain in {
    type filter hook input priority 300; policy accept;
    udp dport != ${port} accept
    @th,64,32 != { 0x01000000, 0x02000000, 0x03000000, 0x04000000 } udp dport set ${probePort} accept
${perFamily(
  (ip, _, family) =>
    `    ${ip} saddr set ${ip} saddr . udp sport map @in_peer${family} udp sport set ${VIRTUAL_PORT} accept
`
)}    udp dport @strict drop
  }
}
`
}

/**
 * The elements of each set and map. Two peers can claim the same address, because home networks often use the same
 * private range. The address then goes to the peer whose active path uses it.
 *
 * WireGuard's socket picks its source address from the route to the virtual address, or from the interface of the last
 * received packet. So the rules set the right source for the path.
 */
export function elementsOf(ends: readonly PeerPath[]): Map<string, string[]> {
  const elements = new Map<string, string[]>()
  const add = (name: string, address: string, element: string): void => {
    const key = `${name}${familyOf(address)}`
    elements.set(key, [...(elements.get(key) ?? []), element])
  }
  const claims = [
    ...ends.flatMap(({ candidates, virtual }) => candidates.map((from) => ({ from, virtual }))),
    ...ends.map(({ to, virtual }) => ({ from: to, virtual }))
  ]
  const peerOf = new Map(
    claims.map(({ from, virtual }) => [`${canonicalAddress(from.address)} . ${from.port}`, virtual])
  )
  for (const [from, virtual] of peerOf) add('in_peer', virtual, `${from} : ${virtual}`)
  for (const { virtual, to, source } of ends) {
    add('out_address', virtual, `${virtual} : ${to.address}`)
    add('out_port', virtual, `${virtual} : ${to.port}`)
    if (source !== undefined) add('out_source', virtual, `${virtual} : ${source}`)
  }
  return elements
}

/** Replaces all elements of the table's sets and maps. nft applies a script atomically. */
export function setElementsScript({ table }: Names, elements: ReadonlyMap<string, string[]>): string {
  const maps = FAMILIES.flatMap((family) =>
    ['out_source', 'out_port', 'out_address', 'in_peer'].map((name) => `${name}${family}`)
  )
  const flushes = [...maps.map((name) => `flush map inet ${table} ${name}`), `flush set inet ${table} strict`]
  const adds = [...elements].map(([name, values]) => `add element inet ${table} ${name} { ${values.join(', ')} }`)
  return `${[...flushes, ...adds].join('\n')}\n`
}

export function familyOf(address: string): Family {
  return isIPv4(address) ? 4 : 6
}

/**
 * The canonical form of an address. IPv6 allows many spellings, and nft rejects a script that has the same address
 * twice.
 */
function canonicalAddress(address: string): string {
  return isIPv4(address) ? address : new URL(`http://[${address}]`).hostname.slice(1, -1)
}
