/** Sends and answers authenticated pings between a job's members. `pair.ts` schedules them. */
import { randomBytes } from 'node:crypto'
import type { Endpoint, PeerId, RelayPoint } from '../../../protocol/messages/messages.ts'
import { RecentMap } from '../../core/recent-map.ts'
import type { DatagramPort } from './datagram-port.ts'
import {
  decodeProbe,
  encodePing,
  encodePong,
  encodeRelays,
  type Ping,
  type Pong,
  type ProbeKeys,
  tagOf
} from './probe-wire.ts'

/** Limit on outstanding pings per peer. The oldest is dropped first. */
const MAX_PENDING_PINGS = 64

/** The contents of a pong. */
export interface PongInfo {
  /** How long the peer delayed the pong. Subtract it from the RTT. */
  heldMs: number
  /** This member's endpoint as the peer observes it on this path. */
  mapped: Endpoint
  /** Whether the peer has a public address of its own. */
  isPublic: boolean
}

/**
 * Called with the source of an authenticated ping. The pong is delayed until the result resolves, because it signals
 * that the tunnel accepts this endpoint. If this throws, no pong is sent. The second argument is the peer's
 * self-reported mapped endpoint.
 */
export type OnPing = (from: Endpoint, own?: Endpoint) => Promise<void> | undefined

interface Remote {
  keys: ProbeKeys
  onPing: OnPing
  onRelays: (relays: RelayPoint[]) => void
  waiting: RecentMap<string, { to: string; onPong: (pong: PongInfo) => void }>
}

/** The probes of one job, on a socket that shares the tunnel's port. */
export class Prober {
  readonly #port: DatagramPort
  readonly #isPublic: boolean
  readonly #remotes = new Map<PeerId, Remote>()
  readonly #byTag = new Map<string, Remote>()
  readonly #unlisten: () => void
  /** This member's NAT-mapped endpoint, if known. It is included in pings. */
  own: Endpoint | undefined

  /** @param isPublic whether this member has a public address of its own */
  constructor(port: DatagramPort, isPublic: boolean) {
    this.#port = port
    this.#isPublic = isPublic
    this.#unlisten = port.listen((bytes, from) => this.#onDatagram(Buffer.from(bytes), from))
  }

  /** @param onRelays called with the peer's updated relay list */
  add(peer: PeerId, keys: ProbeKeys, onPing: OnPing, onRelays: Remote['onRelays'] = () => {}): void {
    this.remove(peer)
    const remote: Remote = { keys, onPing, onRelays, waiting: new RecentMap(MAX_PENDING_PINGS) }
    this.#remotes.set(peer, remote)
    this.#byTag.set(keys.receive.tag.toString('latin1'), remote)
  }

  remove(peer: PeerId): void {
    const remote = this.#remotes.get(peer)
    if (remote === undefined) return
    this.#remotes.delete(peer)
    this.#byTag.delete(remote.keys.receive.tag.toString('latin1'))
  }

  /** Sends a ping. `onPong` is called at most once. @param bytes the padded size, for MTU probes */
  ping(peer: PeerId, to: Endpoint, onPong: (pong: PongInfo) => void, bytes?: number): void {
    const remote = this.#remotes.get(peer)
    if (remote === undefined) return
    const { own } = this
    const id = randomBytes(8)
    remote.waiting.set(id.toString('latin1'), { to: endpointKey(to), onPong })
    this.#port.send(
      encodePing(remote.keys.send, { id, isPublic: this.#isPublic, ...(own === undefined ? {} : { own }) }, bytes),
      to
    )
  }

  /** Sends this member's current relay list to a peer. */
  sendRelays(peer: PeerId, to: Endpoint, relays: readonly RelayPoint[]): void {
    const remote = this.#remotes.get(peer)
    if (remote !== undefined) this.#port.send(encodeRelays(remote.keys.send, relays), to)
  }

  close(): void {
    this.#unlisten()
    this.#remotes.clear()
    this.#byTag.clear()
  }

  #onDatagram(data: Buffer, from: Endpoint): void {
    const remote = this.#byTag.get(tagOf(data) ?? '')
    const probe = remote && decodeProbe(remote.keys.receive, data)
    if (probe?.type === 'ping') void this.#onPing(remote as Remote, probe, from)
    if (probe?.type === 'pong') onPong(remote as Remote, probe, from)
    if (probe?.type === 'relays') remote?.onRelays(probe.relays)
  }

  async #onPing({ keys, onPing }: Remote, { id, own }: Ping, from: Endpoint): Promise<void> {
    const arrivedAt = performance.now()
    try {
      const tunnelReady = onPing(from, own)
      if (tunnelReady !== undefined) await tunnelReady
    } catch {
      // The tunnel cannot use this endpoint, so no pong is sent.
      return
    }
    const heldUs = (performance.now() - arrivedAt) * 1000
    this.#port.send(encodePong(keys.send, { id, isPublic: this.#isPublic, heldUs, mapped: from }), from)
  }
}

function onPong({ waiting }: Remote, { id, heldUs, mapped, isPublic }: Pong, from: Endpoint): void {
  const key = id.toString('latin1')
  const ping = waiting.get(key)
  // A pong from elsewhere says nothing about the address that was pinged.
  if (ping === undefined || ping.to !== endpointKey(from)) return
  waiting.delete(key)
  ping.onPong({ heldMs: heldUs / 1000, mapped, isPublic })
}

/** An endpoint as a map key. */
export function endpointKey({ address, port }: Endpoint): string {
  return `${address} ${port}`
}
