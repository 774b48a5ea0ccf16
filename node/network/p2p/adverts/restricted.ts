/**
 * Exchanges the adverts of providers that do not serve everybody. No DHT node holds them: a provider gives its advert
 * to each peer of its audience, and a requester asks its contacts for theirs. Nobody passes one on.
 */
import type { Stream } from '@libp2p/interface'
import { lpStream } from '@libp2p/utils'
import { pick } from '../../../../protocol/advert/sample.ts'
import { advertEndsAt } from '../../../../protocol/advert/store.ts'
import type { PeerId, ResourceAdvert, Signed } from '../../../../protocol/messages/messages.ts'
import { RecentMap } from '../../../core/recent-map.ts'
import { PEER_ID } from '../../../core/text/peer-id.ts'
import type { OpenStream } from '../dial.ts'
import { sendFrame, serveFrames } from '../frames.ts'
import type { AdvertHolderOptions } from './advert-holder.ts'
import { decodeReply, EMPTY_REPLY, encodeReply, MAX_REQUEST_BYTES } from './advert-wire.ts'

export const RESTRICTED_ADVERT_PROTOCOL = '/swarm/advert-exchange/1.0.0'

/** Timeout for one exchange, including the dial. */
const EXCHANGE_TIMEOUT_MS = 4000
/** A peer of the audience may not know this provider, so the provider keeps dialing it. */
const REPUBLISH_MS = 60_000
/** The backoff for a peer that does not respond. It doubles up to `REPUBLISH_MS`. */
const FIRST_BACKOFF_MS = 2000
/** How many peers without a connection are dialed at once. Most of them are laptops that are off. */
const MAX_DIALS = 16
const MAX_PEERS = 2048

export interface RestrictedAdvertsOptions extends Omit<AdvertHolderOptions, 'store'> {
  self: PeerId
  openStream: OpenStream
  /** The peers that may run this node's jobs, as far as it knows. */
  contacts: () => readonly PeerId[]
  /** Called with a newer advert that is signed with this node's key, but was not published by this node. */
  onForeign?: ((advert: Signed<ResourceAdvert>) => void) | undefined
}

export class RestrictedAdverts {
  readonly #options: RestrictedAdvertsOptions
  readonly #stopped = new AbortController()
  readonly #received = new RecentMap<PeerId, Signed<ResourceAdvert>>(MAX_PEERS)
  readonly #connected = new Set<PeerId>()
  /** The peers that have had an exchange over their current connection, and so send their changes unasked. */
  readonly #upToDate = new Set<PeerId>()
  readonly #failures = new RecentMap<PeerId, { backoffMs: number; retryAtMono: number }>(MAX_PEERS)
  #own: Signed<ResourceAdvert> | undefined
  #audience = new Set<PeerId>()
  #timer: NodeJS.Timeout | undefined

  constructor(options: RestrictedAdvertsOptions) {
    this.#options = options
  }

  /**
   * Replaces this node's advert. Peers that have left the audience, or all after a tombstone, are told to forget it.
   * Resolves with the number of connected peers that were reached.
   */
  async advertise(bytes: Uint8Array, audience: readonly PeerId[]): Promise<number> {
    const opened = this.#options.reader.open(bytes)
    if ('bad' in opened) throw new Error(`this node's own advert is not valid: ${opened.bad}`)
    const previousAudience = this.#audience
    this.#own = opened.advert.body.ttlMs === 0 ? undefined : opened.advert
    // An allowlist also has keywords, such as `friends`.
    this.#audience = new Set(this.#own === undefined ? [] : audience.filter((peer) => PEER_ID.test(peer)))
    this.#timer ??= setInterval(() => void this.#publish(this.#audience), REPUBLISH_MS).unref()
    return await this.#publish(new Set([...previousAudience, ...this.#audience]))
  }

  /** The adverts that this node may see, including its own. */
  list(): Array<{ advert: Signed<ResourceAdvert>; isContact: boolean }> {
    const contacts = new Set(this.#options.contacts())
    return [...(this.#own === undefined ? [] : [this.#own]), ...this.#received.values()]
      .filter((advert) => advertEndsAt(advert) > this.#options.wallMs())
      .map((advert) => ({ advert, isContact: contacts.has(advert.from) }))
  }

  /** Asks the peers whose adverts may be missing. It does not wait for those that failed to respond the last time. */
  async collect(remembered: readonly PeerId[]): Promise<void> {
    const missing = [...new Set([...this.#options.contacts(), ...remembered])].filter(
      (peer) => !this.#upToDate.has(peer)
    )
    await Promise.all(
      this.#due(missing).map(async (peer) => {
        const hasFailed = this.#failures.has(peer)
        const exchange = this.#exchange(peer)
        if (!hasFailed) await exchange
      })
    )
  }

  onConnected(peer: PeerId): void {
    this.#connected.add(peer)
    this.#failures.delete(peer)
    if (this.#audience.has(peer)) void this.#exchange(peer)
  }

  onDisconnected(peer: PeerId): void {
    this.#connected.delete(peer)
    this.#upToDate.delete(peer)
  }

  async serve(stream: Stream, from: PeerId): Promise<void> {
    const { bans, limiter } = this.#options
    await serveFrames(stream, { maxBytes: MAX_REQUEST_BYTES, withinMs: EXCHANGE_TIMEOUT_MS }, async (frame) => {
      if (bans.isBanned(from) || !limiter.admit(from)) throw new Error('too many requests')
      const reply = this.#messageFor(from)
      this.#receive(frame, from)
      await sendFrame(stream, reply, AbortSignal.timeout(EXCHANGE_TIMEOUT_MS))
    })
  }

  stop(): void {
    clearInterval(this.#timer)
    this.#stopped.abort(new Error('this node is stopping'))
  }

  async #publish(recipients: ReadonlySet<PeerId>): Promise<number> {
    const absent = [...this.#audience].filter((peer) => !this.#connected.has(peer))
    for (const peer of this.#due(absent)) void this.#exchange(peer)
    const present = [...recipients].filter((peer) => this.#connected.has(peer))
    const outcomes = await Promise.all(present.map(async (peer) => await this.#exchange(peer)))
    return outcomes.filter(Boolean).length
  }

  /** Leaves out the peers that are in their backoff, and limits the dials. */
  #due(peers: readonly PeerId[]): PeerId[] {
    const isDue = (peer: PeerId): boolean =>
      peer !== this.#options.self && (this.#failures.get(peer)?.retryAtMono ?? 0) <= performance.now()
    const due = peers.filter(isDue)
    const absent = due.filter((peer) => !this.#connected.has(peer))
    return [...due.filter((peer) => this.#connected.has(peer)), ...pick(absent, MAX_DIALS, Math.random)]
  }

  /** Resolves with whether the peer has responded. */
  async #exchange(peer: PeerId): Promise<boolean> {
    const signal = AbortSignal.any([this.#stopped.signal, AbortSignal.timeout(EXCHANGE_TIMEOUT_MS)])
    let stream: Stream | undefined
    try {
      stream = await this.#options.openStream(peer, RESTRICTED_ADVERT_PROTOCOL, signal)
      const frames = lpStream(stream, { maxDataLength: MAX_REQUEST_BYTES })
      await frames.write(this.#messageFor(peer), { signal })
      this.#receive((await frames.read({ signal })).subarray(), peer)
      await stream.close({ signal })
      return true
    } catch (error) {
      stream?.abort(error as Error)
      const previousMs = this.#failures.get(peer)?.backoffMs
      const backoffMs = previousMs === undefined ? FIRST_BACKOFF_MS : Math.min(2 * previousMs, REPUBLISH_MS)
      this.#failures.set(peer, { backoffMs, retryAtMono: performance.now() + backoffMs })
      return false
    }
  }

  /** Also returns the peer's own last advert, which shows it whether another machine uses its key. */
  #messageFor(peer: PeerId): Uint8Array {
    const adverts = [this.#audience.has(peer) ? this.#own : undefined, this.#received.get(peer)]
    return encodeReply({ ...EMPTY_REPLY, adverts: adverts.flatMap((advert) => advert?.bytes ?? []) })
  }

  /** Each message replaces what its sender has said before, so one without an advert withdraws it. */
  #receive(frame: Uint8Array, from: PeerId): void {
    const { self, onForeign } = this.#options
    const adverts = decodeReply(frame)
      .adverts.slice(0, 2)
      .flatMap((bytes) => this.#open(bytes, from) ?? [])
    const theirs = adverts.find((advert) => advert.from === from)
    if (theirs === undefined) this.#received.delete(from)
    else this.#received.set(from, theirs)
    const foreign = adverts.find(
      (advert) => advert.from === self && advert.body.seq > (this.#own?.body.seq ?? Infinity)
    )
    if (foreign !== undefined) onForeign?.(foreign)
    this.#failures.delete(from)
    if (this.#connected.has(from)) this.#upToDate.add(from)
  }

  /** Undefined if the advert has expired. Throws if it is invalid. */
  #open(bytes: Uint8Array, from: PeerId): Signed<ResourceAdvert> | undefined {
    const { reader, limiter, bans } = this.#options
    const wasCached = reader.knows(bytes)
    const opened = reader.open(bytes)
    if ('bad' in opened) {
      if (opened.isExpired) return undefined
      limiter.checked(from, 'reject')
      bans.strike(from, 'bad advert')
      throw new Error(`sent an invalid advert (${opened.bad})`)
    }
    if (!wasCached) limiter.checked(from, 'accept')
    return opened.advert
  }
}
