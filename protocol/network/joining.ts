/**
 * Bootstraps a node and maintains its connection count. It does no IO: `node/network/p2p/joining/joiner.ts` or a
 * simulator supplies events and the time, and runs the effects.
 *
 * A node without connections queries all discovery sources at once, since any may be dead or full of junk. It dials in
 * parallel until it has connections in three different IP networks, so that no single operator can eclipse it. It then
 * grows slowly to the target count.
 */
import type { Moment } from '../state-machine.ts'
import type { PeerId } from '../messages/messages.ts'
import { type Candidate, Candidates, type Target } from './joining-candidates.ts'

/** The dial concurrency. A dial pending after `DIAL_SLOT_MS` continues, but counts only toward `MAX_DIALS`. */
const DIAL_SLOTS = 16
const DIAL_SLOT_MS = 1000
const MAX_DIALS = 32
/** Dial timeouts. A live node responds well within the first. Retries and configured peers get the second. */
const FIRST_DIAL_MS = 3000
const LATER_DIAL_MS = 10_000
/** A node has joined once it has connections in this many IP networks. */
const MIN_JOINED_NETWORKS = 3
/** The maximum number of dials in each round of growing toward the target count. */
const MAX_DIALS_PER_GROWTH_ROUND = 8
/** The interval between unsuccessful rounds doubles, up to this multiple of `fillEveryMs`. */
const MAX_GROWTH_BACKOFF_FACTOR = 16
/** The backoff range for querying remote sources, which puts load on other machines. */
const MIN_QUERY_BACKOFF_MS = 15_000
const MAX_QUERY_BACKOFF_MS = 600_000
/** How long a node avoids a full peer that referred it elsewhere. */
const AVOID_FULL_PEER_MS = 600_000

export interface SourcePlan {
  name: string
  /**
   * Whether querying it puts no load on other machines. Such a source is also used when the node merely wants more
   * connections.
   */
  isLocal?: boolean
  /** The source is queried only if the node still has no connection after this delay. */
  delayMs?: number | undefined
  /** The source is not queried before every known address has failed once. */
  isLastResort?: boolean | undefined
}

/** Tuning values from the node's profile. */
export interface JoiningOptions {
  joinBackoffMs: number
  joinBackoffMaxMs: number
  /** The interval between rounds of growing toward `wantedConnections`. */
  fillEveryMs: number
  wantedConnections: number
}

export type JoiningInput =
  | { type: 'found'; source: string; candidates: readonly Candidate[] }
  /** A connection was opened. `isReached` means that this node dialed the peer directly, without a relay. */
  | { type: 'linked'; peer: PeerId; network: string; isReached: boolean }
  | { type: 'unlinked'; peer: PeerId }
  /** A dial has succeeded. The same connection is also reported as `linked`. */
  | { type: 'reached'; key: string; peer: PeerId }
  | { type: 'failed'; key: string; reason: string }
  /** A connected peer is busy and has referred this node to others. */
  | { type: 'sentOn'; peer: PeerId }
  /** The timer for `dueAtMs` has fired. */
  | { type: 'time' }

export type JoiningEffect =
  | { type: 'ask'; source: string }
  | { type: 'dial'; candidate: Candidate; limitMs: number }
  /** Remember this peer, because it is reachable. */
  | { type: 'keep'; peer: PeerId }
  /** Lower this peer's score, because it does not respond while others do. */
  | { type: 'doubt'; peer: PeerId }

/** The peer through which a node joined. `source` is empty for an inbound connection. */
export interface EntryPeer {
  peer: PeerId
  source: string
}

interface Source extends SourcePlan {
  askAtMs: number
  pauseMs: number
}

export class Joining {
  /** When the caller must next send a `time` input. */
  dueAtMs = 0
  /** The first connection since the node last had none. */
  entry: EntryPeer | undefined
  /** When the node lost its last connection. Undefined while it has one. */
  aloneSinceMs: number | undefined
  #options: JoiningOptions
  #sources: Source[]
  #candidates = new Candidates()
  /** The IP network of each connected peer. */
  #connections = new Map<PeerId, string>()
  #nextGrowthRoundAtMs = 0
  #growthPauseMs: number
  /** The dials left in this round. */
  #growthDialsLeft = 0
  /** Peers that failed while this node had no connection. They are not penalized yet, as its own uplink may be down. */
  #failedWhileAlone = new Set<PeerId>()

  constructor(sources: readonly SourcePlan[], options: JoiningOptions) {
    this.#options = options
    this.#growthPauseMs = options.fillEveryMs
    this.#sources = sources.map((source) => ({ ...source, askAtMs: 0, pauseMs: 0 }))
  }

  /** The number of peers, or addresses without a known peer, whose last dial failed. */
  get failed(): number {
    const failed = this.#candidates.all().filter(({ failures }) => failures > 0)
    return new Set(failed.map(({ peer, candidate }) => peer ?? candidate.key)).size
  }

  /** The configured bootstrap nodes that are not connected, with the reason for the last failed dial. */
  missing(): Target[] {
    return this.#candidates
      .all()
      .filter((target) => target.isPinned && target.failures > 0 && !this.#isConnected(target))
  }

  /** Whether a peer is a configured bootstrap node. */
  isPinned(peer: PeerId): boolean {
    return [...this.#candidates.pinned()].some((target) => target.peer === peer)
  }

  handle(input: JoiningInput, moment: Pick<Moment, 'monoMs' | 'rng'>): JoiningEffect[] {
    const { monoMs: nowMs } = moment
    const effects: JoiningEffect[] = []
    if (this.#connections.size === 0 && this.aloneSinceMs === undefined) this.#onDisconnected(nowMs)
    if (input.type === 'found') for (const one of input.candidates) this.#candidates.add(input.source, one)
    else if (input.type === 'linked') effects.push(...this.#onConnected(input))
    else if (input.type === 'unlinked') this.#onConnectionClosed(input.peer, nowMs)
    else if (input.type === 'reached') this.#onDialSucceeded(input.key, input.peer)
    else if (input.type === 'failed') effects.push(...this.#onDialFailed(input.key, input.reason, moment))
    else if (input.type === 'sentOn') this.#avoid(input.peer, nowMs)
    effects.push(...this.#querySources(nowMs), ...this.#dial(nowMs))
    this.dueAtMs = this.#nextMs(nowMs)
    return effects
  }

  get #hasJoined(): boolean {
    return (
      this.#connections.size >= MIN_JOINED_NETWORKS && new Set(this.#connections.values()).size >= MIN_JOINED_NETWORKS
    )
  }

  get #isFull(): boolean {
    return this.#connections.size >= this.#options.wantedConnections
  }

  /** Whether an address is being dialed that has not failed since the node lost its last connection. */
  get #hasFirstDials(): boolean {
    const { aloneSinceMs = 0 } = this
    return this.#candidates
      .all()
      .some(({ dialledAtMs, failedAtMs = -Infinity }) => dialledAtMs !== undefined && failedAtMs < aloneSinceMs)
  }

  #isConnected({ peer }: Target): boolean {
    return peer !== undefined && this.#connections.has(peer)
  }

  #onConnectionClosed(peer: PeerId, nowMs: number): void {
    if (!this.#connections.delete(peer)) return
    this.#growthPauseMs = this.#options.fillEveryMs
    this.#nextGrowthRoundAtMs = Math.min(this.#nextGrowthRoundAtMs, nowMs + this.#options.joinBackoffMs)
    if (this.#connections.size === 0) this.#onDisconnected(nowMs)
  }

  /** Retries everything after losing all connections, because the host may have moved to another network. */
  #onDisconnected(nowMs: number): void {
    this.aloneSinceMs = nowMs
    this.entry = undefined
    this.#nextGrowthRoundAtMs = nowMs
    this.#candidates.resetBackoffs()
    for (const source of this.#sources) {
      const { isLocal, delayMs = 0, askAtMs } = source
      source.askAtMs = Math.max(isLocal ? 0 : askAtMs, nowMs + delayMs)
    }
  }

  #onConnected({ peer, network, isReached }: Extract<JoiningInput, { type: 'linked' }>): JoiningEffect[] {
    this.#connections.set(peer, network)
    this.#growthPauseMs = this.#options.fillEveryMs
    this.#failedWhileAlone.delete(peer)
    this.aloneSinceMs = undefined
    this.entry ??= { peer, source: '' }
    for (const source of this.#sources) source.pauseMs = 0
    const failedPeers = [...this.#failedWhileAlone]
    this.#failedWhileAlone.clear()
    const penalties = failedPeers.map((one): JoiningEffect => ({ type: 'doubt', peer: one }))
    return isReached ? [...penalties, { type: 'keep', peer }] : penalties
  }

  #onDialSucceeded(key: string, peer: PeerId): void {
    const target = this.#candidates.reached(key, peer)
    if (target !== undefined && this.entry?.peer === peer) this.entry.source ||= target.source
  }

  #onDialFailed(key: string, reason: string, { monoMs, rng }: Pick<Moment, 'monoMs' | 'rng'>): JoiningEffect[] {
    const target = this.#candidates.get(key)
    if (target === undefined) return []
    const { joinBackoffMs, joinBackoffMaxMs } = this.#options
    const backoffMs = Math.min(joinBackoffMaxMs, joinBackoffMs * 2 ** target.failures)
    target.failedAtMs = monoMs
    this.#candidates.failed(target, reason, monoMs + backoffMs / 2 + rng.below(backoffMs / 2))
    // Anyone can attach a false address to a good peer, so only a failed dial by peer id counts against it.
    if (target.peer !== key || target.failures > 1 || this.#isConnected(target)) return []
    if (this.#connections.size > 0) return [{ type: 'doubt', peer: key }]
    this.#failedWhileAlone.add(key)
    return []
  }

  #avoid(peer: PeerId, nowMs: number): void {
    for (const target of this.#candidates.all())
      if (target.peer === peer) target.notBeforeMs = nowMs + AVOID_FULL_PEER_MS
  }

  #querySources(nowMs: number): JoiningEffect[] {
    const isGrowthRound = nowMs >= this.#nextGrowthRoundAtMs && !this.#isFull
    if (isGrowthRound) {
      this.#nextGrowthRoundAtMs = nowMs + this.#growthPauseMs
      this.#growthPauseMs = Math.min(this.#options.fillEveryMs * MAX_GROWTH_BACKOFF_FACTOR, this.#growthPauseMs * 2)
      this.#growthDialsLeft = Math.min(
        MAX_DIALS_PER_GROWTH_ROUND,
        this.#options.wantedConnections - this.#connections.size
      )
    }
    const isAlone = this.#connections.size === 0
    const due = this.#sources
      .filter(({ isLocal = false, askAtMs }) => (isAlone && askAtMs <= nowMs) || (isLocal && isGrowthRound))
      .filter(({ isLastResort = false }) => !isLastResort || !this.#hasFirstDials)
    for (const source of due) {
      const [minPauseMs, maxPauseMs] = source.isLocal
        ? [this.#options.joinBackoffMs, this.#options.fillEveryMs]
        : [MIN_QUERY_BACKOFF_MS, MAX_QUERY_BACKOFF_MS]
      source.pauseMs = Math.min(maxPauseMs, Math.max(minPauseMs, source.pauseMs * 2))
      source.askAtMs = nowMs + source.pauseMs
    }
    return due.map(({ name }) => ({ type: 'ask', source: name }))
  }

  #dial(nowMs: number): JoiningEffect[] {
    const effects: JoiningEffect[] = []
    const begin = (target: Target): void => {
      const limitMs = target.isPinned || target.failures > 0 ? LATER_DIAL_MS : FIRST_DIAL_MS
      this.#candidates.dialled(target, nowMs)
      effects.push({ type: 'dial', candidate: target.candidate, limitMs })
    }
    const isReady = (target: Target): boolean =>
      target.dialledAtMs === undefined && target.notBeforeMs <= nowMs && !this.#isConnected(target)
    for (const target of this.#candidates.pinned()) if (isReady(target)) begin(target)
    while (!this.#isFull && this.#hasDialSlot(nowMs)) {
      const isGrowing = this.#growthDialsLeft > 0
      const isAlone = this.#connections.size === 0
      const isWanted = (target: Target): boolean =>
        isReady(target) &&
        (isAlone || (target.candidate.isRelayed !== true && (isGrowing || (!this.#hasJoined && target.failures === 0))))
      const target = this.#candidates.best(isWanted, this.#connections.values())
      if (target === undefined) break
      if (isGrowing) this.#growthDialsLeft -= 1
      begin(target)
    }
    return effects
  }

  #hasDialSlot(nowMs: number): boolean {
    const startTimes = this.#candidates.dials()
    return startTimes.length < MAX_DIALS && startTimes.filter((atMs) => nowMs - atMs < DIAL_SLOT_MS).length < DIAL_SLOTS
  }

  /** The next deadline. */
  #nextMs(nowMs: number): number {
    const isAlone = this.#connections.size === 0
    const times = [
      ...(this.#isFull ? [] : [this.#nextGrowthRoundAtMs]),
      ...(isAlone ? this.#sources.map(({ askAtMs }) => askAtMs) : []),
      ...(this.#hasJoined ? [] : this.#candidates.dials().map((atMs) => atMs + DIAL_SLOT_MS)),
      ...this.#candidates
        .all()
        .filter(
          (target) => (isAlone || target.isPinned) && target.dialledAtMs === undefined && !this.#isConnected(target)
        )
        .map(({ notBeforeMs }) => notBeforeMs)
    ]
    return Math.min(...times.filter((atMs) => atMs > nowMs))
  }
}
