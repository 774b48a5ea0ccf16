/** Resolves `/dnsaddr/example.org` bootstrap addresses through DNS TXT records. */
import { resolveTxt } from 'node:dns/promises'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'

/** Limits on the addresses per name, and on recursion. */
const MAX_ADDRESSES = 64
const MAX_DEPTH = 3

export type ResolveTxt = (name: string) => Promise<string[][]>

/** The domain of a `/dnsaddr` multiaddr. Undefined for other addresses. */
export function dnsaddrDomain(address: Multiaddr): string | undefined {
  return address.getComponents().find(({ name }) => name === 'dnsaddr')?.value
}

/**
 * Resolves a `/dnsaddr` recursively, filtered by its peer ID if it has one. Results are not cached, so that bootstrap
 * nodes can be replaced. Rejects if the name does not resolve.
 */
export async function resolveDnsaddr(
  address: Multiaddr,
  resolve: ResolveTxt = resolveTxt,
  depth = 0
): Promise<Multiaddr[]> {
  const name = dnsaddrDomain(address)
  if (name === undefined) return [address]
  if (depth >= MAX_DEPTH) return []
  const peer = address.getComponents().find((part) => part.name === 'p2p')?.value
  const texts = (await resolve(`_dnsaddr.${name}`)).map((parts) => parts.join(''))
  const listed = texts
    .flatMap((text) => /^dnsaddr=(.+)$/.exec(text.trim())?.[1] ?? [])
    .flatMap(readAddress)
    .slice(0, MAX_ADDRESSES)
  const found = await Promise.all(listed.map((one) => resolveDnsaddr(one, resolve, depth + 1).catch(() => [])))
  return found
    .flat()
    .filter((one) => peer === undefined || one.toString().endsWith(`/p2p/${peer}`))
    .slice(0, MAX_ADDRESSES)
}

/** Parses an untrusted multiaddr, for `flatMap`: an invalid one gives an empty array. */
export function readAddress(text: string): Multiaddr[] {
  try {
    return [multiaddr(text)]
  } catch {
    return []
  }
}
