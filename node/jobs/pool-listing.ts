/** Recognizes pools and their providers among the results of a search. */
import type { PeerId, ResourceAdvert } from '../../protocol/messages/messages.ts'
import { POOL_NOTE, POOL_OF_NOTE, type PoolView } from '../../protocol/pool/types.ts'
import { given } from '../core/given.ts'
import type { NodeStatus, ProviderListing } from './node.ts'
import type { TokenView } from './tokens/own-tokens.ts'

/** A pool's limit, or undefined for any other provider. */
export function poolMaxOf({ notes }: Pick<ResourceAdvert, 'notes'>): number | undefined {
  return /^\d{1,4}$/.test(notes[POOL_NOTE] ?? '') ? Number(notes[POOL_NOTE]) : undefined
}

export function ownPools(tokens: readonly TokenView[]): NodeStatus['pools'] {
  const pools = tokens
    .flatMap(({ machines }) => machines)
    .flatMap(({ peer, name, pool }) => (pool === undefined ? [] : [{ peer, name, ...pool }]))
  return pools.length === 0 ? undefined : pools
}

/** Adds `pool` and `poolOf`. Of this node's own pools, only a machine with one of its tokens can be a provider. */
export function withPools(listings: readonly ProviderListing[], tokens: readonly TokenView[]): ProviderListing[] {
  const own = new Map(tokens.flatMap(({ machines }) => machines).map((machine) => [machine.peer, machine]))
  const pools = new Set(listings.filter(({ advert }) => poolMaxOf(advert) !== undefined).map(({ peer }) => peer))
  const poolOf = ({ peer, advert }: ProviderListing): PeerId | undefined => {
    const pool = advert.notes[POOL_OF_NOTE] ?? ''
    return pools.has(pool) && !pools.has(peer) && own.has(pool) === own.has(peer) ? pool : undefined
  }
  const members = Map.groupBy(listings, poolOf)
  return listings.map((listing) => {
    const { peer, advert } = listing
    const pool = listedPool(advert, members.get(peer) ?? [], own.get(peer)?.pool)
    return { ...listing, ...given({ pool, poolOf: poolOf(listing) }) }
  })
}

function listedPool(
  advert: ResourceAdvert,
  members: readonly ProviderListing[],
  { pending, problem, starting = 0, idle = 0, busy = 0 }: Partial<PoolView> = {}
): ProviderListing['pool'] {
  const max = poolMaxOf(advert)
  if (max === undefined) return undefined
  // A search has a limit, so it may have missed some.
  const running = Math.max(members.length, idle + busy)
  const room = problem === undefined ? Math.max(0, max - running - starting) : 0
  const freeUnits = members.reduce((sum, member) => sum + member.advert.freeUnits, room * advert.units.length)
  return { max, running, freeUnits, ...given({ pending, problem }) }
}
