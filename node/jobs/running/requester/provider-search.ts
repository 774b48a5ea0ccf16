/**
 * Searches for providers, and annotates each with this node's own records of it: `roomMs` is the GPU time that this
 * node can use there with priority over strangers, `known` has statistics from past jobs, `broken` is a proof that it
 * leased a unit twice at once, and `measured` is its benchmark result.
 */
import { advertMismatch, areEnough } from '../../../../protocol/fit/advert.ts'
import {
  NO_REQUIREMENTS,
  type PeerId,
  type Requirements,
  type ResourceAdvert
} from '../../../../protocol/messages/messages.ts'
import { allowanceAt } from '../../../../protocol/reputation/ledger.ts'
import { omitUndefined } from '../../../core/given.ts'
import { type KnownProvider, knownProviders, MAX_RECENT_RECEIPTS } from '../../history/known-providers.ts'
import type { PastRuns } from '../../history/past-runs.ts'
import type { ProviderQueryResult, SwarmNode } from '../../node.ts'
import { toProofView } from '../../double-leases/proofs.ts'
import type { NodeParts } from '../parts.ts'
import { poolMaxOf, withPools } from '../../pool-listing.ts'

const LOOKUP_TIMEOUT_MS = 5_000
/** A sample only estimates how many providers match, so a search reads at least this many, if there are any. */
const MIN_COUNTED = 512

export type ProviderSearch = NonNullable<Parameters<SwarmNode['providers']>[1]>

export async function findProviders(
  parts: NodeParts,
  pastRuns: PastRuns,
  needs: Requirements,
  options: ProviderSearch
): Promise<ProviderQueryResult> {
  const { p2p, people, interpreter, clock, proofs, measured } = parts
  const timeout = AbortSignal.timeout(LOOKUP_TIMEOUT_MS)
  const signal = options.signal === undefined ? timeout : AbortSignal.any([options.signal, timeout])
  const { limit = 32 } = options
  const { candidates: all, misfits: _, ...counts } = await p2p.lookup(needs, Math.max(limit, MIN_COUNTED), signal)
  const candidates = all.slice(0, limit)
  if (options.measure === true) {
    const benchmarkTargets = candidates.filter(
      ({ peer, advert }) => peer !== p2p.self && poolMaxOf(advert.body) === undefined
    )
    await measured.measureNew(
      benchmarkTargets.map(({ peer, advert }) => ({ peer, advert: advert.body })),
      options.signal ?? parts.stopping.signal
    )
  }
  const stats = options.known === true ? await providerStats(parts, pastRuns) : undefined
  const presentCandidates = candidates.filter(({ peer }) => !parts.tokens.isGone(peer))
  const providers = presentCandidates.map(({ peer, advert }) => {
    const speed = measured.of(peer, advert.body.units)
    const proof = proofs.of(peer)
    return {
      peer,
      advert: advert.body,
      issuedAt: advert.issuedAt,
      self: peer === p2p.self,
      ...people.friendWith(peer),
      ...omitUndefined({
        roomMs: Math.max(0, Math.round(allowanceAt(interpreter.state.standing, peer, clock.wallMs()))) || undefined,
        known: stats?.get(peer),
        broken: proof && toProofView(proof),
        measured: speed && { at: speed.at, verdict: speed.verdict, teraflops: speed.teraflops }
      })
    }
  })
  const goneCount = candidates.length - presentCandidates.length
  return {
    providers: withPools(providers, parts.tokens.view),
    ...counts,
    seen: counts.seen - goneCount,
    matched: counts.matched - goneCount
  }
}

/** Whether enough arm64 providers fit a job with an image from this registry, and too few x86-64 ones do. */
export function fitsOnlyArm(
  adverts: ResourceAdvert[],
  requested: Partial<Requirements> | undefined,
  host: string
): boolean {
  const hasEnough = (arch: string): boolean => {
    const image = { list: '', sizeBytes: 0, diskBytes: 0, host, arch }
    const needs = { ...NO_REQUIREMENTS, ...requested, ray: '', python: '', image }
    const fitting = adverts.filter((advert) => advertMismatch(needs, advert) === undefined)
    if (needs.totalGpus !== undefined) return areEnough(needs, fitting)
    return fitting.reduce((sum, advert) => sum + (poolMaxOf(advert) ?? 1), 0) >= needs.nodes
  }
  return !hasEnough('x64') && hasEnough('arm64')
}

/** Statistics on providers from this node's own jobs. */
async function providerStats(
  { receipts, interpreter }: NodeParts,
  pastRuns: PastRuns
): Promise<ReadonlyMap<PeerId, KnownProvider>> {
  await receipts.collect(interpreter.state)
  return await knownProviders(
    receipts.list({ limit: MAX_RECENT_RECEIPTS }),
    await pastRuns.all(interpreter.state.requester)
  )
}
