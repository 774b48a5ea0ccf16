/** Finds providers, and adds what this node knows of each. */
import type { PeerId, Requirements } from '../../../../protocol/messages/messages.ts'
import { allowanceAt } from '../../../../protocol/reputation/ledger.ts'
import { given } from '../../../core/given.ts'
import { type KnownProvider, knownProviders, RECEIPTS_READ } from '../../history/known-providers.ts'
import type { PastRuns } from '../../history/past-runs.ts'
import type { ProviderQueryResult, SwarmNode } from '../../node.ts'
import { shownProof } from '../../double-leases/proofs.ts'
import type { NodeParts } from '../parts.ts'
import { poolMaxOf, withPools } from '../../pool-listing.ts'

const LOOKUP_MS = 5_000

export type ProviderSearch = NonNullable<Parameters<SwarmNode['providers']>[1]>

export async function findProviders(
  parts: NodeParts,
  pastRuns: PastRuns,
  needs: Requirements,
  options: ProviderSearch
): Promise<ProviderQueryResult> {
  const { p2p, people, interpreter, clock, proofs, measured } = parts
  const timeout = AbortSignal.timeout(LOOKUP_MS)
  const signal = options.signal === undefined ? timeout : AbortSignal.any([options.signal, timeout])
  const { candidates, misfits: _, ...counts } = await p2p.lookup(needs, options.limit ?? 32, signal)
  if (options.measure === true) {
    const others = candidates.filter(({ peer, advert }) => peer !== p2p.self && poolMaxOf(advert.body) === undefined)
    await measured.meet(
      others.map(({ peer, advert }) => ({ peer, advert: advert.body })),
      options.signal ?? parts.stopping.signal
    )
  }
  const seen = options.known === true ? await seenProviders(parts, pastRuns) : undefined
  const present = candidates.filter(({ peer }) => !parts.tokens.isGone(peer))
  const providers = present.map(({ peer, advert }) => {
    const speed = measured.of(peer, advert.body.units)
    const proof = proofs.of(peer)
    return {
      peer,
      advert: advert.body,
      issuedAt: advert.issuedAt,
      self: peer === p2p.self,
      ...people.friendWith(peer),
      ...given({
        roomMs: Math.max(0, Math.round(allowanceAt(interpreter.state.standing, peer, clock.wallMs()))) || undefined,
        known: seen?.get(peer),
        broken: proof && shownProof(proof),
        measured: speed && { at: speed.at, verdict: speed.verdict, teraflops: speed.teraflops }
      })
    }
  })
  const gone = candidates.length - present.length
  return {
    providers: withPools(providers, parts.tokens.view),
    ...counts,
    seen: counts.seen - gone,
    matched: counts.matched - gone
  }
}

/** Statistics on providers from this node's own jobs. */
async function seenProviders(
  { receipts, interpreter }: NodeParts,
  pastRuns: PastRuns
): Promise<ReadonlyMap<PeerId, KnownProvider>> {
  await receipts.collect(interpreter.state)
  return await knownProviders(receipts.list({ limit: RECEIPTS_READ }), await pastRuns.all(interpreter.state.requester))
}
