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
/** Dial timeouts. A live node answers well within the first. Retries and configured peers get the second. */
const FIRST_DIAL_MS = 3000
const LATER_DIAL_MS = 10_000
/** A node has joined once it has connections in this many IP networks. */
const ENOUGH_LINKS = 3
/** The maximum number of dials in each round of growing toward the target count. */
const FILL_DIALS = 8
/** The interval between unsuccessful rounds doubles, up to this multiple of `fillEveryMs`. */
const MAX_FILL_PAUSES = 16
/** The backoff range for querying remote sources, which puts load on other machines. */
const ASK_AGAIN_MS = 15_000
const MAX_ASK_AGAIN_MS = 600_000
/** How long a node avoids a full peer that referred it elsewhere. */
const AVOID_FULL_PEER_MS = 600_000

export interface SourcePlan {
  name: string
  /** Querying it loads no other machine, so it is also used when the node merely wants more connections. */
  isLocal?: boolean
  /** The source is only asked if there is no link after this time. */
  delayMs?: number | undefined
}

/** Tuning values from the node's profile. */
export interface JoiningOptions {
  joinBackoffMs: number
  joinBackoffMaxMs: number
  fillEveryMs: number
  wantedConnections: number
}

export type JoiningInput =
  | { type: 'found'; source: string; candidates: readonly Candidate[] }
  /** `isReached`: this node dialed the peer directly, without a relay. */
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
  /** This peer can be reached: remember it. */
  | { type: 'keep'; peer: PeerId }
  /** This peer does not answer, while others do. */
  | { type: 'doubt'; peer: PeerId }

/** The peer through which a node joined. `source` is empty for an inbound connection. */
export interface Entry {
  peer: PeerId
  source: string
}

interface Source extends SourcePlan {
  askAtMs: number
  pauseMs: number
}

export class Joining {
  /** When the driver must next send a `time` input. */
  dueAtMs = 0
  /** The first connection since the node last had none. */
  entry: Entry | undefined
  /** When the node lost its last connection. Undefined while it has one. */
  aloneSinceMs: number | undefined
  #numbers: JoiningOptions
  #sources: Source[]
  #candidates = new Candidates()
  /** The IP network of each connected peer. */
  #links = new Map<PeerId, string>()
  #fillAtMs = 0
  #fillPauseMs: number
  /** The dials left in this round. */
  #fillDials = 0
  /** Peers that failed while this node had no connection. They are not penalized yet, as its own uplink may be down. */
  #silent = new Set<PeerId>()

  constructor(sources: readonly SourcePlan[], numbers: JoiningOptions) {
    this.#numbers = numbers
    this.#fillPauseMs = numbers.fillEveryMs
    this.#sources = sources.map((source) => ({ ...source, askAtMs: 0, pauseMs: 0 }))
  }

  /** Number of peers, or addresses without a known peer, that did not answer the last dial. */
  get failed(): number {
    const failed = this.#candidates.all().filter(({ failures }) => failures > 0)
    return new Set(failed.map(({ peer, candidate }) => peer ?? candidate.key)).size
  }

  /** Configured bootstraps that are not connected, with the reason of the last failed dial. */
  missing(): Target[] {
    return this.#candidates.all().filter((target) => target.isPinned && target.failures > 0 && !this.#isUp(target))
  }

  /** Whether a peer is a configured bootstrap. */
  isPinned(peer: PeerId): boolean {
    return [...this.#candidates.pinned()].some((target) => target.peer === peer)
  }

  handle(input: JoiningInput, moment: Pick<Moment, 'monoMs' | 'rng'>): JoiningEffect[] {
    const { monoMs: nowMs } = moment
    const effects: JoiningEffect[] = []
    if (this.#links.size === 0 && this.aloneSinceMs === undefined) this.#onDisconnected(nowMs)
    if (input.type === 'found') for (const one of input.candidates) this.#candidates.add(input.source, one)
    else if (input.type === 'linked') effects.push(...this.#link(input))
    else if (input.type === 'unlinked') this.#unlink(input.peer, nowMs)
    else if (input.type === 'reached') this.#reach(input.key, input.peer)
    else if (input.type === 'failed') effects.push(...this.#fail(input.key, input.reason, moment))
    else if (input.type === 'sentOn') this.#avoid(input.peer, nowMs)
    effects.push(...this.#ask(nowMs), ...this.#dial(nowMs))
    this.dueAtMs = this.#nextMs(nowMs)
    return effects
  }

  get #hasJoined(): boolean {
    return this.#links.size >= ENOUGH_LINKS && new Set(this.#links.values()).size >= ENOUGH_LINKS
  }

  get #isFull(): boolean {
    return this.#links.size >= this.#numbers.wantedConnections
  }

  #isUp({ peer }: Target): boolean {
    return peer !== undefined && this.#links.has(peer)
  }

  #unlink(peer: PeerId, nowMs: number): void {
    if (!this.#links.delete(peer)) return
    this.#fillPauseMs = this.#numbers.fillEveryMs
    this.#fillAtMs = Math.min(this.#fillAtMs, nowMs + this.#numbers.joinBackoffMs)
    if (this.#links.size === 0) this.#onDisconnected(nowMs)
  }

  /** Retries everything after losing all connections, because the host may have moved to another network. */
  #onDisconnected(nowMs: number): void {
    this.aloneSinceMs = nowMs
    this.entry = undefined
    this.#fillAtMs = nowMs
    this.#candidates.beginAgain()
    for (const source of this.#sources) {
      const { isLocal, delayMs = 0, askAtMs } = source
      source.askAtMs = Math.max(isLocal ? 0 : askAtMs, nowMs + delayMs)
    }
  }

  #link({ peer, network, isReached }: Extract<JoiningInput, { type: 'linked' }>): JoiningEffect[] {
    this.#links.set(peer, network)
    this.#fillPauseMs = this.#numbers.fillEveryMs
    this.#silent.delete(peer)
    this.aloneSinceMs = undefined
    this.entry ??= { peer, source: '' }
    for (const source of this.#sources) source.pauseMs = 0
    const silent = [...this.#silent]
    this.#silent.clear()
    const doubts = silent.map((one): JoiningEffect => ({ type: 'doubt', peer: one }))
    return isReached ? [...doubts, { type: 'keep', peer }] : doubts
  }

  #reach(key: string, peer: PeerId): void {
    const target = this.#candidates.reached(key, peer)
    if (target !== undefined && this.entry?.peer === peer) this.entry.source ||= target.source
  }

  #fail(key: string, reason: string, { monoMs, rng }: Pick<Moment, 'monoMs' | 'rng'>): JoiningEffect[] {
    const target = this.#candidates.get(key)
    if (target === undefined) return []
    const { joinBackoffMs, joinBackoffMaxMs } = this.#numbers
    const most = Math.min(joinBackoffMaxMs, joinBackoffMs * 2 ** target.failures)
    this.#candidates.failed(target, reason, monoMs + most / 2 + rng.below(most / 2))
    // Anyone can attach a false address to a good peer, so only a failed dial by peer id counts against it.
    if (target.peer !== key || target.failures > 1 || this.#isUp(target)) return []
    if (this.#links.size > 0) return [{ type: 'doubt', peer: key }]
    this.#silent.add(key)
    return []
  }

  #avoid(peer: PeerId, nowMs: number): void {
    for (const target of this.#candidates.all())
      if (target.peer === peer) target.notBeforeMs = nowMs + AVOID_FULL_PEER_MS
  }

  #ask(nowMs: number): JoiningEffect[] {
    const isRound = nowMs >= this.#fillAtMs && !this.#isFull
    if (isRound) {
      this.#fillAtMs = nowMs + this.#fillPauseMs
      this.#fillPauseMs = Math.min(this.#numbers.fillEveryMs * MAX_FILL_PAUSES, this.#fillPauseMs * 2)
      this.#fillDials = Math.min(FILL_DIALS, this.#numbers.wantedConnections - this.#links.size)
    }
    const isAlone = this.#links.size === 0
    const due = this.#sources.filter(
      ({ isLocal = false, askAtMs }) => (isAlone && askAtMs <= nowMs) || (isLocal && isRound)
    )
    for (const source of due) {
      const [least, most] = source.isLocal
        ? [this.#numbers.joinBackoffMs, this.#numbers.fillEveryMs]
        : [ASK_AGAIN_MS, MAX_ASK_AGAIN_MS]
      source.pauseMs = Math.min(most, Math.max(least, source.pauseMs * 2))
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
      target.dialledAtMs === undefined && target.notBeforeMs <= nowMs && !this.#isUp(target)
    for (const target of this.#candidates.pinned()) if (isReady(target)) begin(target)
    while (!this.#isFull && this.#hasDialSlot(nowMs)) {
      const isFilling = this.#fillDials > 0
      const isAlone = this.#links.size === 0
      const isWanted = (target: Target): boolean =>
        isReady(target) &&
        (isAlone || (target.candidate.isRelayed !== true && (isFilling || (!this.#hasJoined && target.failures === 0))))
      const target = this.#candidates.best(isWanted, this.#links.values())
      if (target === undefined) break
      if (isFilling) this.#fillDials -= 1
      begin(target)
    }
    return effects
  }

  #hasDialSlot(nowMs: number): boolean {
    const begun = this.#candidates.dials()
    return begun.length < MAX_DIALS && begun.filter((atMs) => nowMs - atMs < DIAL_SLOT_MS).length < DIAL_SLOTS
  }

  /** The next deadline. */
  #nextMs(nowMs: number): number {
    const isAlone = this.#links.size === 0
    const times = [
      ...(this.#isFull ? [] : [this.#fillAtMs]),
      ...(isAlone ? this.#sources.map(({ askAtMs }) => askAtMs) : []),
      ...(this.#hasJoined ? [] : this.#candidates.dials().map((atMs) => atMs + DIAL_SLOT_MS)),
      ...this.#candidates
        .all()
        .filter((target) => (isAlone || target.isPinned) && target.dialledAtMs === undefined && !this.#isUp(target))
        .map(({ notBeforeMs }) => notBeforeMs)
    ]
    return Math.min(...times.filter((atMs) => atMs > nowMs))
  }
}
