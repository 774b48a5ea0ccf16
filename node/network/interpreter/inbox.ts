/** Validates incoming envelopes (signature, sender, duplicate offers) and delivers their messages. */
import { refusal } from '../../../protocol/messages/make.ts'
import type { OpenEnvelopeResult, Verify } from '../../../protocol/messages/envelope.ts'
import { ANY_TIME, openEnvelope } from '../../../protocol/messages/envelope.ts'
import { type Message, type PeerId, RefusalCode, type Signed } from '../../../protocol/messages/messages.ts'
import type { Clock } from '../../core/clock.ts'
import type { PeerClocks } from '../clocks.ts'
import type { EventLog } from '../../core/events/events.ts'
import type { Metrics } from '../../core/events/metrics.ts'
import type { Verdict } from '../p2p/p2p.ts'
import { OfferFilter } from './offers.ts'
import { addressesIn, logMessage } from './traces.ts'
import type { Traces } from './traces.ts'
import type { Network } from './world.ts'

/** How a message arrived. */
export type Via = 'gossip' | 'direct'

export interface InboxOptions {
  network: Network
  networkName: string
  verify: Verify
  clock: Clock
  events: EventLog
  metrics: Metrics
  traces: Traces
  deliver: (message: Signed<Message>, via: Via) => void
  /** False if the message's signer needs an update. */
  mayReceive: (from: PeerId, body: Message) => boolean
  /** Records peers' timestamps, to detect clock skew. */
  clocks?: PeerClocks | undefined
  /** Whether a message that came directly from its signer is exempt from the timestamp checks. */
  isTimeless?: (message: Signed<Message>) => boolean
  /** Replies to a message that was dropped for clock skew. */
  reply: (to: PeerId, body: Message) => void
}

/**
 * Message types that get a refusal when they are dropped for clock skew. The sender would otherwise get no response.
 */
const REFUSED_ON_SKEW: ReadonlySet<string> = new Set(['jobOffer', 'statusAsk', 'refusal'])

export class Inbox {
  #options: InboxOptions
  #offers: OfferFilter

  constructor(options: InboxOptions) {
    this.#options = options
    this.#offers = new OfferFilter(options.clock)
  }

  /** Handler for `P2p.onEnvelope`. Gossip validation and bans depend on the verdict. */
  receive(bytes: Uint8Array, from: PeerId, via: Via): Verdict {
    const { network } = this.#options
    const opened = this.#open(bytes, from, via)
    if (!opened.ok) {
      this.#drop(from, opened.field, opened.reason)
      if (isSkewed(opened)) this.#reportSkew(bytes, from, via)
      return isSkewed(opened) ? 'ignore' : 'reject'
    }
    const { message } = opened
    const { type } = message.body
    const invalidField = via === 'direct' ? message.from !== from && 'from' : type !== 'jobOffer' && 'type'
    if (invalidField !== false) {
      this.#drop(from, invalidField, `${type} of ${message.from} via ${via}`)
      return 'reject'
    }
    if (via === 'direct') this.#options.clocks?.record(from, message.issuedAt)
    if (via === 'gossip' && (message.from === network.self || !this.#offers.isNew(message))) return 'ignore'
    for (const { peer, addrs } of addressesIn(message)) if (peer !== network.self) network.learn(peer, addrs)
    if (!this.#options.mayReceive(message.from, message.body)) {
      this.#drop(message.from, 'release', `${type} of an outdated peer`)
      // `reject` would lead to a ban.
      return 'ignore'
    }
    this.deliver(message, via)
    return 'accept'
  }

  /** Passes on a message that was checked, or that this node sent to itself. */
  deliver(message: Signed<Message>, via: Via): void {
    const { events, metrics, traces, deliver } = this.#options
    metrics.received.inc({ type: message.body.type })
    logMessage(events, traces, 'message:received', message.body, { from: message.from, via })
    deliver(message, via)
  }

  /** A clock jump must not end a running job, so that job's messages skip the timestamp checks. */
  #open(bytes: Uint8Array, from: PeerId, via: Via): OpenEnvelopeResult {
    const { networkName: network, verify, clock, isTimeless } = this.#options
    const opened = openEnvelope(bytes, { network, wallMs: clock.wallMs(), verify })
    if (via !== 'direct' || !isSkewed(opened)) return opened
    // Decode without verifying first, so that only exempt messages cost a signature check.
    const claimed = openEnvelope(bytes, { network, wallMs: ANY_TIME, verify: () => true })
    if (!claimed.ok || claimed.message.from !== from || isTimeless?.(claimed.message) !== true) return opened
    return openEnvelope(bytes, { network, wallMs: ANY_TIME, verify })
  }

  /**
   * Handles an expired or future-dated message: records the sender's time and replies with a signed refusal, so that
   * both sides see the skew. Forwarded messages are ignored, because anyone can replay another peer's old messages.
   */
  #reportSkew(bytes: Uint8Array, from: PeerId, via: Via): void {
    const { networkName, verify, clocks, clock, reply } = this.#options
    if (clocks?.mayCheck(from, via) !== true) return
    const opened = openEnvelope(bytes, { network: networkName, wallMs: ANY_TIME, verify })
    if (!opened.ok || opened.message.from !== from) return
    const { body, issuedAt } = opened.message
    if (via === 'direct') clocks.record(from, issuedAt)
    if (!REFUSED_ON_SKEW.has(body.type) || !('job' in body) || !clocks.mayReply(from)) return
    const [asked, have] = [issuedAt, clock.wallMs()].map((at) => new Date(at).toISOString()) as [string, string]
    reply(from, refusal('jobOffer', body, { code: RefusalCode.badRequest, field: 'issuedAt', asked, have }))
  }

  #drop(peer: PeerId, field: string, reason: string): void {
    this.#options.metrics.dropped.inc({ reason: field })
    this.#options.events.emit({ event: 'message:dropped', peer, field, reason })
  }
}

function isSkewed(opened: OpenEnvelopeResult): boolean {
  return !opened.ok && (opened.field === 'expiresAt' || opened.field === 'issuedAt')
}
