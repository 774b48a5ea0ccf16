/**
 * Detects this machine's own networks, which may have public addresses. As in a job's egress filter, these are the
 * destinations of its routes and the external addresses of its internet connection. Unlike that filter, this also
 * covers IPv6 and works without the `ip` command.
 */
import { readFileSync } from 'node:fs'
import { BlockList, isIP } from 'node:net'
import { networkInterfaces } from 'node:os'

const CACHE_TTL_MS = 1000
/** Wider routes, such as 0.0.0.0/1 and 2000::/3, are a VPN's default routes rather than local networks. */
const MIN_PREFIX_BITS = { ipv4: 8, ipv6: 16 }
/** A home network usually gets a /56, with a /64 for each link. */
const SITE_PREFIX_BITS = 56

export interface NetworkFacts {
  /** The addresses of the interfaces, as `ADDRESS/BITS`. */
  interfaces: string[]
  /** As in /proc/net/route and /proc/net/ipv6_route. */
  routes4: string
  routes6: string
  /** Further addresses or ranges. */
  added: string[]
}

const sources = new Set<() => string[]>()
let cached: { untilMono: number; has: (address: string) => boolean } | undefined

/**
 * Registers addresses or ranges that the kernel does not know, such as the router's. Returns a function that
 * unregisters them.
 */
export function addOwnNetworks(source: () => string[]): () => void {
  sources.add(source)
  cached = undefined
  return () => {
    sources.delete(source)
    cached = undefined
  }
}

export function isInOwnNetwork(address: string): boolean {
  if (cached === undefined || performance.now() > cached.untilMono)
    cached = { has: ownNetworkTest(readFacts()), untilMono: performance.now() + CACHE_TTL_MS }
  return cached.has(address)
}

export function ownNetworkTest({ interfaces, routes4, routes6, added }: NetworkFacts): (address: string) => boolean {
  const list = new BlockList()
  const add = (range: string): void => {
    const [address = '', bits = isIP(address) === 4 ? 32 : 128] = range.split('/')
    const family = familyOf(address)
    if (isIP(address) !== 0 && Number(bits) >= MIN_PREFIX_BITS[family]) list.addSubnet(address, Number(bits), family)
  }
  for (const range of [...interfaces, ...added]) add(range)
  for (const [address = ''] of interfaces.map((range) => range.split('/')))
    add(isGlobal6(address) ? `${address}/${SITE_PREFIX_BITS}` : address)
  for (const [, destination = '', mask = ''] of routes4.matchAll(/^\S+\s+([\dA-F]{8})(?:\s+\S+){5}\s+([\dA-F]{8})/gm)) {
    const bits = Number.parseInt(mask, 16).toString(2).replaceAll('0', '').length
    add(`${Buffer.from(destination, 'hex').toReversed().join('.')}/${bits}`)
  }
  for (const [, destination = '', bits = ''] of routes6.matchAll(/^([\da-f]{32}) ([\da-f]{2})/gm)) {
    const address = destination.replace(/.{4}(?!$)/g, '$&:')
    if (isGlobal6(address)) add(`${address}/${Number.parseInt(bits, 16)}`)
  }
  return (address) => list.check(address, familyOf(address))
}

/** Other IPv6 ranges are never public, and those around `::ffff:0:0` would match every IPv4 address. */
function isGlobal6(address: string): boolean {
  return /^[23][\da-f]{3}:/.test(address)
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 4 ? 'ipv4' : 'ipv6'
}

function readFacts(): NetworkFacts {
  return {
    interfaces: Object.values(networkInterfaces()).flatMap((rows = []) => rows.map((row) => row.cidr ?? row.address)),
    routes4: readRoutes('route'),
    routes6: readRoutes('ipv6_route'),
    added: [...sources].flatMap((source) => source())
  }
}

function readRoutes(name: string): string {
  try {
    return readFileSync(`/proc/net/${name}`, 'utf8')
  } catch {
    // Not Linux, or no IPv6.
    return ''
  }
}
