/**
 * Simulates bootstrapping in virtual time, with `protocol/network/joining.ts` at each newcomer. Existing members have a
 * connection limit, and refer newcomers elsewhere when they near it.
 */
import type { Candidate } from '../network/joining-candidates.ts'
import { samplePeers, isBusy, mayStay, REFERRAL_GRACE_MS } from '../network/admission.ts'
import { Joining, type JoiningInput, type JoiningOptions, type SourcePlan } from '../network/joining.ts'
import { createRng, type Rng } from '../rng.ts'
import { Kernel } from './kernel.ts'

/** What is listening at an address: a member of the network, nothing that responds, or a closed port. */
export type AddressState = 'member' | 'silent' | 'closed'

interface Member {
  candidate: Candidate
  /** The connection limit. */
  most: number
  links: Set<Newcomer>
  /** The peers that it can refer newcomers to. */
  knows: string[]
  refused: number
}

export interface NewcomerOptions {
  sources: Array<SourcePlan & { keys: readonly string[] }>
  /** Overrides for the default timeouts and connection target. */
  numbers?: Partial<JoiningOptions>
}

const DEFAULT_JOINING_OPTIONS: JoiningOptions = {
  joinBackoffMs: 1000,
  joinBackoffMaxMs: 60_000,
  fillEveryMs: 15_000,
  wantedConnections: 12
}
/** A handshake takes a few round trips. */
const HANDSHAKE_MS = { least: 60, most: 600 }
const CLOSED_MS = 100

export class NewcomerWorld {
  readonly kernel = new Kernel()
  readonly rng: Rng
  readonly members = new Map<string, Member>()
  readonly #addresses = new Map<string, { candidate: Candidate; behind: AddressState }>()

  constructor(seed: number) {
    this.rng = createRng(seed)
  }

  /**
   * Adds an address. By default it has its own host and /16 subnet.
   * @param change overrides for the candidate; `most` is a member's connection limit
   */
  add(key: string, behind: AddressState, change: Partial<Candidate> & { most?: number } = {}): string {
    const { most = 300, ...overrides } = change
    const candidate = { key, peer: key, host: `host of ${key}`, network: `network of ${key}`, ...overrides }
    this.#addresses.set(key, { candidate, behind })
    if (behind === 'member') this.members.set(key, { candidate, most, links: new Set(), knows: [], refused: 0 })
    return key
  }

  candidate(key: string): Candidate {
    return this.#addresses.get(key)?.candidate ?? { key, host: key, network: key }
  }

  join(options: NewcomerOptions): Newcomer {
    return new Newcomer(this, options)
  }

  /** The result and duration of a dial. Undefined if it is never answered. */
  dialResult(key: string): { afterMs: number; isOpen: boolean } | undefined {
    const addressState = this.#addresses.get(key)?.behind ?? 'silent'
    if (addressState === 'silent') return undefined
    if (addressState === 'closed') return { afterMs: CLOSED_MS, isOpen: false }
    return { afterMs: HANDSHAKE_MS.least + this.rng.below(HANDSHAKE_MS.most - HANDSHAKE_MS.least), isOpen: true }
  }
}

export class Newcomer {
  readonly stateMachine: Joining
  readonly links = new Set<string>()
  /** The time from its start to each new connection. */
  readonly linkedAfterMs: number[] = []
  /** The names of the peer sources that were queried. */
  readonly asked: string[] = []
  readonly dialled: string[] = []
  /** The peak number of concurrent dials. */
  mostUnderWay = 0
  #pendingDials = 0
  readonly #world: NewcomerWorld
  readonly #options: NewcomerOptions
  readonly #startMs: number
  #timer: { run: (() => void) | undefined } | undefined

  constructor(world: NewcomerWorld, options: NewcomerOptions) {
    this.#world = world
    this.#options = options
    this.#startMs = world.kernel.now
    this.stateMachine = new Joining(options.sources, { ...DEFAULT_JOINING_OPTIONS, ...options.numbers })
    this.step({ type: 'time' })
  }

  step(input: JoiningInput): void {
    const { kernel, rng } = this.#world
    for (const effect of this.stateMachine.handle(input, { monoMs: kernel.now, rng })) {
      if (effect.type === 'ask') this.#ask(effect.source)
      if (effect.type === 'dial') this.#dial(effect.candidate.key, effect.limitMs)
    }
    if (this.#timer !== undefined) this.#timer.run = undefined
    const { dueAtMs } = this.stateMachine
    if (dueAtMs < Infinity) this.#timer = kernel.after(dueAtMs - kernel.now, () => this.step({ type: 'time' }))
  }

  /** Drops a connection, as if the member had gone offline. */
  lose(key: string): void {
    this.#world.members.get(key)?.links.delete(this)
    if (this.links.delete(key)) this.step({ type: 'unlinked', peer: key })
  }

  #ask(name: string): void {
    this.asked.push(name)
    const { keys = [] } = this.#options.sources.find((source) => source.name === name) ?? {}
    this.#world.kernel.after(1, () => this.#find(name, keys))
  }

  #find(source: string, keys: readonly string[]): void {
    this.step({ type: 'found', source, candidates: keys.map((key) => this.#world.candidate(key)) })
  }

  #dial(key: string, limitMs: number): void {
    const { kernel, members } = this.#world
    const answer = this.#world.dialResult(key)
    this.dialled.push(key)
    this.mostUnderWay = Math.max(this.mostUnderWay, ++this.#pendingDials)
    kernel.after(Math.min(limitMs, answer?.afterMs ?? Infinity), () => {
      this.#pendingDials -= 1
      const member = members.get(key)
      const isRefused = member !== undefined && member.links.size >= member.most
      if (isRefused) member.refused += 1
      if (member === undefined || isRefused || answer?.isOpen !== true)
        return this.step({ type: 'failed', key, reason: 'no answer' })
      this.#link(key, member)
    })
  }

  #link(key: string, member: Member): void {
    this.links.add(key)
    this.linkedAfterMs.push(this.#world.kernel.now - this.#startMs)
    member.links.add(this)
    this.step({ type: 'linked', peer: key, network: member.candidate.network, isReached: true })
    this.step({ type: 'reached', key, peer: key })
    if (isBusy(member.links.size, member.most)) this.#followReferral(key, member)
  }

  /**
   * Follows a referral. The newcomer disconnects once it has another connection, or else stays if the member has
   * capacity.
   */
  #followReferral(key: string, member: Member): void {
    const { kernel, rng, members } = this.#world
    const others = member.knows.flatMap((other) => members.get(other)?.candidate ?? [])
    const untilMs = kernel.now + REFERRAL_GRACE_MS
    const poll = (): void => {
      if (!this.links.has(key)) return
      const isLate = kernel.now >= untilMs
      if (this.links.size > 1 || (isLate && !mayStay(member.links.size, member.most, false))) this.lose(key)
      else if (!isLate) kernel.after(100, poll)
    }
    this.step({ type: 'sentOn', peer: key })
    this.#find(
      'a full node',
      samplePeers(others, rng).map((other) => other.key)
    )
    poll()
  }
}
