/**
 * A TURN-like UDP relay for the WireGuard tunnels of members that have no direct path. A public node serves only the
 * members that are listed in a job's Commit, a message signed by the requester. Each member requests its own
 * allocation, and the relay pairs them by Commit and peer IDs.
 */
import type * as z from 'zod'
import { createHash, randomBytes } from 'node:crypto'
import { addAbortListener } from 'node:events'
import { setTimeout as delay } from 'node:timers/promises'
import type { Stream } from '@libp2p/interface'
import type { Verify } from '../../../protocol/messages/envelope.ts'
import { maxBytesOf } from '../../../protocol/messages/codec.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { sendFrame, serveFrames } from '../p2p/frames.ts'
import { settleWithin } from '../../core/waiting.ts'
import type { Tunnels } from '../../machine/privileged/abilities.ts'
import type { RelaySide } from '../../machine/privileged/verbs.ts'
import { type Gang, Gangs, Refusal } from './gangs.ts'
import { type PortSource, type RelayEnd, RelayPort } from './ports.ts'
import { COOKIE_BYTES, decodeRequest, encodeRelayResponse, type RelayResponse } from './wire.ts'
import { Queue } from '../../core/queues.ts'
import type { RelayUsageSchema } from '../schema.ts'

const MAX_PAIRS = 256
const MAX_PAIRS_PER_REQUESTER = 64
const MAX_PAIRS_PER_MEMBER = 32
/** One pair's maximum share of the total bandwidth. */
const PAIR_SHARE = 0.5
/** How long a pair survives without a member's control stream, so that the member can reconnect. */
const GRACE_MS = 30_000
/** Time from the first to the last byte of a request. */
const REQUEST_MS = 10_000
/** The refresh interval and TTL of kernel forwarding rules. */
const REFRESH_MS = 240_000
const KERNEL_TTL_MS = 600_000
/** Minimum interval between kernel updates. Each spawns processes, and a member could change its address constantly. */
const KERNEL_UPDATE_INTERVAL_MS = 250
/** Timeout for removing the kernel rules at shutdown. Any leftovers expire. */
const STOP_MS = 3_000
const REQUEST_LIMIT_BYTES = maxBytesOf('commit') + 256

export interface TunnelRelaysOptions {
  network: string
  /** This node's name, which appears in the status of relayed jobs. */
  name: string
  verify: Verify
  /** The bandwidth limit for all pairs together. */
  mbps: number
  ports: PortSource
  maxPorts: number
  /** Whether new requests are accepted. Default: yes. */
  mayRelay?: () => boolean
  /** Enables kernel forwarding. If it is absent or fails, datagrams are forwarded in user space. */
  privileged?: Pick<Tunnels, 'relay' | 'closeRelay' | 'relayedBytes'> | undefined
}

interface MemberEnd extends RelayEnd {
  /** The member's open control streams, which keep the allocation alive. */
  streams: Set<Stream>
  /** The timer that closes the pair if the member does not reconnect. */
  grace?: NodeJS.Timeout
}

export type RelayUsage = z.infer<typeof RelayUsageSchema>

/** Two members that are relayed to each other. Each has an entry in `ends` once it has requested a port. */
interface Pair {
  id: string
  /** The job's members, from its verified Commit. */
  gang: Gang
  peers: readonly [PeerId, PeerId]
  mayPass: (bytes: number) => boolean
  ends: Map<PeerId, MemberEnd>
}

/** Ends the pair at once if `isDone`. Otherwise the stream was lost, and the grace period starts. */
type Leave = (isDone?: boolean) => void

/** A node's tunnel relay. `serve` never rejects, whatever a peer sends. */
export class TunnelRelays {
  readonly #options: TunnelRelaysOptions
  readonly #pairs = new Map<string, Pair>()
  readonly #gangs: Gangs
  readonly #ports: RelayPort[] = []
  readonly #stopping = new AbortController()
  readonly #totalLimiter: (bytes: number) => boolean
  readonly #timer: NodeJS.Timeout
  #allocationQueue = new Queue()
  /** Pairs whose kernel rules are out of date. */
  readonly #stalePairIds = new Set<string>()
  #syncing: Promise<void> | undefined
  /** Bytes forwarded in user space. */
  #bytes = 0

  constructor(options: TunnelRelaysOptions) {
    this.#options = options
    this.#gangs = new Gangs(options.network, options.verify)
    this.#totalLimiter = rateLimiter(this.#bytesPerSecond)
    this.#timer = setInterval(() => this.#refresh(), REFRESH_MS).unref()
  }

  /** The number of pairs in which both members have bound their ports. */
  get count(): number {
    return [...this.#pairs.values()].filter(isBound).length
  }

  async usage(): Promise<RelayUsage> {
    const kernelBytes = (await this.#options.privileged?.relayedBytes().catch(() => 0)) ?? 0
    return { pairs: this.count, bytes: this.#bytes + kernelBytes }
  }

  async serve(stream: Stream, from: PeerId): Promise<void> {
    using _ = addAbortListener(this.#stopping.signal, () => stream.abort(new Error('this node is stopping')))
    // Abort streams that do not obtain an allocation in time.
    using allocationTimer = setTimeout(() => stream.abort(new Error('this stream is not used')), REQUEST_MS)
    let leave: Leave | undefined
    await serveFrames(stream, { maxBytes: REQUEST_LIMIT_BYTES, withinMs: REQUEST_MS }, async (frame) => {
      if (leave !== undefined) return leave(true)
      const response = await this.#join(stream, from, frame)
      if ('leave' in response) {
        leave = response.leave
        clearTimeout(allocationTimer)
      }
      await sendFrame(stream, encodeRelayResponse(response), this.#stopping.signal)
    })
    leave?.()
  }

  /** Ends the pairs with such a peer on either side at once, without a grace period. */
  closePairsWith(isExcluded: (peer: PeerId) => boolean): void {
    for (const pair of this.#pairs.values()) if (pair.peers.some(isExcluded)) void this.#closePair(pair)
  }

  /** Ends all pairs. Takes three seconds at most. */
  async stop(): Promise<void> {
    this.#stopping.abort(new Error('this node is stopping'))
    clearInterval(this.#timer)
    const closeAll = async (): Promise<void> => {
      await this.#allocationQueue.idle()
      await Promise.all([...this.#pairs.values()].map((pair) => this.#closePair(pair)))
      await this.#syncing
    }
    await settleWithin(STOP_MS, closeAll())
  }

  async #join(stream: Stream, from: PeerId, frame: Uint8Array): Promise<RelayResponse & { leave?: Leave }> {
    try {
      if (this.#options.mayRelay?.() === false) throw new Refusal('it has reached its monthly traffic limit')
      const { peer, commit } = decodeRequest(frame)
      const gang = this.#gangs.verifyCommit(commit, from)
      if (from === peer || !gang.members.has(from) || !gang.members.has(peer))
        throw new Refusal('the job does not have both members')
      // Serialized, so that concurrent requests from both members end up in the same pair.
      const { pair, end } = await this.#allocationQueue.run(() => this.#allocateEnd(gang, from, peer))
      end.streams.add(stream)
      clearTimeout(end.grace)
      const leave: Leave = (isDone = false) => {
        end.streams.delete(stream)
        if (end.streams.size > 0 || this.#pairs.get(pair.id) !== pair) return
        if (isDone) return void this.#closePair(pair)
        end.grace = setTimeout(() => void this.#closePair(pair), GRACE_MS).unref()
      }
      return { port: end.port.number, cookie: end.cookie, relayName: this.#options.name, leave }
    } catch (error) {
      return { refused: error instanceof Refusal ? error.message : 'it has no free port' }
    }
  }

  /** Finds or creates a member's end of a pair. */
  async #allocateEnd(gang: Gang, from: PeerId, peer: PeerId): Promise<{ pair: Pair; end: MemberEnd }> {
    this.#stopping.signal.throwIfAborted()
    const pairKey = [gang.digest, ...[from, peer].sort()].join('|')
    const id = createHash('sha256').update(pairKey).digest('hex').slice(0, 32)
    const existingPair = this.#pairs.get(id)
    const existingEnd = existingPair?.ends.get(from)
    if (existingPair !== undefined && existingEnd !== undefined) return { pair: existingPair, end: existingEnd }
    if (existingPair === undefined) this.#checkCapacity(gang, from)
    const port = this.#freePort(gang, from) ?? (await this.#openPort())
    // The pair may have ended while the port was opened.
    const pair: Pair = this.#pairs.get(id) ?? {
      id,
      gang,
      peers: [from, peer],
      mayPass: this.#createPairLimiter(),
      ends: new Map()
    }
    const other = pair.ends.get(peer)
    const end: MemberEnd = {
      cookie: randomBytes(COOKIE_BYTES),
      port,
      address: undefined,
      other,
      mayPass: pair.mayPass,
      onAddress: () => void this.#syncKernel(pair),
      streams: new Set()
    }
    port.add(end)
    if (other !== undefined) other.other = end
    pair.ends.set(from, end)
    this.#pairs.set(id, pair)
    return { pair, end }
  }

  #checkCapacity({ requester }: Gang, member: PeerId): void {
    const pairs = [...this.#pairs.values()]
    const isFull =
      pairs.length >= MAX_PAIRS ||
      pairs.filter(({ gang }) => gang.requester === requester).length >= MAX_PAIRS_PER_REQUESTER ||
      pairs.filter(({ ends }) => ends.has(member)).length >= MAX_PAIRS_PER_MEMBER
    if (isFull) throw new Refusal('it is at capacity')
  }

  /**
   * Finds a port that the member does not use in this job yet. A member has one source address, so only the port
   * identifies which peer a datagram is for.
   */
  #freePort(gang: Gang, member: PeerId): RelayPort | undefined {
    const pairs = [...this.#pairs.values()].filter((pair) => pair.gang.digest === gang.digest)
    const used = new Set(pairs.map(({ ends }) => ends.get(member)?.port))
    return this.#ports.find((port) => !used.has(port))
  }

  async #openPort(): Promise<RelayPort> {
    if (this.#ports.length >= this.#options.maxPorts) throw new Refusal('it has no free port')
    const port = await RelayPort.open(this.#options.ports)
    this.#ports.push(port)
    return port
  }

  /**
   * Queues an update of a pair's kernel rules. The pair's state is read when the update runs, so that no stale address
   * or ended pair stays in the kernel.
   */
  #syncKernel({ id }: Pair): Promise<void> {
    this.#stalePairIds.add(id)
    this.#syncing ??= this.#applyChanges()
    return this.#syncing
  }

  async #applyChanges(): Promise<void> {
    while (this.#stalePairIds.size > 0) {
      const ids = [...this.#stalePairIds]
      this.#stalePairIds.clear()
      await Promise.all(ids.map((id) => this.#apply(id)))
      await delay(KERNEL_UPDATE_INTERVAL_MS, undefined, { signal: this.#stopping.signal, ref: false }).catch(() => {})
    }
    this.#syncing = undefined
  }

  /** If kernel forwarding fails, the pair falls back to user space. */
  async #apply(id: string): Promise<void> {
    const { privileged } = this.#options
    const sides = [...(this.#pairs.get(id)?.ends.values() ?? [])].flatMap(({ port, address }): RelaySide[] =>
      address === undefined ? [] : [{ port: port.number, peer: address }]
    )
    const [first, second] = sides
    const caps = { bytesPerSecond: this.#bytesPerSecond * PAIR_SHARE, ttlMs: KERNEL_TTL_MS }
    try {
      if (first === undefined || second === undefined) await privileged?.closeRelay(id)
      else await privileged?.relay({ id, sides: [first, second], ...caps }, this.#bytesPerSecond)
    } catch {
      await privileged?.closeRelay(id).catch(() => {})
    }
  }

  async #closePair(pair: Pair): Promise<void> {
    if (this.#pairs.get(pair.id) !== pair) return
    this.#pairs.delete(pair.id)
    for (const end of pair.ends.values()) {
      clearTimeout(end.grace)
      for (const stream of end.streams) stream.abort(new Error('the relay of this pair has ended'))
      end.port.remove(end)
      if (!end.port.isUnused) continue
      this.#ports.splice(this.#ports.indexOf(end.port), 1)
      end.port.close()
      this.#options.ports.release(end.port.number)
    }
    await this.#syncKernel(pair)
  }

  #refresh(): void {
    for (const pair of this.#pairs.values()) void this.#syncKernel(pair)
  }

  #createPairLimiter(): (bytes: number) => boolean {
    const mayPass = rateLimiter(this.#bytesPerSecond * PAIR_SHARE)
    return (bytes) => {
      const passes = mayPass(bytes) && this.#totalLimiter(bytes)
      if (passes) this.#bytes += bytes
      return passes
    }
  }

  get #bytesPerSecond(): number {
    return (this.#options.mbps * 1e6) / 8
  }
}

function isBound({ ends }: Pair): boolean {
  return ends.size === 2 && [...ends.values()].every(({ address }) => address !== undefined)
}

/** A token bucket with a burst of one second. Excess datagrams are dropped, not queued. */
function rateLimiter(bytesPerSecond: number): (bytes: number) => boolean {
  let tokens = bytesPerSecond
  let updatedAt = performance.now()
  return (bytes) => {
    const now = performance.now()
    tokens = Math.min(bytesPerSecond, tokens + ((now - updatedAt) / 1000) * bytesPerSecond)
    updatedAt = now
    if (tokens < bytes) return false
    tokens -= bytes
    return true
  }
}
