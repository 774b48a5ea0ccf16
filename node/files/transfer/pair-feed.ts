/**
 * A live feed of a member's network paths to the other members. A pair is this member's connection to one other member,
 * and its candidates are the addresses that were tried for it. The job's requester subscribes to the feed and shows it
 * to the user, so the requester must treat the data as untrusted.
 */
import { setTimeout as delay } from 'node:timers/promises'
import * as z from 'zod'
import { ProgressNotifier } from '../../core/changes.ts'
import { type CandidateView, type PairView, relayNameOf, usedCandidate } from '../../network/paths/view.ts'

/** Path changes come in bursts while the job's network is set up. They are batched for this long. */
const BATCH_MS = 250

const MAX_PAIRS = 256
const MAX_CANDIDATES = 16
const MAX_TEXT = 200

export class PairFeed {
  #pairs: readonly PairView[] = []
  /** Wakes the readers when `tell` is called. */
  readonly #updates = new ProgressNotifier()

  /** Replaces the current state and notifies readers. */
  publish(pairs: readonly PairView[]): void {
    this.#pairs = pairs.slice(0, MAX_PAIRS).map(limitCandidates)
    this.#updates.tell()
  }

  /** Ends the feed. Readers still get the last state. */
  end(): void {
    this.#updates.end()
  }

  /** Yields the current state, and again after each change, until the feed ends or the signal aborts. */
  async *read(signal: AbortSignal): AsyncGenerator<readonly PairView[]> {
    for await (const _ of this.#updates.read(signal)) {
      const pairs = this.#pairs
      yield pairs
      if (!this.#updates.isOver) await delay(BATCH_MS, undefined, { signal }).catch(() => {})
    }
  }
}

/** Truncates the candidate list, but keeps the candidate in use. Its index, `used`, may be beyond the limit. */
function limitCandidates(pair: PairView): PairView {
  if (pair.candidates.length <= MAX_CANDIDATES) return pair
  const inUse = usedCandidate(pair)
  const others = pair.candidates.filter((each) => each !== inUse)
  const candidates = [...(inUse === undefined ? [] : [inUse]), ...others].slice(0, MAX_CANDIDATES)
  const { used: _, ...rest } = pair
  return { ...rest, candidates, ...(inUse === undefined ? {} : { used: 0 }) }
}

const PEER = z.string().regex(/^[1-9A-HJ-NP-Za-km-z]{1,80}$/)
const TEXT = z.string().transform((text) => text.slice(0, MAX_TEXT))
/** Rounded to two decimals, which is enough for display and keeps events short. */
const NUMBER = z
  .number()
  .min(0)
  .transform((value) => Math.round(value * 100) / 100)
const CANDIDATE = z.object({
  kind: z.enum(['lan', 'public', 'mapped', 'relay']),
  address: TEXT,
  port: NUMBER.catch(0),
  relay: PEER.optional().catch(undefined),
  relayName: z.unknown().optional(),
  rttMs: NUMBER.optional().catch(undefined),
  loss: NUMBER.optional().catch(undefined),
  mtu: NUMBER.optional().catch(undefined)
})
const PAIR = z.object({
  peer: PEER,
  state: z.enum(['searching', 'up', 'failed']),
  foundMs: NUMBER.optional().catch(undefined),
  receiveMbps: NUMBER.optional().catch(undefined),
  used: z.number().catch(-1),
  why: TEXT.catch(''),
  streams: z.enum(['tls', 'libp2p']).optional().catch(undefined),
  mtu: NUMBER.catch(0),
  candidates: z.array(z.unknown()).catch([])
})

/** Validates a member's report, and drops its invalid entries. */
export function checkPairs(value: unknown): PairView[] {
  const entries = Array.isArray(value) ? value.slice(0, MAX_PAIRS) : []
  return entries
    .flatMap((each) => PAIR.safeParse(each).data ?? [])
    .map(({ used, ...pair }) => {
      const checked = pair.candidates.slice(0, MAX_CANDIDATES).map(checkCandidate)
      const candidates = checked.filter((candidate) => candidate !== undefined)
      const inUse = candidates.indexOf(checked[used]!)
      return { ...pair, candidates, ...(inUse < 0 ? {} : { used: inUse }) }
    })
}

function checkCandidate(value: unknown): CandidateView | undefined {
  const { relayName, ...candidate } = CANDIDATE.safeParse(value).data ?? {}
  return 'kind' in candidate ? { ...candidate, ...relayNameOf(relayName) } : undefined
}
