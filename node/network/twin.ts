/**
 * Notices that another machine uses this node's key, as when a data folder was copied and both were started. Others then
 * see only one of the two, now this one and now that.
 */
import type * as z from 'zod'
import type { PeerId, ResourceAdvert, Signed } from '../../protocol/messages/messages.ts'
import type { Clock } from '../core/clock.ts'
import { isDirect } from './direct.ts'
import type { TwinSchema } from './schema.ts'

/** The other machine, as its last advert describes it. */
export type TwinView = z.infer<typeof TwinSchema>

/** After this time without another advert of it, the other machine counts as gone. */
const GONE_MS = 20 * 60_000

/** Answers that come this soon after the start may be meant for this node's earlier run. */
const EARLIER_RUN_MS = 30_000
/** So many peers have to send answers to somebody else's questions. One alone may be wrong. */
const MIN_WITNESSES = 2
const MAX_WITNESSES = 16

/** Remembers what shows that another machine uses this node's key: its adverts, and answers to its questions. */
export class TwinWatch {
  readonly #clock: Clock
  readonly #startMono: number
  #twin: TwinView | undefined
  /** Peers that sent such an answer, and when the last one came. */
  readonly #witnesses = new Map<PeerId, number>()

  constructor(clock: Clock) {
    this.#clock = clock
    this.#startMono = clock.monoMs()
  }

  /** A peer has answered a question that this process has not asked. Requesters have no adverts and notice it by this. */
  noteAnswer(from: PeerId): void {
    if (this.#clock.monoMs() - this.#startMono < EARLIER_RUN_MS) return
    if (this.#witnesses.size < MAX_WITNESSES || this.#witnesses.has(from))
      this.#witnesses.set(from, this.#clock.wallMs())
  }

  /**
   * Looks at an advert that this process has not written.
   * @param own how this node describes itself. The same name with no other address is its own earlier life, from before its
   * clock was set back. A cloned machine shares some of the addresses: those of Docker's bridge, and those through a relay
   */
  note(
    { body: { name, addrs, ttlMs } }: Signed<ResourceAdvert>,
    own: { name: string; addrs: readonly string[] }
  ): void {
    const isSame = name === own.name && addrs.filter(isDirect).every((address) => own.addrs.includes(address))
    if (ttlMs === 0) this.#twin = undefined
    else if (!isSame) this.#twin = { name, addrs, seenAt: this.#clock.wallMs() }
  }

  view(): TwinView | undefined {
    const isFresh = (seenAt: number): boolean => this.#clock.wallMs() - seenAt < GONE_MS
    if (this.#twin !== undefined && isFresh(this.#twin.seenAt)) return this.#twin
    for (const [peer, seenAt] of this.#witnesses) if (!isFresh(seenAt)) this.#witnesses.delete(peer)
    if (this.#witnesses.size < MIN_WITNESSES) return undefined
    return { name: 'another machine', addrs: [], seenAt: Math.max(...this.#witnesses.values()) }
  }
}

/** Says which machines share a key, and how to give one of them its own. */
export function twinWarning(peer: PeerId, { name, addrs }: TwinView): string {
  const at = addrs.find(isDirect)?.replace(/\/p2p\/.*$/, '')
  const where = at === undefined ? name : `${name} (${at})`
  return `${where} runs with the same key as this node (peer ${peer}), and the network sees only one of the two. If this data directory is the copy, give it a new key: swarm stop, swarm key new, swarm start`
}
