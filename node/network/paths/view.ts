/** What a member of a job knows of its way to each other member, for people. */
import type * as z from 'zod'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { CandidateSchema, PairSchema } from './schema.ts'

/** The path from one member to another. */
export type PairView = z.infer<typeof PairSchema>

export function usedCandidate({ used, candidates }: PairView): CandidateView | undefined {
  return used === undefined ? undefined : candidates[used]
}

/** An address by which another member may be reached. */
export type CandidateView = z.infer<typeof CandidateSchema>

export type CandidateKind = CandidateView['kind']

/** Who a relay is. */
export type RelayLabel = Pick<CandidateView, 'relay' | 'relayName'>

/** What nodes can be called, as the setting `name` says. */
const NODE_NAME = /^[A-Za-z0-9][A-Za-z0-9._-]{0,31}$/

/** The name that a relay gives itself. Nothing if no node could have it. */
export function relayNameOf(value: unknown): Pick<CandidateView, 'relayName'> {
  return typeof value === 'string' && NODE_NAME.test(value) ? { relayName: value } : {}
}

/** What people call a relay: its name, or what `nameOf` makes of its peer id. */
export function relayWord(
  { relay, relayName, address }: RelayLabel & Pick<CandidateView, 'address'>,
  nameOf: (peer: PeerId) => string
): string {
  return relayName ?? (relay === undefined ? address : nameOf(relay))
}

/** How a pair reaches each other: `direct, punched in 21 ms`, `relayed by kelp-puffin`, or why it does not. */
export function pairWords(pair: PairView, nameOf: (peer: PeerId) => string): string {
  const used = usedCandidate(pair)
  if (pair.state === 'failed') return `no path: ${pair.why}`
  if (pair.state === 'searching' || used === undefined) return 'searching'
  const streams = pair.streams === undefined ? '' : `, streams over ${pair.streams === 'tls' ? 'TLS' : 'libp2p'}`
  if (used.kind === 'relay') return `relayed by ${relayWord(used, nameOf)}${streams}`
  if (streams !== '') return `direct${streams}`
  const how = { lan: 'found in the same network', public: 'reached', mapped: 'punched' }[used.kind]
  return `direct, ${how}${pair.foundMs === undefined ? '' : ` in ${Math.max(1, Math.round(pair.foundMs))} ms`}`
}
