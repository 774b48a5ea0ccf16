/** Samples the clocks of a few peers, soon after they connect and then every ten minutes. */
import type { Interpreter } from '../../network/interpreter/interpreter.ts'
import type { P2p } from '../../network/p2p/p2p.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerRecord, PeerState } from '../../../protocol/peer.ts'

const POLL_MS = 10_000
const RESAMPLE_MS = 600_000
/** Enough peers to tell whose clock is skewed. */
const SAMPLE_SIZE = 8

/** @returns a function that stops it */
export function watchClocks(
  interpreter: Pick<Interpreter<PeerState, PeerRecord>, 'askTime'>,
  p2p: Pick<P2p, 'peers'>
): () => void {
  /** When each peer was last sampled, for those sampled in the last ten minutes. */
  const sampledAt = new Map<PeerId, number>()
  const poll = (): void => {
    const now = performance.now()
    for (const [peer, at] of sampledAt) if (now - at >= RESAMPLE_MS) sampledAt.delete(peer)
    const unsampled = p2p.peers().filter(({ peer, connected }) => connected && !sampledAt.has(peer))
    for (const { peer } of unsampled.slice(0, SAMPLE_SIZE - sampledAt.size)) {
      sampledAt.set(peer, now)
      interpreter.askTime(peer)
    }
  }
  const timer = setInterval(poll, POLL_MS).unref()
  return () => clearInterval(timer)
}
