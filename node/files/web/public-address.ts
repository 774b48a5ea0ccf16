/** SSRF protection: hosts that the node's owner did not choose may be reached only at public addresses. */
import { BlockList, isIP, isIPv4, type LookupFunction } from 'node:net'
import type { LookupAddress } from 'node:dns'
import { lookup as systemLookup } from 'node:dns/promises'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { publicAddressTest } from '../../machine/privileged/egress/egress-ranges.ts'
import { isInOwnNetwork } from '../../machine/egress/own-networks.ts'

const isPublic4 = publicAddressTest()
/** Global unicast addresses, excluding the tunnel ranges (Teredo, 6to4) that lead to IPv4 addresses. */
const global6 = new BlockList()
global6.addSubnet('2000::', 3, 'ipv6')
const tunnels6 = new BlockList()
tunnels6.addSubnet('2001::', 32, 'ipv6')
tunnels6.addSubnet('2002::', 16, 'ipv6')

/**
 * Whether an address is on the internet, rather than on this machine, its local networks or its cloud's metadata
 * service.
 */
export function isPublicAddress(address: string): boolean {
  return isGlobalAddress(address) && !isInOwnNetwork(address)
}

/** Whether an address is outside the ranges that are private everywhere. */
export function isGlobalAddress(address: string): boolean {
  if (isIPv4(address)) return isPublic4(address)
  const mapped = /^::ffff:([\d.]+)$/i.exec(address)?.[1]
  if (mapped !== undefined) return isPublic4(mapped)
  return isIP(address) === 6 && global6.check(address, 'ipv6') && !tunnels6.check(address, 'ipv6')
}

/**
 * A DNS `lookup` that returns only public addresses. The connection uses the checked address, which prevents DNS
 * rebinding.
 */
export function publicLookup(
  resolveHost: (host: string) => Promise<LookupAddress[]> = async (host) => await systemLookup(host, { all: true }),
  isAllowed: (address: string) => boolean = isPublicAddress
): LookupFunction {
  return (host, { all }, callback) => {
    resolveHost(host).then(
      (found) => {
        const allowed = found.filter(({ address }) => isAllowed(address))
        const [first] = allowed
        if (first === undefined) callback(notPublic(host), [])
        else if (all === true) callback(null, allowed)
        else callback(null, first.address, first.family)
      },
      (error: Error) => callback(error, [])
    )
  }
}

/** Uses the code `refused`, because a retry would not help. */
export function notPublic(host: string): Error {
  return new BlobError(BlobErrorCode.refused, `it points to ${host}, which is not a public address`)
}
