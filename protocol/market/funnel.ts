/** Statistics about the search for providers. */
import type { MismatchCount } from '../fit/advert.ts'
import { UDP_ADVICE } from '../fit/udp.ts'
import type { PeerId, RefusalCode } from '../messages/messages.ts'
import type { PriceRange } from '../payment/prices.ts'
import { refusalLabel } from './refusal-words.ts'
import type { RefusalExample, MismatchFields } from '../fit/mismatch.ts'

/** The `field` in a refusal from a node that is not a provider. Such nodes are left out of the counts. */
export const NO_PROVIDER_FIELD = 'offer'

/**
 * How the search for providers was narrowed down, so that a failed search can say why. All numbers count providers and
 * belong to the latest offer.
 */
export interface Funnel extends ReturnType<typeof emptyFunnel> {
  /** Matching bids from providers that cannot reach the chosen group over UDP. */
  excludedByUdp?: number
  /** An example refusal for each code. */
  examples?: Partial<Record<RefusalCode, string>>
  mismatches?: Partial<Record<RefusalCode, MismatchFields>>
  /** Matching pools. `room` is how many more providers each could start. They count as `busy` refusals. */
  pools?: Array<{ peer: PeerId; room: number; problem?: string }>
  shortfall?: Shortfall
  /** The time limit with which enough providers would run the job now, on idle units that are reserved. */
  backfillMs?: number
  /** Set by the search that gives the job its `JobSpec.prices`. */
  prices?: PriceRange[]
}

/**
 * Why a model cannot be split by layers across providers. `lackingMib` is 0 if GPU memory is not the cause. `fits`
 * names a smaller quantization that would fit.
 */
export interface Shortfall {
  lackingMib: number
  fits?: string
  why: string
}

/** The funnel before any provider is asked. */
export function emptyFunnel() {
  return {
    /** Providers known to the queried DHT nodes. */
    seen: 0,
    /** Those of them whose adverts fit. */
    matched: 0,
    /** Why the others do not fit, if fewer fit than are needed. */
    unfit: [] as readonly MismatchCount[],
    /** Providers that were sent the offer directly. */
    asked: 0,
    /** Providers that sent a bid or a refusal, including those that got the offer by gossip. */
    answered: 0,
    /** Bids that fit. */
    bids: 0,
    /** Providers that were to get the offer directly, but to which no stream could be opened. */
    unreachable: 0,
    /** Fitting bids whose versions differ from those of the chosen group, or whose group is too small. */
    excludedByVersions: 0,
    /** Fitting bids of providers that are passed over because they failed this job before. */
    excludedByFailure: 0,
    refused: {} as Partial<Record<RefusalCode, number>>
  }
}

export function refusalExample({ examples, mismatches }: Funnel, code: RefusalCode): RefusalExample {
  return { example: examples?.[code] ?? '', ...(mismatches?.[code] && { mismatch: mismatches[code] }) }
}

/** A summary for the user: `4 seen, 3 matched, 3 asked, 2 refused (1 × busy, 1 × price), 1 bid`. */
export function describeFunnel(funnel: Funnel): string {
  const refusals = Object.entries(funnel.refused)
  const total = refusals.reduce((sum, [, count]) => sum + count, 0)
  const parts = [`${funnel.seen} seen`, `${funnel.matched} matched`, `${funnel.asked} asked`]
  const unfit = funnel.unfit.map(({ code, count }) => `${count} × ${refusalLabel(code)}`)
  if (unfit.length > 0) parts.splice(2, 0, `the others do not fit (${unfit.join(', ')})`)
  if (funnel.unreachable > 0) parts.push(`${funnel.unreachable} unreachable`)
  if (total > 0)
    parts.push(`${total} refused (${refusals.map(([code, count]) => `${count} × ${refusalLabel(code)}`).join(', ')})`)
  parts.push(`${funnel.bids} ${funnel.bids === 1 ? 'bid' : 'bids'}`)
  if (funnel.excludedByVersions > 0)
    parts.push(`${funnel.excludedByVersions} excluded by Ray or Python version, or by architecture`)
  const { excludedByUdp = 0 } = funnel
  if (excludedByUdp > 0)
    parts.push(`${excludedByUdp} excluded because they cannot reach each other over UDP (${UDP_ADVICE})`)
  if (funnel.excludedByFailure > 0) parts.push(`${funnel.excludedByFailure} excluded because they failed this job`)
  const problems = (funnel.pools ?? []).flatMap(({ problem }) =>
    problem === undefined ? [] : `a pool cannot start providers: ${problem}`
  )
  return [parts.join(', '), ...problems].join('; ')
}
