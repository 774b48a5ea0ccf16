/** Recognizes pools and their providers among the results of a search. */
import type { PeerId, ResourceAdvert } from '../../protocol/messages/messages.ts'
import { POOL_NOTE, POOL_OF_NOTE, type PoolView } from '../../protocol/pool/types.ts'
import { omitUndefined } from '../core/given.ts'
import type { NodeStatus, ProviderListing } from './node.ts'
import type { TokenView } from './tokens/own-tokens.ts'

/**
 * A pool's maximum number of providers, read from its advert (its resource announcement). Undefined if the advert is
 * not a pool's.
 */
export function poolMaxOf({ notes }: Pick<ResourceAdvert, 'notes'>): number | undefined {
  return /^\d{1,4}$/.test(notes[POOL_NOTE] ?? '') ? Number(notes[POOL_NOTE]) : undefined
}

export function ownPools(tokens: readonly TokenView[]): NodeStatus['pools'] {
  const pools = tokens
    .flatMap(({ machines }) => machines)
    .flatMap(({ peer, name, pool }) => (pool === undefined ? [] : [{ peer, name, ...pool }]))
  return pools.length === 0 ? undefined : pools
}

/**
 * Adds `pool` and `poolOf` to listings. A provider counts toward one of this node's own pools only if it holds one of
 * this node's tokens.
 */
export function withPools(listings: readonly ProviderListing[], tokens: readonly TokenView[]): ProviderListing[] {
  const tokenMachines = new Map(tokens.flatMap(({ machines }) => machines).map((machine) => [machine.peer, machine]))
  const pools = new Set(listings.filter(({ advert }) => poolMaxOf(advert) !== undefined).map(({ peer }) => peer))
  const poolOf = ({ peer, advert }: ProviderListing): PeerId | undefined => {
    const pool = advert.notes[POOL_OF_NOTE] ?? ''
    return pools.has(pool) && !pools.has(peer) && tokenMachines.has(pool) === tokenMachines.has(peer) ? pool : undefined
  }
  const members = Map.groupBy(listings, poolOf)
  return listings.map((listing) => {
    const { peer, advert } = listing
    const pool = listedPool(advert, members.get(peer) ?? [], tokenMachines.get(peer)?.pool)
    return { ...listing, ...omitUndefined({ pool, poolOf: poolOf(listing) }) }
  })
}

function listedPool(
  advert: ResourceAdvert,
  members: readonly ProviderListing[],
  { pending, problem, starting = 0, idle = 0, busy = 0 }: Partial<PoolView> = {}
): ProviderListing['pool'] {
  const max = poolMaxOf(advert)
  if (max === undefined) return undefined
  // A search is limited, so it may have missed some of the pool's providers.
  const running = Math.max(members.length, idle + busy)
  const spareSlots = problem === undefined ? Math.max(0, max - running - starting) : 0
  const freeUnits = members.reduce((sum, member) => sum + member.advert.freeUnits, spareSlots * advert.units.length)
  return { max, running, freeUnits, ...omitUndefined({ pending, problem }) }
}
