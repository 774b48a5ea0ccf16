/**
 * The addresses that a joining node has discovered, and the choice of which to dial next. A source is one discovery
 * mechanism, such as the remembered peers.
 */
import type { PeerId } from '../messages/messages.ts'

/** A dial candidate. */
export interface Candidate {
  /** A remembered peer's id, or an address. */
  key: string
  /** The peer that is claimed to be at this address. */
  peer?: PeerId | undefined
  /** IP address or name. */
  host: string
  /** The address range that one operator might control: the /16 of an IPv4 address. */
  network: string
  /** Configured by the user, and so redialed whenever it is disconnected. */
  isPinned?: boolean
  /**
   * Reachable only through a relay. To spare the relay's bandwidth, it is dialed only when the node has no connection.
   */
  isRelayed?: boolean
}

/** A candidate with its dial state. */
export interface Target {
  candidate: Candidate
  source: string
  isPinned: boolean
  /** Its peer ID. If the source did not supply one, it is learned on the first connection. */
  peer: PeerId | undefined
  /** Its position among the candidates of its source. */
  rank: number
  /** The number of failed dials since the last success. `reason` says why the last one failed. */
  failures: number
  reason: string
  failedAtMs?: number
  notBeforeMs: number
  /** When the pending dial began. */
  dialledAtMs: number | undefined
}

/** Caps candidates per host, so that an attacker with a few addresses cannot flood a source. */
const MAX_PER_HOST = 4
/** Each source has its own quota, so that it cannot crowd out the others. */
const MAX_PER_SOURCE = 256
/** After this many dials to one IP network, other networks are preferred. */
const SOFT_DIALS_PER_NETWORK = 2

export class Candidates {
  #targets = new Map<string, Target>()
  /** Dial counts per host and per IP network, since the node last lost all connections. */
  #hosts = new Map<string, number>()
  #networks = new Map<string, number>()
  #dials = new Set<Target>()
  #pinned = new Set<Target>()

  all(): Target[] {
    return [...this.#targets.values()]
  }

  pinned(): Iterable<Target> {
    return this.#pinned
  }

  get(key: string): Target | undefined {
    return this.#targets.get(key)
  }

  /** The start times of pending dials. */
  dials(): number[] {
    return [...this.#dials].map(({ dialledAtMs }) => dialledAtMs ?? 0)
  }

  add(source: string, candidate: Candidate): void {
    const existing = this.#targets.get(candidate.key)
    if (existing !== undefined) {
      existing.candidate = { ...candidate, isPinned: existing.isPinned }
      return
    }
    const isPinned = candidate.isPinned === true
    const targets = this.all()
    const ofSource = targets.filter((target) => target.source === source)
    if (!isPinned) {
      if (targets.filter((target) => target.candidate.host === candidate.host).length >= MAX_PER_HOST) return
      if (ofSource.length >= MAX_PER_SOURCE && !this.#dropWorst(ofSource)) return
    }
    const target: Target = {
      candidate,
      source,
      isPinned,
      peer: candidate.peer,
      rank: ofSource.length,
      failures: 0,
      reason: '',
      notBeforeMs: 0,
      dialledAtMs: undefined
    }
    this.#targets.set(candidate.key, target)
    if (isPinned) this.#pinned.add(target)
  }

  /** Records that a dial has started. */
  dialled(target: Target, nowMs: number): void {
    const { host, network } = target.candidate
    this.#hosts.set(host, (this.#hosts.get(host) ?? 0) + 1)
    this.#networks.set(network, (this.#networks.get(network) ?? 0) + 1)
    target.dialledAtMs = nowMs
    this.#dials.add(target)
  }

  /** Records a successful dial. */
  reached(key: string, peer: PeerId): Target | undefined {
    const target = this.#targets.get(key)
    if (target === undefined) return undefined
    this.#endDial(target)
    Object.assign(target, { peer, failures: 0, reason: '', notBeforeMs: 0 })
    return target
  }

  /** Records a failed dial, and when it may be retried. */
  failed(target: Target, reason: string, notBeforeMs: number): void {
    this.#endDial(target)
    Object.assign(target, { failures: target.failures + 1, reason, notBeforeMs })
  }

  /** Clears all backoffs. Candidates that have failed still rank after the others. */
  resetBackoffs(): void {
    this.#hosts.clear()
    this.#networks.clear()
    for (const target of this.#targets.values()) {
      target.notBeforeMs = 0
      target.failures = Math.min(1, target.failures)
    }
  }

  /**
   * The next candidate to dial. Prefers fewer failures, then untried hosts, then IP networks with few dials and no
   * connection. Sources are interleaved, so that one full of junk does not delay the others.
   */
  best(isWanted: (target: Target) => boolean, connectedNetworks: Iterable<string>): Target | undefined {
    const networks = new Set(connectedNetworks)
    const sortKeyOf = ({ candidate: { host, network }, failures, rank }: Target): number[] => [
      failures,
      this.#hosts.get(host) ?? 0,
      Number(networks.has(network) || (this.#networks.get(network) ?? 0) >= SOFT_DIALS_PER_NETWORK),
      rank
    ]
    let best: { target: Target; place: number[] } | undefined
    for (const target of this.#targets.values()) {
      if (target.isPinned || !isWanted(target)) continue
      const place = sortKeyOf(target)
      if (best === undefined || isBefore(place, best.place)) best = { target, place }
    }
    return best?.target
  }

  #endDial(target: Target): void {
    target.dialledAtMs = undefined
    this.#dials.delete(target)
  }

  /** Evicts the candidate with the most failures. */
  #dropWorst(targets: readonly Target[]): boolean {
    const idle = targets.filter(({ failures, dialledAtMs }) => failures > 0 && dialledAtMs === undefined)
    const [worst] = idle.sort((a, b) => b.failures - a.failures)
    return worst !== undefined && this.#targets.delete(worst.candidate.key)
  }
}

function isBefore(a: readonly number[], b: readonly number[]): boolean {
  const at = a.findIndex((value, index) => value !== b[index])
  return at !== -1 && (a[at] as number) < (b[at] as number)
}
