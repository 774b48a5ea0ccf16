/** Samples the clocks of a few peers, soon after they connect and then every ten minutes. */
import type { Interpreter } from '../../network/interpreter/interpreter.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerRecord, PeerState } from '../../../protocol/peer.ts'

const POLL_MS = 10_000
const EVERY_MS = 600_000
/** Enough peers to tell whose clock is skewed. */
const SAMPLE_SIZE = 8

/** @returns a function that stops it */
export function watchClocks(
  interpreter: Pick<Interpreter<PeerState, PeerRecord>, 'askTime'>,
  p2p: Pick<P2p, 'peers'>
): () => void {
  /** Peers that were asked in the last ten minutes. */
  const askedAt = new Map<PeerId, number>()
  const poll = (): void => {
    const now = performance.now()
    for (const [peer, at] of askedAt) if (now - at >= EVERY_MS) askedAt.delete(peer)
    const others = p2p.peers().filter(({ peer, connected }) => connected && !askedAt.has(peer))
    for (const { peer } of others.slice(0, SAMPLE_SIZE - askedAt.size)) {
      askedAt.set(peer, now)
      interpreter.askTime(peer)
    }
  }
  const timer = setInterval(poll, POLL_MS).unref()
  return () => clearInterval(timer)
}
