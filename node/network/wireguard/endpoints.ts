/**
 * Selects the tunnel endpoints that this node advertises, and validates those of peers. Without validation, a peer
 * could make this node send datagrams to any address.
 */
import { isIP } from 'node:net'
import { networkInterfaces } from 'node:os'
import { ipKind, ipList, JOB_ADDRESSES } from '../ip-kinds.ts'

/** An address at which a tunnel's UDP socket may be reached. */
export interface Endpoint {
  address: string
  port: number
}

/** How many addresses of one peer are considered. innernet has the same limit. */
export const MAX_CANDIDATES = 10

/**
 * The benchmarking range. Swarm uses it for the fixed virtual endpoints that WireGuard sends to, which nftables
 * redirects to the real ones.
 */
const VIRTUAL_ENDPOINT_RANGE = ipList(['198.18.0.0/15'])

/**
 * Whether an address is never a valid tunnel endpoint. IPv4-mapped IPv6 is refused, so that each address has one form.
 */
function isForbidden(address: string): boolean {
  return ipKind(address) === 'unusable' || JOB_ADDRESSES.has(address) || VIRTUAL_ENDPOINT_RANGE.has(address)
}

/** The rules for validating a peer's endpoints. */
export interface EndpointRules {
  /**
   * Whether loopback addresses are allowed. True only if this node itself is on loopback, as in a testnet on one
   * machine.
   */
  allowLoopback: boolean
  /** Whether this node can send to IPv6 addresses. */
  hasIpv6: boolean
  /** Prefixes of the job's own mesh besides 100.64.0.0/16, such as `fd12:…::/48`. */
  overlay?: string[]
}

/** The addresses of a peer that this node may try, in the peer's order. */
export function vetEndpoints(candidates: Endpoint[], rules: EndpointRules): Endpoint[] {
  const overlay = ipList(rules.overlay ?? [])
  const seen = new Set<string>()
  return candidates.slice(0, MAX_CANDIDATES).filter(({ address, port }) => {
    const family = isIP(address)
    const key = `${address} ${port}`
    if (family === 0 || address.includes('%') || !Number.isInteger(port) || port < 1024 || port > 65535) return false
    if (seen.has(key) || isForbidden(address) || overlay.has(address)) return false
    if (family === 6 && !rules.hasIpv6) return false
    if (ipKind(address) === 'loopback' && !rules.allowLoopback) return false
    seen.add(key)
    return true
  })
}

/** The addresses that this node advertises for tunnels. */
export interface OwnAddresses {
  /** Best first, without ports. Configured entries can be DNS names. */
  addresses: string[]
  /** Whether an interface has a public IPv4 address, meaning no NAT. Default: false. */
  isPublic?: boolean
  /** Whether peers may use loopback to reach this node. */
  onLoopback: boolean
  hasIpv6: boolean
}

/**
 * Lists configured addresses first, then public and private interface addresses. Loopback is added last, if `loopback`
 * is set or there is no other address.
 */
export function ownAddresses(
  options: { announce?: string[]; loopback?: boolean; interfaces?: ReturnType<typeof networkInterfaces> } = {}
): OwnAddresses {
  const interfaceAddresses = Object.values(options.interfaces ?? networkInterfaces())
    .flat()
    .filter((info) => info !== undefined && !info.internal)
    .map((info) => info?.address ?? '')
    .filter((address) => isIP(address) !== 0 && !isForbidden(address))
  const ranked = [
    ...interfaceAddresses.filter((address) => !isPrivate(address)),
    ...interfaceAddresses.filter(isPrivate)
  ]
  const addresses = [...new Set([...(options.announce ?? []), ...ranked])]
  const onLoopback = options.loopback ?? addresses.length === 0
  return {
    addresses: (onLoopback ? [...addresses, '127.0.0.1'] : addresses).slice(0, MAX_CANDIDATES),
    onLoopback,
    hasIpv6: addresses.some((address) => isIP(address) === 6),
    isPublic: interfaceAddresses.some((address) => isIP(address) === 4 && !isPrivate(address))
  }
}

/** Every non-public address, including loopback and VPN addresses, counts as `lan`. */
export function kindOf(address: string): 'lan' | 'public' {
  return ipKind(address) === 'public' ? 'public' : 'lan'
}

function isPrivate(address: string): boolean {
  return kindOf(address) === 'lan'
}
