/** One transition of the provider's state machine. Records are applied immediately, so later code sees their effect. */
import { MESSAGE_TTL_MS } from '../limits.ts'
import type { Effect, LeaseKey } from '../effects.ts'
import type { Moment, PeerOptions } from '../state-machine.ts'
import type { Message, AttemptRef, PeerId, Signed } from '../messages/messages.ts'
import { apply, without } from './apply.ts'
import { backoffMs } from '../market/backoff.ts'
import type { Ledger } from '../reputation/ledger.ts'
import type { ProviderRecord } from './record.ts'
import type { Gang, LeaseRow, MemberState, ProviderLive, ProviderState } from './state.ts'
import { INITIAL_MEMBER_STATE } from './state.ts'

type Subject = Pick<LeaseRow | Gang, 'job' | 'attempt' | 'epoch' | 'trace'> & Partial<Pick<LeaseRow, 'grant'>>

interface TransitionContext {
  /** The ledger before this transition. */
  reputation: Ledger
  /** The IP network of the message's sender. Empty or absent if unknown. */
  origin?: string | undefined
}

/** Collects the records and effects of a transition. `state` always includes the records so far. */
export class Transition {
  state: ProviderState
  /** The time of this transition, and its random number generator. */
  readonly at: Moment
  readonly options: PeerOptions
  readonly records: ProviderRecord[] = []
  readonly effects: Effect[] = []
  readonly reputation: Ledger
  readonly origin: string

  constructor(options: PeerOptions, state: ProviderState, at: Moment, { reputation, origin = '' }: TransitionContext) {
    this.options = options
    this.reputation = reputation
    this.state = state
    this.at = at
    this.origin = origin
  }

  row(lease: LeaseKey): LeaseRow | undefined {
    return this.state.table.leases[lease]
  }

  /** The gang of a lease, if this peer is its lead. */
  gang(lease: LeaseKey): Gang | undefined {
    return this.state.table.gangs[lease]
  }

  /** The current state of this member in a lease. */
  member(lease: LeaseKey): Readonly<MemberState> {
    return this.state.live.members[lease] ?? INITIAL_MEMBER_STATE
  }

  /** Changes parts of this member's state in a lease. The change is volatile. */
  updateMember(lease: LeaseKey, change: Partial<MemberState>): void {
    const { members } = this.state.live
    this.updateLive({ members: { ...members, [lease]: { ...this.member(lease), ...change } } })
  }

  /** Updates the volatile state, which a restart loses. */
  updateLive(change: Partial<ProviderLive>): void {
    this.record({ type: 'provider/liveChanged', change, volatile: true })
  }

  /** Adds a record to the transition and applies it. */
  record(entry: ProviderRecord): void {
    this.records.push(entry)
    this.state = apply(this.state, entry)
  }

  /** Sends a message. The interpreter signs it, valid for `MESSAGE_TTL_MS`. */
  send(to: PeerId, body: Message): void {
    this.effects.push({ type: 'send', to, body, ttlMs: MESSAGE_TTL_MS })
  }

  /** Wraps a message for nesting in another. The interpreter signs it when it encodes the outer message. */
  signed<M extends Message>(body: M): Signed<M> {
    const { wallMs } = this.at
    return { from: this.options.self, issuedAt: wallMs, expiresAt: wallMs + MESSAGE_TTL_MS, body }
  }

  /** Starts a timer. It replaces one with the same key. */
  setTimer(key: string, afterMs: number): void {
    this.effects.push({ type: 'setTimer', key, afterMs: Math.max(0, Math.round(afterMs)) })
  }

  /** Clears timers of a lease, and their retry counts. */
  clearTimers(lease: LeaseKey, ...kinds: string[]): void {
    for (const kind of kinds) this.clearTimer(timerKey(kind, lease))
  }

  /** Clears a timer and its retry count. */
  clearTimer(key: string): void {
    this.effects.push({ type: 'clearTimer', key })
    const { repeats } = this.state.live
    if (repeats[key] !== undefined) this.updateLive({ repeats: without(repeats, key) })
  }

  /** Schedules the next retry of a request, with exponential backoff (README, section 3). */
  scheduleRepeat(key: string, capMs?: number): void {
    const { repeats } = this.state.live
    const count = repeats[key] ?? 0
    this.updateLive({ repeats: { ...repeats, [key]: count + 1 } })
    this.setTimer(key, backoffMs(count, this.at.rng, capMs))
  }

  /** Adds an event about a lease or gang to the event log. */
  emit(event: string, subject: Subject, fields: Record<string, unknown> = {}): void {
    const { job, attempt, epoch, trace } = subject
    const currency = subject.grant?.payment?.currency
    this.effects.push({
      type: 'emit',
      event: { event, trace, job, attempt, epoch, ...(currency && { currency }), ...fields }
    })
  }

  /** Logs how long a step took (README, section 12). */
  span(subject: Subject, step: string, startMono: number): void {
    this.emit('span', subject, { step, startMono, ms: this.at.monoMs - startMono })
  }

  /** Logs an input that was ignored because it does not fit the current state. This is not an error. */
  emitDropped(inputType: string, reason: string, fields: Record<string, unknown> = {}): void {
    this.effects.push({ type: 'emit', event: { event: 'input:dropped', input: inputType, reason, ...fields } })
  }

  /** Logs an ignored message. */
  drop(
    peer: PeerId,
    { type, job }: Message & AttemptRef,
    reason: string,
    extraFields: Record<string, unknown> = {}
  ): void {
    this.emitDropped(type, reason, { peer, job, ...extraFields })
  }

  /** Compares the SHA-256 hashes of two strings bytewise. */
  compareHashes(a: string, b: string): number {
    const left = this.options.hash(utf8(a))
    const right = this.options.hash(utf8(b))
    for (const [index, byte] of left.entries()) {
      const difference = byte - (right[index] ?? 0)
      if (difference !== 0) return difference
    }
    return 0
  }
}

/**
 * The key of a lease's timer: `provider/<kind>/<job>/<attempt>`, followed by `/<peer>` if there is one for each peer.
 */
export function timerKey(kind: string, lease: LeaseKey, peer?: PeerId): string {
  return peer === undefined ? `provider/${kind}/${lease}` : `provider/${kind}/${lease}/${peer}`
}

export function distinct<T>(items: T[]): T[] {
  return [...new Set(items)]
}

function utf8(text: string): Uint8Array {
  return new TextEncoder().encode(text)
}
