/** Gathers the candidate endpoints of this member's tunnel. */
import { lookup } from 'node:dns/promises'
import { isIP } from 'node:net'
import type { Endpoint } from '../../../protocol/messages/messages.ts'
import { endpointKey } from '../paths/prober.ts'
import { kindOf, MAX_CANDIDATES, type OwnAddresses } from './endpoints.ts'
import { within } from '../../core/waiting.ts'

/** How long to wait for NAT-mapped endpoints. Pings advertise those that are found later. */
const NAT_MAPPING_WAIT_MS = 100
/** The DNS timeout for announced names. */
const LOOKUP_MS = 1_000

export interface OwnEndpointOptions {
  /** The tunnel's port on this host. */
  listenPort: number
  /** The addresses that this node advertises. */
  own: OwnAddresses
  /** Pending lookups of the tunnel's NAT-mapped endpoints, best first. */
  routed: Array<Promise<Endpoint | undefined> | undefined>
}

/**
 * Returns public endpoints first, then NAT-mapped ones. Private ones come last, because different home networks often
 * use the same addresses.
 */
export async function ownEndpoints({ listenPort, own, routed }: OwnEndpointOptions): Promise<Endpoint[]> {
  const [addresses, mappedEndpoints] = await Promise.all([
    Promise.all(own.addresses.map(resolveName)),
    Promise.all(routed.map(async (found) => found && (await within(NAT_MAPPING_WAIT_MS, found))))
  ])
  const endpoints = addresses.flat().map((address) => ({ address, port: listenPort }))
  const publicEndpoints = endpoints.filter(({ address }) => kindOf(address) === 'public')
  const ranked = [...publicEndpoints, ...mappedEndpoints.filter((one) => one !== undefined), ...endpoints]
  return [...new Map(ranked.map((endpoint) => [endpointKey(endpoint), endpoint])).values()].slice(0, MAX_CANDIDATES)
}

/** Resolves a DNS name, with an empty result on failure. An IP address is returned unchanged. */
async function resolveName(name: string): Promise<string[]> {
  if (isIP(name) !== 0) return [name]
  const found = lookup(name, { all: true }).then(
    (all) => all.map(({ address }) => address),
    () => []
  )
  return (await within(LOOKUP_MS, found)) ?? []
}
