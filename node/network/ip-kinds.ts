/** Classifies IP addresses and matches them against CIDR ranges. */
import { BlockList, isIP } from 'node:net'

/**
 * - `overlay`: used by job meshes, VPNs and carrier-grade NAT (100.64.0.0/10 and IPv6 ULAs)
 * - `unusable`: unspecified, link-local, multicast, reserved, IPv4-mapped and NAT64 addresses
 */
export type IpKind = 'overlay' | 'unusable' | 'loopback' | 'private' | 'public'

/** Uses one `BlockList` per address family, because a mixed one matches every IPv4 address against ::ffff:0:0/96. */
export interface IpList {
  has: (ip: string) => boolean
}

export function ipList(cidrs: readonly string[]): IpList {
  const families = { ipv4: new BlockList(), ipv6: new BlockList() }
  for (const cidr of cidrs) {
    const [address = '', bits = '0'] = cidr.split('/')
    families[family(address)].addSubnet(address, Number(bits), family(address))
  }
  return { has: (ip) => families[family(ip)].check(ip, family(ip)) }
}

function family(ip: string): 'ipv4' | 'ipv6' {
  return isIP(ip) === 6 ? 'ipv6' : 'ipv4'
}

const UNUSABLE = '0.0.0.0/8 169.254.0.0/16 224.0.0.0/3 ::/128 ::ffff:0:0/96 64:ff9b::/96 fe80::/10 ff00::/8'.split(' ')
const KINDS: ReadonlyArray<readonly [kind: IpKind, list: IpList]> = [
  ['overlay', ipList(['100.64.0.0/10', 'fc00::/7'])],
  ['loopback', ipList(['127.0.0.0/8', '::1/128'])],
  ['private', ipList(['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '198.18.0.0/15'])],
  ['unusable', ipList(UNUSABLE)]
]

export function ipKind(ip: string): IpKind {
  return KINDS.find(([, list]) => list.has(ip))?.[0] ?? 'public'
}

/** Addresses of jobs' meshes in 100.64.0.0/10. */
export const JOB_ADDRESSES: IpList = ipList(['100.64.0.0/16'])
