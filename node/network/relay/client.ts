/** The client of the UDP tunnel relay: allocates relay ports for a job, and keeps their bindings alive. */
import { addAbortListener } from 'node:events'
import { isIPv4 } from 'node:net'
import { setTimeout as delay } from 'node:timers/promises'
import type { Stream } from '@libp2p/interface'
import type { Endpoint, PeerId } from '../../../protocol/messages/messages.ts'
import { readFrames, sendFrame } from '../p2p/frames.ts'
import type { P2p } from '../p2p/p2p.ts'
import type { DatagramPort } from '../paths/datagram-port.ts'
import type { JoinRelay } from '../paths/pair-relays.ts'
import {
  COOKIE_BYTES,
  decodeRelayResponse,
  decodeBind,
  encodeBind,
  encodeRequest,
  MAX_RELAY_RESPONSE_BYTES,
  type RelayResponse,
  type RelayRequest
} from './wire.ts'

/** Timeout for an allocation request, including the dial. */
const ALLOCATE_TIMEOUT_MS = 5_000
/** Retransmission intervals until the first bind is confirmed. */
const BIND_RETRY_DELAYS_MS = [100, 200, 400, 800, 1500]
/** The keepalive interval. NATs can expire a UDP mapping after 30 s, and the relay must learn any new one. */
const BIND_EVERY_MS = 15_000
/** Backoff for reopening a lost control stream; the last value repeats. The relay keeps the port for 30 s. */
const REJOIN_AFTER_MS = [500, 2_000, 5_000, 10_000, 60_000]
/**
 * The backoff resets only after a stream has lasted this long, so that a relay that drops every stream is rarely
 * retried.
 */
const STABLE_STREAM_MS = 60_000

/** Timeout for releasing an allocation. */
const RELEASE_TIMEOUT_MS = 2_000

export type RelayNetwork = Pick<P2p, 'openRelayStream' | 'learn'>

/**
 * Creates the function that joins relays for a job.
 * @param commit the envelope of the job's Commit, the requester's signed message that lists the job's members
 */
export function relayJoiner(network: RelayNetwork, commit: Uint8Array): JoinRelay {
  return async (relay, peer, port, onMoved) => {
    const { address } = relay
    network.learn(relay.peer, [`/${isIPv4(address) ? 'ip4' : 'ip6'}/${address}/tcp/${relay.port}`])
    const allocation = await allocate(network, relay.peer, { peer, commit })
    const initialBinding = new Binding(port, { address, port: allocation.port }, allocation.cookie)
    let binding = initialBinding
    const closed = new AbortController()
    const close = (): void => {
      binding.stop()
      closed.abort()
    }
    const onReallocated = (next: Allocation): void => {
      binding.stop()
      const to = { address, port: next.port }
      binding = new Binding(port, to, next.cookie)
      void binding.confirmed.then((isBound) => isBound && onMoved(to))
    }
    void maintainAllocation(network, relay.peer, { peer, commit }, allocation, onReallocated, closed.signal)
    if (!(await initialBinding.confirmed)) {
      close()
      throw new Error(`no UDP response from port ${allocation.port} of relay ${relay.peer}`)
    }
    return { address, port: allocation.port, relayName: allocation.relayName, bind: () => binding.send(), close }
  }
}

/** A relay port, which stays allocated while its control stream is open. */
interface Allocation {
  port: number
  cookie: Buffer
  relayName?: string
  stream: Stream
  /** Resolves once the stream has ended. */
  ended: Promise<void>
}

async function allocate(network: RelayNetwork, relay: PeerId, request: RelayRequest): Promise<Allocation> {
  const deadline = AbortSignal.timeout(ALLOCATE_TIMEOUT_MS)
  const stream = await network.openRelayStream(relay, deadline)
  const response = Promise.withResolvers<RelayResponse>()
  response.promise.catch(() => {})
  const onNoResponse = (): void => response.reject(new Error(`relay ${relay} does not answer`))
  using _ = addAbortListener(deadline, onNoResponse)
  const ended = readFrames(
    stream,
    { maxBytes: MAX_RELAY_RESPONSE_BYTES, withinMs: ALLOCATE_TIMEOUT_MS },
    async (frame) => response.resolve(decodeRelayResponse(frame))
  ).then(onNoResponse, response.reject)
  try {
    await sendFrame(stream, encodeRequest(request), deadline)
    const allocation = await response.promise
    if ('refused' in allocation) throw new Error(`relay ${relay} refuses: ${allocation.refused}`)
    return { ...allocation, stream, ended }
  } catch (error) {
    stream.abort(error as Error)
    throw error
  }
}

/**
 * Reopens the control stream whenever it ends, until `closed` aborts. If the relay restarted or the allocation expired,
 * the member gets a new port.
 */
async function maintainAllocation(
  network: RelayNetwork,
  relay: PeerId,
  request: RelayRequest,
  initialAllocation: Allocation,
  onReallocated: (allocation: Allocation) => void,
  closed: AbortSignal
): Promise<void> {
  let allocation: Allocation | undefined = initialAllocation
  closed.addEventListener('abort', () => void release(allocation))
  let { cookie } = initialAllocation
  let tries = 0
  while (!closed.aborted) {
    const openedAt = performance.now()
    await allocation?.ended
    allocation = undefined
    if (performance.now() - openedAt >= STABLE_STREAM_MS) tries = 0
    while (allocation === undefined && !closed.aborted) {
      const pauseMs = REJOIN_AFTER_MS[tries++] ?? REJOIN_AFTER_MS.at(-1)
      await delay(pauseMs, undefined, { signal: closed, ref: false }).catch(() => {})
      allocation = closed.aborted ? undefined : await allocate(network, relay, request).catch(() => undefined)
    }
    if (allocation === undefined || closed.aborted) return await release(allocation)
    if (!allocation.cookie.equals(cookie)) onReallocated(allocation)
    cookie = allocation.cookie
  }
}

/** Releases an allocation by sending an empty frame to the relay. */
async function release(allocation: Allocation | undefined): Promise<void> {
  if (allocation === undefined) return
  try {
    await sendFrame(allocation.stream, new Uint8Array(), AbortSignal.timeout(RELEASE_TIMEOUT_MS))
    await allocation.stream.close({ signal: AbortSignal.timeout(RELEASE_TIMEOUT_MS) })
  } catch (error) {
    allocation.stream.abort(error as Error)
  }
}

/** Registers this member's source address with a relay, and keeps it fresh. */
class Binding {
  readonly #port: DatagramPort
  readonly #to: Endpoint
  readonly #cookie: Buffer
  readonly #unlisten: () => void
  #challenge: Buffer = Buffer.alloc(COOKIE_BYTES)
  #timer: NodeJS.Timeout | undefined
  #isBound = false
  readonly #confirmed = Promise.withResolvers<boolean>()

  constructor(port: DatagramPort, to: Endpoint, cookie: Buffer) {
    this.#port = port
    this.#to = to
    this.#cookie = cookie
    this.#unlisten = port.listen((bytes) => {
      const bind = decodeBind(bytes)
      if (bind === undefined || !bind.cookie.equals(cookie)) return
      if (bind.type === 'bound') {
        this.#isBound = true
        this.#confirmed.resolve(true)
      } else if (bind.type === 'challenge' && !bind.challenge.equals(this.#challenge)) {
        this.#challenge = bind.challenge
        this.send()
      }
    })
    this.#sendPeriodically(0)
  }

  /** Resolves with whether the relay confirmed the initial bind in time. */
  get confirmed(): Promise<boolean> {
    return this.#confirmed.promise
  }

  send(): void {
    this.#port.send(encodeBind({ type: 'bind', cookie: this.#cookie, challenge: this.#challenge }), this.#to)
  }

  stop(): void {
    clearTimeout(this.#timer)
    this.#unlisten()
    this.#confirmed.resolve(false)
  }

  #sendPeriodically(sentCount: number): void {
    const retryDelayMs = this.#isBound ? undefined : BIND_RETRY_DELAYS_MS[sentCount]
    if (retryDelayMs === undefined) this.#confirmed.resolve(false)
    this.send()
    this.#timer = setTimeout(() => this.#sendPeriodically(sentCount + 1), retryDelayMs ?? BIND_EVERY_MS).unref()
  }
}
