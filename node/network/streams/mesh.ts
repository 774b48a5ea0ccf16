/**
 * Connects a job's members by proxied TCP streams, where WireGuard cannot be used. A pair stays on standby, without a
 * listener or route, until one side starts it. The other side switches when the first stream arrives, so both always
 * agree.
 */
import type { Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { Queue } from '../../core/queues.ts'
import { pause } from '../../core/waiting.ts'
import type { Privileged } from '../../machine/privileged/verbs.ts'
import type { PairView } from '../paths/view.ts'
import { vetEndpoints } from '../wireguard/endpoints.ts'
import { HEAD_ADDRESS, type MeshOptions, type MeshPeer } from '../wireguard/mesh.ts'
import { StreamError, type Traffic } from './framed.ts'
import { Link, Target } from './link.ts'
import type { Sessions } from './sessions.ts'
import { listenTls } from './tls.ts'

const MAX_ATTEMPTS = 5
const RETRY_MS = 1_000

export interface StreamMeshOptions extends Pick<MeshOptions, 'name' | 'vetting' | 'onFailed' | 'onApart' | 'onChange'> {
  self: PeerId
  privileged: Pick<Privileged, 'connect' | 'routeStreams'>
  sessions: Sessions
  ridesOutOutages?: boolean
  /** The lease's mesh port. */
  port: number
  /** This member's mesh address and role. */
  own: { ipv4: string; isHead: boolean }
  /** Called when a pair switches to streams. Resolves once routes can be added to the job's network. */
  onStart: (peer: PeerId) => Promise<void>
  onUp: (peer: PeerId) => void
}

export type StreamPeer = Pick<MeshPeer, 'peer' | 'ipv4' | 'isHead' | 'endpoints'> & { presharedKey: Uint8Array }

interface Pair extends Pick<PairView, 'peer' | 'state' | 'why'> {
  ipv4: string
  link: Link
  /** Resolves once the route to this peer is installed. Absent on standby. */
  routed?: Promise<void>
  isStarted?: boolean
}

export class StreamMesh {
  /** For each other member, the ports that were dialed in either direction. */
  readonly ports = new Map<PeerId, Set<number>>()
  readonly #options: StreamMeshOptions
  readonly #pairs = new Map<PeerId, Pair>()
  /** The member at each routed address. */
  readonly #routes = new Map<string, PeerId>()
  readonly #routeQueue = new Queue()
  readonly #stopped = new AbortController()
  readonly #traffic: Traffic = { receivedBytes: 0, sentBytes: 0 }
  /** The member that holds `HEAD_ADDRESS`, the fixed address of the job's head node. */
  #head: PeerId | undefined
  #listening: Promise<void> | undefined

  constructor(options: StreamMeshOptions) {
    this.#options = options
  }

  /** Adds a member on standby. @param why the reason to show the user if the pair switches to streams */
  add({ peer, ipv4, isHead, endpoints, presharedKey: secret }: StreamPeer, why: string): void {
    const { self, sessions, vetting, onChange, ridesOutOutages = false } = this.#options
    this.#stopped.signal.throwIfAborted()
    this.#pairs.get(peer)?.link.close()
    if (isHead) this.#head = peer
    const link = new Link({
      self,
      peer,
      secret,
      sessions,
      ridesOutOutages,
      traffic: this.#traffic,
      endpoints: vetEndpoints(endpoints, vetting),
      onStream: async () => {
        this.start(peer)
        await this.route(peer)
      },
      connect: (target, port) => {
        this.#notePort(peer, port)
        return this.#connect(target, port, ipv4)
      },
      onChange: () => onChange?.()
    })
    this.#pairs.set(peer, { peer, ipv4, link, why, state: 'searching' })
  }

  has(peer: PeerId): boolean {
    return this.#pairs.has(peer)
  }

  /** Routes the job's TCP connections to a member through streams. */
  async route(peer: PeerId): Promise<void> {
    const pair = this.#pairs.get(peer)
    if (pair === undefined) return
    pair.routed ??= Promise.all([this.#options.onStart(peer), this.#listen()]).then(() => this.#applyRoutes())
    await pair.routed
  }

  /** Installs the route and starts connecting. Calls `onUp` on success, or `onApart` if the member is unreachable. */
  start(peer: PeerId): void {
    const pair = this.#pairs.get(peer)
    if (pair === undefined || pair.isStarted === true) return
    pair.isStarted = true
    this.#connectPair(pair).catch((error: Error) => pair.link.signal.aborted || this.#options.onFailed(peer, error))
  }

  /**
   * Disconnects a member. Its route stays, so that the job's open connections get their resets and new ones are
   * refused.
   */
  async close(peer: PeerId): Promise<void> {
    this.#pairs.get(peer)?.link.close()
    this.#pairs.delete(peer)
    // Remove the head's route, because the next head may be reached over WireGuard.
    if (this.#routes.get(HEAD_ADDRESS) === peer) await this.#applyRoutes()
  }

  pairs(): PairView[] {
    return this.#activePairs().map(({ peer, state, why, link }) => {
      const { streams, candidate } = link.currentPath
      return {
        peer,
        state,
        why,
        streams,
        mtu: 0,
        candidates: [],
        ...(candidate && { candidates: [candidate], used: 0 })
      }
    })
  }

  /** Undefined if the pair does not use streams. */
  receivedBytes(peer: PeerId): number | undefined {
    return this.#activePairs().find((pair) => pair.peer === peer)?.link.receivedBytes
  }

  /** Total traffic, including that of members that have left. Undefined until a pair uses streams. */
  get traffic(): Traffic | undefined {
    return this.#routes.size === 0 ? undefined : { ...this.#traffic }
  }

  stop(): void {
    this.#stopped.abort(new StreamError('the lease is over'))
    for (const { link } of this.#pairs.values()) link.close()
    this.#pairs.clear()
  }

  #activePairs(): Pair[] {
    return [...this.#pairs.values()].filter(({ routed }) => routed !== undefined)
  }

  async #connectPair(pair: Pair): Promise<void> {
    const { onUp, onApart, onChange } = this.#options
    const { peer, link } = pair
    await this.route(peer)
    for (let attempt = 1; pair.state === 'searching'; attempt++) {
      try {
        await link.find()
        pair.state = 'up'
      } catch (error) {
        await pause(RETRY_MS, link.signal)
        if (attempt < MAX_ATTEMPTS) continue
        pair.state = 'failed'
        pair.why = `${pair.why}, and no TCP connection works: ${(error as Error).message}`
      }
    }
    link.signal.throwIfAborted()
    onChange?.()
    if (pair.state === 'up') onUp(peer)
    else onApart?.(peer, pair.why)
  }

  #listen(): Promise<void> {
    const { port, vetting } = this.#options
    const listenOptions = { host: vetting.allowLoopback ? '127.0.0.1' : undefined, port, signal: this.#stopped.signal }
    const find = (identity: string): Link | undefined =>
      [...this.#pairs.values()].find(({ link }) => link.key.identity === identity)?.link
    // If the port is in use, peers fall back to libp2p.
    this.#listening ??= listenTls(listenOptions, find).then(
      () => {},
      () => {}
    )
    return this.#listening
  }

  async #applyRoutes(): Promise<void> {
    const { privileged, name } = this.#options
    await this.#routeQueue.run(async () => {
      const previousAddresses = [...this.#routes.keys()]
      this.#routes.delete(HEAD_ADDRESS)
      for (const { peer, ipv4 } of this.#activePairs()) {
        this.#routes.set(ipv4, peer)
        if (peer === this.#head) this.#routes.set(HEAD_ADDRESS, peer)
      }
      if (
        previousAddresses.length === this.#routes.size &&
        previousAddresses.every((address) => this.#routes.has(address))
      )
        return
      await privileged.routeStreams(name, [...this.#routes.keys()], (address, port) => this.#open(address, port))
    })
  }

  async #open(address: string, port: number): Promise<Duplex> {
    const peer = this.#routes.get(address) ?? ''
    const { link, ipv4 } = this.#pairs.get(peer) ?? {}
    // A provider that joins again has a new address.
    if (link === undefined || (address !== ipv4 && address !== HEAD_ADDRESS))
      throw new StreamError(`no member has the address ${address}`)
    this.#notePort(peer, port)
    return await link.open(address === HEAD_ADDRESS ? Target.head : Target.member, port)
  }

  #notePort(peer: PeerId, port: number): void {
    this.ports.set(peer, (this.ports.get(peer) ?? new Set<number>()).add(port))
  }

  async #connect(target: number, port: number, from: string): Promise<Socket> {
    const { privileged, name, own } = this.#options
    if (target === Target.member) return await privileged.connect(name, port, own.ipv4, from)
    if (target === Target.head && own.isHead) return await privileged.connect(name, port, HEAD_ADDRESS, from)
    throw new StreamError('this member does not have that address')
  }
}
