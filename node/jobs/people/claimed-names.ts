/** Anybody can claim any name, so commands do not act on one. They print who claims it, and what to run. */
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { nameKey } from '../../core/text/only.ts'
import { SHOWN_ID_CHARS } from '../../core/text/peer-id.ts'

const MAX_CHOICES = 5

export type ClaimedName = readonly [peer: PeerId, name: string]

/** The peers that claim a name, or whose IDs end with it. */
export function claimantsOf(text: string, claims: readonly ClaimedName[]): PeerId[] {
  // Tables show `…ID` or `"NAME" (unverified, …ID)`.
  const key = nameKey(/…(\w+)\)?$/.exec(text)?.[1] ?? text)
  const isMatch = ([peer, name]: ClaimedName): boolean =>
    (name !== '' && nameKey(name) === key) || (key.length >= SHOWN_ID_CHARS && nameKey(peer).endsWith(key))
  return [...new Set(claims.filter(isMatch).map(([peer]) => peer))]
}

/** Undefined if nobody claims the name. @param step what to do with a peer ID, such as `run: swarm ban` */
export function claimAdvice(claimants: readonly PeerId[], step: string): string | undefined {
  const choices = claimants.slice(0, MAX_CHOICES).map((peer) => `${step} ${peer}`)
  if (claimants.length === 0) return undefined
  return claimants.length === 1
    ? `one machine goes by this name, which is not verified; if you mean it, ${choices.join('')}`
    : `${claimants.length} machines go by this name, which is not verified; ask for the peer ID, then ${choices.join(', or ')}`
}
