/** The status of the paths between a job's members, as shown to users. */
import type * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { CandidateSchema, PairSchema } from './schema.ts'

/** The status of the connection to one other member. */
export type PairView = z.infer<typeof PairSchema>

export function usedCandidate({ used, candidates }: PairView): CandidateView | undefined {
  return used === undefined ? undefined : candidates[used]
}

/** An address by which another member may be reached. */
export type CandidateView = z.infer<typeof CandidateSchema>

export type CandidateKind = CandidateView['kind']

export type RelayLabel = Pick<CandidateView, 'relay' | 'relayName'>

/** The syntax of the `name` setting. */
const NODE_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,31}$/

/** Validates a relay's self-reported name, and omits it if it is invalid. */
export function relayNameOf(value: unknown): Pick<CandidateView, 'relayName'> {
  return typeof value === 'string' && NODE_NAME.test(value) ? { relayName: value } : {}
}

/** A relay's display name. */
export function relayDisplayName(
  { relay, relayName, address }: RelayLabel & Pick<CandidateView, 'address'>,
  nameOf: (peer: PeerId) => string
): string {
  return relayName ?? (relay === undefined ? address : nameOf(relay))
}

/** A path's summary, such as `direct, punched in 21 ms` or `relayed by kelp-puffin`. */
export function describePairPath(pair: PairView, nameOf: (peer: PeerId) => string): string {
  const used = usedCandidate(pair)
  if (pair.state === 'failed') return `no path: ${pair.why}`
  if (pair.state === 'searching' || used === undefined) return 'searching'
  const streams = pair.streams === undefined ? '' : `, streams over ${pair.streams === 'tls' ? 'TLS' : 'libp2p'}`
  if (used.kind === 'relay') return `relayed by ${relayDisplayName(used, nameOf)}${streams}`
  if (streams !== '') return `direct${streams}`
  const method = { lan: 'found in the same network', public: 'reached', mapped: 'punched' }[used.kind]
  return `direct, ${method}${pair.foundMs === undefined ? '' : ` in ${Math.max(1, Math.round(pair.foundMs))} ms`}`
}
