/**
 * UDP hole punching. Both nodes probe all of each other's candidates simultaneously, so each NAT treats the incoming
 * probes as replies.
 *
 * A probe is a 20-byte token derived from secrets that were exchanged over an encrypted connection. The reply has the
 * same size, so it cannot be used for amplification.
 */
import { createHmac } from 'node:crypto'
import type { Endpoint } from '../../../../protocol/messages/common.ts'
import { endpointKey } from '../../paths/prober.ts'
import type { OpenSocket } from './udp-socket.ts'

/** The probe schedule. An unresponsive address gets at most 13 datagrams. */
const PROBE_SCHEDULE_MS = [0, 50, 100, 200, 350, 500, 800, 1200, 1700, 2300, 3000, 3700, 4400]
/** The hole punching timeout. */
export const PUNCH_MS = 5000
/** A TTL that crosses the home NAT and a carrier-grade NAT, but expires before the peer's NAT. */
const LOW_TTL = 4
/** Limit on the peer's verified source addresses. */
const MAX_VERIFIED = 16

export interface PunchOptions {
  socket: Pick<OpenSocket, 'send' | 'listen'>
  candidates: readonly Endpoint[]
  /** Secrets of the initiator and the other side, in this order. */
  secrets: readonly [Buffer, Buffer]
  isInitiator: boolean
  signal: AbortSignal
}

/** Sends until `end` is called or the signal aborts, for at most five seconds. */
export class Punch {
  readonly #verified = new Set<string>()
  readonly #firstReply = Promise.withResolvers<Endpoint | undefined>()
  readonly #ended = Promise.withResolvers<undefined>()
  readonly #timers: NodeJS.Timeout[]
  readonly #unlisten: () => void

  constructor(options: PunchOptions) {
    const { socket, candidates, secrets, isInitiator, signal } = options
    const key = Buffer.concat(secrets)
    const token = (kind: 'ask' | 'answer', byInitiator: boolean): Buffer =>
      createHmac('sha256', key).update(`${kind} ${byInitiator}`).digest().subarray(0, 20)
    const probe = token('ask', isInitiator)
    const reply = token('answer', isInitiator)
    const theirProbe = token('ask', !isInitiator)
    const theirReply = token('answer', !isInitiator)

    this.#unlisten = socket.listen((bytes, from) => {
      const isReply = theirReply.equals(bytes)
      if (!isReply && !theirProbe.equals(bytes)) return
      if (this.#verified.size < MAX_VERIFIED) this.#verified.add(endpointKey(from))
      if (isReply) this.#firstReply.resolve(from)
      else socket.send(reply, from)
    })
    const probeAll = (ttl?: number): void => {
      for (const candidate of candidates) socket.send(probe, candidate, ttl)
    }
    // The initiator starts slightly later. If a probe reached the initiator's NAT before then, some NATs would map the
    // initiator's socket to another port. So the responder's first probes have a low TTL, and only open its own NAT.
    probeAll(isInitiator ? undefined : LOW_TTL)
    this.#timers = PROBE_SCHEDULE_MS.slice(1).map((ms) => setTimeout(probeAll, ms))
    this.#timers.push(setTimeout(() => this.end(), PUNCH_MS))
    signal.addEventListener('abort', () => this.end(), { once: true })
  }

  /** The first endpoint to reply, and thus the one with the lowest latency. Undefined if none replied. */
  get answered(): Promise<Endpoint | undefined> {
    return this.#firstReply.promise
  }

  /** Resolves when probing stops. */
  get ended(): Promise<undefined> {
    return this.#ended.promise
  }

  /** Whether an authenticated datagram has arrived from this address. */
  isProven(address: Endpoint): boolean {
    return this.#verified.has(endpointKey(address))
  }

  end(): void {
    this.#timers.forEach(clearTimeout)
    this.#unlisten()
    this.#firstReply.resolve(undefined)
    this.#ended.resolve(undefined)
  }
}
