/**
 * Plans emulated home networks. A bridge stands in for the internet. Public nodes attach to it directly, and each home
 * is a NAT router with hosts behind it. All homes use the same private addresses, as real ones do.
 */
import type { Delays } from './cable.ts'
import { type NetworkPlan, type NetworkHost, hostBridgePort, routerPort } from './network.ts'
import type { Nat, Router } from './router.ts'

/** The NAT types of a network: one type for all homes, `mixed` (one hard NAT, the rest easy), or `open` (no NAT). */
export type NatMix = Nat | 'mixed' | 'open'
export const NAT_MIXES: readonly NatMix[] = ['easy', 'hard', 'mixed', 'blocked', 'open']

/** The NAT type of each home. In a mixed network, the first home has the hard NAT. */
export function natsOf(mix: NatMix, homes: number): Array<Nat | 'open'> {
  return Array.from({ length: homes }, (_, index) => (mix !== 'mixed' ? mix : index === 0 ? 'hard' : 'easy'))
}

/** Options for a set of emulated home networks. `Line` is the set of NAT types that a home may have. */
export interface HomesOptions<Line = Nat> {
  /** The NAT type of each home. */
  homes: readonly Line[]
  /** The number of hosts per home: one number for all homes, or one for each. Default: 1. */
  hosts?: number | readonly number[]
  publicNodes: number
  /** The bandwidth of each uplink to the internet, in each direction. */
  rateMbits?: number
  /**
   * The one-way delay between two uplinks, which are numbered homes first, then public nodes. Called once per pair,
   * with the lower number first. Default: no delay.
   */
  delayMs?: (uplink: number, other: number) => number
}

/**
 * Plans the network. Its `places` list the hosts of each home in order, then the public nodes. An `open` home has no
 * router, and its single host has the public address.
 */
export function planHomes(id: string, options: HomesOptions<Nat | 'open'>): NetworkPlan {
  const { homes, hosts = 1, publicNodes, rateMbits, delayMs } = options
  const routers: Router[] = []
  const homeHosts = homes.flatMap((nat, index): Array<Omit<NetworkHost, 'namespace'>> => {
    if (nat === 'open') return [{ address: publicAddress(index) }]
    const router = routers.push({ namespace: `swt-${id}-r${routers.length}`, address: publicAddress(index), nat }) - 1
    const length = typeof hosts === 'number' ? hosts : (hosts[index] ?? 1)
    return Array.from({ length }, (_, host) => ({ address: `192.168.1.${10 + host}`, router }))
  })
  const publicHosts = Array.from({ length: publicNodes }, (_, index) => ({
    address: publicAddress(homes.length + index)
  }))
  const places = [...homeHosts, ...publicHosts].map(
    (place, index): NetworkHost => ({ namespace: `swt-${id}-n${index}`, ...place })
  )
  const network: NetworkPlan = { id, bridge: `swt-${id}-br`, places, routers }
  if (rateMbits !== undefined) network.rateMbits = rateMbits
  if (delayMs !== undefined) network.delays = planDelays(network, homes.length + publicNodes, delayMs)
  return network
}

/** The delay between two uplinks is applied on the cable of the one with the lower number. */
function planDelays(
  { places, routers = [] }: NetworkPlan,
  uplinkCount: number,
  delayMs: (uplink: number, other: number) => number
): Record<string, Delays> {
  const ports = [
    ...routers.map(({ address }, index) => ({ address, port: routerPort(index) })),
    ...places.flatMap(({ address, router }, index) =>
      router === undefined ? [{ address, port: hostBridgePort(index) }] : []
    )
  ]
  return Object.fromEntries(
    ports.map(({ address, port }) => {
      const uplink = Number(address.split('.')[1])
      const others = Array.from({ length: uplinkCount - uplink - 1 }, (_, index) => uplink + 1 + index)
      return [port, Object.fromEntries(others.map((other) => [other, delayMs(uplink, other)]))]
    })
  )
}

/**
 * Public addresses exist only inside the network's namespaces. Each uplink has its own /16, as if it had its own ISP.
 */
function publicAddress(uplink: number): string {
  return `45.${uplink}.0.1`
}

/** The next public address that an uplink gets when its address changes. */
export function nextAddress(address: string): string {
  const [a, b, c = '0', d = '0'] = address.split('.')
  const next = ((Number(c) << 8) + Number(d) + 1) & 0xffff || 1
  return [a, b, next >> 8, next & 255].join('.')
}
