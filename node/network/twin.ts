/**
 * Detects a twin: another machine that uses this node's key, typically from a copied data directory. Peers then reach
 * one or the other unpredictably.
 */
import type * as z from 'zod'
import type { PeerId, ResourceAdvert, Signed } from '../../protocol/messages/messages.ts'
import type { Clock } from '../core/clock.ts'
import { isDirect } from './direct.ts'
import type { DuplicateIdentitySchema } from './schema.ts'

/** The other machine, as its last advert (a provider's signed self-description in the DHT) describes it. */
export type TwinView = z.infer<typeof DuplicateIdentitySchema>

/** A twin counts as gone after this long without new evidence. */
const EVIDENCE_TTL_MS = 20 * 60_000

/** Replies that arrive this soon after startup may be meant for this node's previous run. */
const STARTUP_GRACE_MS = 30_000
/** This many peers must send unsolicited replies, because one alone could be faulty. */
const MIN_WITNESSES = 2
const MAX_WITNESSES = 16

/**
 * Collects evidence of a twin: its adverts, and replies to its clock probes (requests for a peer's time) that arrive
 * here instead.
 */
export class DuplicateIdentityDetector {
  readonly #clock: Clock
  readonly #startMono: number
  #twin: TwinView | undefined
  /** When each peer last sent an unsolicited reply. */
  readonly #witnesses = new Map<PeerId, number>()

  constructor(clock: Clock) {
    this.#clock = clock
    this.#startMono = clock.monoMs()
  }

  /**
   * Records a reply to a probe that this process did not send. Requesters have no adverts, so this is their only
   * evidence.
   */
  recordUnsolicitedReply(from: PeerId): void {
    if (this.#clock.monoMs() - this.#startMono < STARTUP_GRACE_MS) return
    if (this.#witnesses.size < MAX_WITNESSES || this.#witnesses.has(from))
      this.#witnesses.set(from, this.#clock.wallMs())
  }

  /**
   * Records an advert under this node's key that this process did not publish.
   * @param localNode this node's name and addresses. An advert with the same name and no other direct address is from an
   * earlier run, before the clock was set back. A partial match is not enough: a clone shares Docker's bridge address
   * and relay addresses
   */
  recordAdvert(
    { body: { name, addrs, ttlMs } }: Signed<ResourceAdvert>,
    localNode: { name: string; addrs: readonly string[] }
  ): void {
    const isSame =
      name === localNode.name && addrs.filter(isDirect).every((address) => localNode.addrs.includes(address))
    if (ttlMs === 0) this.#twin = undefined
    else if (!isSame) this.#twin = { name, addrs, seenAt: this.#clock.wallMs() }
  }

  view(): TwinView | undefined {
    const isFresh = (seenAt: number): boolean => this.#clock.wallMs() - seenAt < EVIDENCE_TTL_MS
    if (this.#twin !== undefined && isFresh(this.#twin.seenAt)) return this.#twin
    for (const [peer, seenAt] of this.#witnesses) if (!isFresh(seenAt)) this.#witnesses.delete(peer)
    if (this.#witnesses.size < MIN_WITNESSES) return undefined
    return { name: 'another machine', addrs: [], seenAt: Math.max(...this.#witnesses.values()) }
  }
}

/** A warning that names the machine that shares this node's key, and explains how to create a new key. */
export function twinWarning(peer: PeerId, { name, addrs }: TwinView): string {
  const directAddress = addrs.find(isDirect)?.replace(/\/p2p\/.*$/, '')
  const machine = directAddress === undefined ? name : `${name} (${directAddress})`
  return `${machine} runs with the same key as this node (peer ${peer}), and the network sees only one of the two. If this data directory is the copy, give it a new key: swarm stop, swarm key new, swarm start`
}
