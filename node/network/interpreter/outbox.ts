/**
 * Runs the effects that use the network: signs and sends messages, publishes offers, stores adverts (a provider's
 * signed description of its resources), and looks up providers.
 */
import { offerTopics } from '../../../protocol/advert/keys.ts'
import { pick } from '../../../protocol/advert/sample.ts'
import { areEnough } from '../../../protocol/fit/advert.ts'
import type { Sign } from '../../../protocol/messages/envelope.ts'
import { openEnvelope, sealEnvelope } from '../../../protocol/messages/envelope.ts'
import type { Effect } from '../../../protocol/effects.ts'
import type { Message, PeerId, ResourceAdvert, Signed } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import type { EventLog } from '../../core/events/events.ts'
import type { Metrics } from '../../core/events/metrics.ts'
import { fieldsOf, logMessage } from './traces.ts'
import type { Traces } from './traces.ts'
import type { Network, ReportTo } from './world.ts'

export interface NamedPeer {
  peer: PeerId
  name: string
}

/** A lookup has to end while the requester still waits for bids (3 s, protocol/README.md, section 5). */
export const LOOKUP_TIMEOUT_MS = 2_500

/** How many connected peers without an advert are asked per job. */
export const MAX_PEERS_WITHOUT_ADVERT = 8

export interface OutboxOptions {
  network: Network
  networkName: string
  sign: Sign
  clock: Clock
  events: EventLog
  metrics: Metrics
  traces: Traces
  report: ReportTo
  /** False if the recipient needs an update. */
  maySend: (to: PeerId, body: Message) => boolean
  /** Friends are asked directly if a lookup finds too few providers, so that their refusals explain why. */
  friends: () => NamedPeer[]
  /** Some connected peers are asked in that case too, because a paused provider has no advert. */
  connected: () => PeerId[]
  /** Delivers a message that this node sent to itself. */
  deliverToSelf: (message: Signed<Message>) => void
}

/** Sends each message once and reports failures. The protocol repeats messages where needed. */
export class Outbox {
  #options: OutboxOptions
  #inFlight = new Set<Promise<unknown>>()

  constructor(options: OutboxOptions) {
    this.#options = options
  }

  send(to: PeerId, body: Message, ttlMs: number): void {
    const { network, events, metrics, report, maySend } = this.#options
    if (!maySend(to, body)) return
    const bytes = this.#seal(body, ttlMs)
    this.#log(body, { to, bytes: bytes.length })
    if (to === network.self) return this.#toSelf(bytes)
    events.flush()
    const channel = body.type === 'tunnelOffer' || body.type === 'tunnelAnswer' ? 'mesh' : 'market'
    this.#track(network.send(to, channel, bytes)).catch((error: unknown) => {
      const { job = '', attempt = 0 } = fieldsOf(body)
      metrics.unreachable.inc()
      report({ type: 'unreachable', peer: to, messageType: body.type, job, attempt, reason: reasonOf(error) })
    })
  }

  /** Messages to this node itself are still encoded and decoded. They skip only the network and the signature check. */
  #toSelf(bytes: Uint8Array): void {
    const { networkName, clock, deliverToSelf } = this.#options
    const opened = openEnvelope(bytes, { network: networkName, wallMs: clock.wallMs(), verify: () => true })
    if (!opened.ok) throw new Error(`this node's own message cannot be decoded: ${opened.field} ${opened.reason}`)
    deliverToSelf(opened.message)
  }

  publish(topics: string[], body: Message, ttlMs: number): void {
    const { network, events } = this.#options
    const bytes = this.#seal(body, ttlMs)
    this.#log(body, { to: topics.join(','), bytes: bytes.length })
    events.flush()
    this.#track(network.publish(topics, bytes)).catch((error: unknown) => {
      events.emit({ event: 'publish:failed', ...fieldsOf(body), topics, reason: reasonOf(error) })
    })
  }

  advertise(advert: ResourceAdvert, audience?: readonly PeerId[]): void {
    const { network, events } = this.#options
    const { seq, ttlMs } = advert
    this.#track(network.advertise(this.#seal(advert, ttlMs), audience)).then(
      (holders) => events.emit({ event: 'advert:stored', seq, holders, ttlMs }),
      (error: unknown) => events.emit({ event: 'advert:failed', seq, reason: reasonOf(error) })
    )
  }

  lookup({ job, attempt, needs, limit, byPrice, withNeighbors }: Extract<Effect, { type: 'lookup' }>): void {
    const { network, report } = this.#options
    if (withNeighbors) {
      const subscribers = new Set(offerTopics(needs).flatMap((topic) => network.subscribers?.(topic) ?? []))
      report({ type: 'neighbors', job, attempt, peers: pick([...subscribers], limit, Math.random) })
    }
    const friends = this.#options.friends()
    // Includes this node, because a provider also sends its own job offers to itself.
    const directPeers = [network.self, ...friends.map(({ peer }) => peer)]
    network.lookup(needs, limit, AbortSignal.timeout(LOOKUP_TIMEOUT_MS), directPeers, byPrice).then(
      ({ candidates, seen, matched, unfit, failed, misfits = [] }) => {
        const found = candidates.map(({ peer, advert }) => {
          const { name, priceMicroPerGpuHour, payment } = advert.body
          return { peer, name, ...(byPrice && { price: { priceMicroPerGpuHour, ...(payment && { payment }) } }) }
        })
        const coveredPeers = [...directPeers, ...misfits, ...found.map(({ peer }) => peer)]
        const adverts = candidates.map(({ advert }) => advert.body)
        const fallbackPeers = areEnough(needs, adverts) ? [] : [...friends, ...this.#peersWithoutAdvert(coveredPeers)]
        const peers = [...found, ...fallbackPeers.filter(({ peer }) => !found.some((each) => each.peer === peer))]
        report({ type: 'candidates', job, attempt, seen, matched, unfit, failed, peers })
      },
      (error: unknown) =>
        report({ type: 'candidates', job, attempt, peers: [], seen: 0, matched: 0, failed: [reasonOf(error)] })
    )
  }

  #peersWithoutAdvert(coveredPeers: readonly PeerId[]): NamedPeer[] {
    const peers = this.#options.connected().filter((peer) => !coveredPeers.includes(peer))
    return peers.slice(0, MAX_PEERS_WITHOUT_ADVERT).map((peer) => ({ peer, name: '' }))
  }

  /** Resolves when everything so far was sent or has failed. */
  async settled(): Promise<void> {
    await Promise.allSettled(this.#inFlight)
  }

  #seal(body: Message, ttlMs: number): Uint8Array {
    const { clock, network, networkName, sign } = this.#options
    const issuedAt = clock.wallMs()
    const signed = { from: network.self, issuedAt, expiresAt: issuedAt + ttlMs, body }
    return sealEnvelope(signed, { network: networkName, sign })
  }

  #log(body: Message, fields: Record<string, unknown>): void {
    const { events, metrics, traces } = this.#options
    metrics.sent.inc({ type: body.type })
    logMessage(events, traces, 'message:sent', body, fields)
  }

  #track<T>(work: Promise<T>): Promise<T> {
    this.#inFlight.add(work)
    const done = (): void => {
      this.#inFlight.delete(work)
    }
    work.then(done, done)
    return work
  }
}

function reasonOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
