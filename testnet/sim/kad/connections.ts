/**
 * The connection and dial state that one go-libp2p client keeps for the peers it queries. A connection stays open until
 * the peer closes it, so the next request needs no dial. A peer whose dial failed is in backoff for a while, and
 * requests to it fail immediately. Nodes without this state treat every request as a first contact.
 */
import type { Stream } from '../math/random.ts'
import { type ConnectionTimes, drawMs, type PeerTimes } from '../scenario/peer-times.ts'

/** The dial backoff of go-libp2p-swarm: 5 s plus 1 s times the square of the earlier failure count, up to 5 min. */
const BACKOFF_MS = 5_000
const BACKOFF_STEP_MS = 1_000
const MAX_BACKOFF_MS = 300_000

export class Connections {
  #times: PeerTimes & ConnectionTimes
  #dialLimitMs: number
  #stream: Stream
  /** Per peer: when the latest dial ends, and when its connection and its backoff expire. */
  #dialEndMs: Float64Array
  #openUntilMs: Float64Array
  #backoffUntilMs: Float64Array
  #failures: Uint16Array

  constructor(peers: number, times: PeerTimes & ConnectionTimes, dialLimitMs: number, stream: Stream) {
    this.#times = times
    this.#dialLimitMs = dialLimitMs
    this.#stream = stream
    this.#dialEndMs = new Float64Array(peers)
    this.#openUntilMs = new Float64Array(peers)
    this.#backoffUntilMs = new Float64Array(peers)
    this.#failures = new Uint16Array(peers)
  }

  /**
   * The response time of an online peer, or undefined if it is in backoff.
   * @param isSteady whether the peer stays online for the entire run
   */
  answerMs(peer: number, isSteady: boolean, nowMs: number): number | undefined {
    const { connectedMs, steadyMs, answerMs, openMs } = this.#times
    if ((this.#openUntilMs[peer] as number) > nowMs)
      return Math.max(0, (this.#dialEndMs[peer] as number) - nowMs) + drawMs(connectedMs, this.#stream)
    if ((this.#backoffUntilMs[peer] as number) > nowMs) return undefined
    const ms = drawMs(isSteady ? steadyMs : answerMs, this.#stream)
    this.#dialEndMs[peer] = nowMs + ms
    this.#openUntilMs[peer] = nowMs + ms + drawMs(openMs, this.#stream)
    this.#failures[peer] = 0
    return ms
  }

  /** How long a request to an offline peer takes to fail. */
  failMs(peer: number, nowMs: number): number {
    this.#openUntilMs[peer] = 0
    // All requests that wait for the same dial fail with it.
    const remainingMs = (this.#dialEndMs[peer] as number) - nowMs
    if (remainingMs > 0) return remainingMs
    const backoffEndMs = this.#backoffUntilMs[peer] as number
    if (backoffEndMs > nowMs) return 1
    const earlierFailures = this.#failures[peer] as number
    // Reset the failure count once a second backoff period has passed without a dial.
    const failures = nowMs > backoffEndMs + backoffMs(earlierFailures) ? 0 : earlierFailures
    const ms = Math.min(this.#dialLimitMs, drawMs(this.#times.failMs, this.#stream))
    this.#dialEndMs[peer] = nowMs + ms
    this.#backoffUntilMs[peer] = nowMs + ms + backoffMs(failures)
    this.#failures[peer] = failures + 1
    return ms
  }

  /** The `count` of these peers whose dials failed most recently. */
  lastFailed(peers: readonly number[], count: number): number[] {
    return peers.toSorted((a, b) => (this.#dialEndMs[b] as number) - (this.#dialEndMs[a] as number)).slice(0, count)
  }
}

function backoffMs(failures: number): number {
  return Math.min(MAX_BACKOFF_MS, BACKOFF_MS + BACKOFF_STEP_MS * failures * failures)
}
