/** Non-public address ranges, which jobs can never reach. */
import { BlockList, isIPv4 } from 'node:net'

/**
 * IPv4 ranges that are local or reserved (RFC 6890). In order: "this" network, private use, shared (CGNAT, and the
 * jobs' mesh), loopback, link-local (cloud metadata), private use, protocol assignments, private use, benchmarking (the
 * links between jobs and their host), multicast, and reserved including broadcast. Documentation ranges are not routed,
 * and are omitted.
 */
export const FORBIDDEN_RANGES = [
  '0.0.0.0/8',
  '10.0.0.0/8',
  '100.64.0.0/10',
  '127.0.0.0/8',
  '169.254.0.0/16',
  '172.16.0.0/12',
  '192.0.0.0/24',
  '192.168.0.0/16',
  '198.18.0.0/15',
  '224.0.0.0/4',
  '240.0.0.0/4'
] as const

/**
 * Returns a predicate for the addresses that a job may reach.
 * @param extraRanges additional forbidden ranges: this host's own networks, as `ADDRESS/BITS` or single addresses
 */
export function publicAddressTest(extraRanges: readonly string[] = []): (address: string) => boolean {
  const list = new BlockList()
  for (const range of [...FORBIDDEN_RANGES, ...extraRanges]) {
    const [address = '', bits = '32'] = range.split('/')
    list.addSubnet(address, Number(bits), 'ipv4')
  }
  return (address) => isIPv4(address) && !list.check(address, 'ipv4')
}
