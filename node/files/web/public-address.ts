/** The addresses at which this node reaches hosts that its owner has not chosen. */
import { BlockList, isIP, isIPv4, type LookupFunction } from 'node:net'
import type { LookupAddress } from 'node:dns'
import { lookup as systemLookup } from 'node:dns/promises'
import { BlobError, BlobErrorCode } from '../blob/errors.ts'
import { publicAddressTest } from '../../machine/privileged/egress/egress-ranges.ts'
import { isInOwnNetwork } from '../../machine/egress/own-networks.ts'

const isPublic4 = publicAddressTest()
/** Global unicast, without tunnels that lead to addresses of the older internet. */
const global6 = new BlockList()
global6.addSubnet('2000::', 3, 'ipv6')
const tunnels6 = new BlockList()
tunnels6.addSubnet('2001::', 32, 'ipv6')
tunnels6.addSubnet('2002::', 16, 'ipv6')

/** Whether an address is on the internet, and not one of this machine, of its networks, or of its cloud's metadata. */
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
 * A `lookup` for connections that finds public addresses alone. The connection goes to what it found, so a name cannot
 * change its address in between.
 */
export function publicLookup(
  find: (host: string) => Promise<LookupAddress[]> = async (host) => await systemLookup(host, { all: true }),
  isAllowed: (address: string) => boolean = isPublicAddress
): LookupFunction {
  return (host, { all }, callback) => {
    find(host).then(
      (found) => {
        const right = found.filter(({ address }) => isAllowed(address))
        const [first] = right
        if (first === undefined) callback(notPublic(host), [])
        else if (all === true) callback(null, right)
        else callback(null, first.address, first.family)
      },
      (error: Error) => callback(error, [])
    )
  }
}

/** Asking again would not help. */
export function notPublic(host: string): Error {
  return new BlobError(BlobErrorCode.refused, `it points to ${host}, which is not a public address`)
}
