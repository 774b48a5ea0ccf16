/**
 * Keeps the member list in step with all connected peers: when a connection opens, and after each change. A change thus
 * reaches every connected member within a few round trips, whether or not its admin stays online.
 */
import type { Connection, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { isForGuests, type MemberList } from '../../../protocol/network/members/list.ts'
import type { SignedRecord } from '../../../protocol/network/members/records.ts'
import { pause } from '../../core/waiting.ts'
import { sendFrame, serveFrames } from '../p2p/frames.ts'
import { createLimiter } from '../p2p/limiter.ts'
import type { SwarmLibp2p } from '../p2p/swarm-libp2p.ts'
import { MEMBER_NOISE } from './handshake.ts'
import { decodeSync, MEMBERS_PROTOCOL, reconcile, respond, SYNC_LIMITS } from './sync.ts'

/** A peer that is out of step after a failure is tried again this often. */
const RETRY_MS = 5000

/** `outdated` is a node that has not followed the upgrade. */
export type SyncResult = 'confirmed' | 'outdated' | 'failed'

export interface ExchangeOptions {
  node: SwarmLibp2p
  list: MemberList
  merge: (records: SignedRecord[]) => void
}

interface Link {
  /** The records that were added since the last sync began. */
  fresh: SignedRecord[]
  /** Never rejects. */
  last: Promise<SyncResult>
  /** Whether `last` has yet to begin, so that it covers further changes too. */
  isQueued: boolean
  result?: SyncResult
}

export class ListExchange {
  readonly #options: ExchangeOptions
  readonly #links = new Map<PeerId, Link>()
  readonly #limiter = createLimiter()
  readonly #stopped = new AbortController()
  #retryTimer: NodeJS.Timeout | undefined

  constructor(options: ExchangeOptions) {
    this.#options = options
  }

  async start(): Promise<void> {
    const { node } = this.#options
    const { signal } = this.#stopped
    const serve = async (stream: Stream, { remotePeer }: Connection): Promise<void> =>
      await this.#serve(stream, remotePeer.toString())
    node.addEventListener('connection:open', ({ detail }) => this.#onOpen(detail), { signal })
    node.addEventListener('peer:disconnect', ({ detail }) => this.#links.delete(detail.toString()), { signal })
    // A peer that follows the upgrade keeps its connection, and announces the protocol.
    node.addEventListener(
      'peer:identify',
      ({ detail: { peerId, protocols } }) => {
        const peer = peerId.toString()
        if (this.#links.get(peer)?.result === 'outdated' && protocols.includes(MEMBERS_PROTOCOL)) void this.sync(peer)
      },
      { signal }
    )
    await node.handle(MEMBERS_PROTOCOL, serve, { maxInboundStreams: 4, maxOutboundStreams: 4 })
    this.#retryTimer = setInterval(() => this.#retry(), RETRY_MS).unref()
  }

  stop(): void {
    clearInterval(this.#retryTimer)
    this.#stopped.abort(new Error('this node is stopping'))
  }

  /** Syncs with a connected peer. The result covers all records that the list has now. */
  async sync(peer: PeerId, fresh: readonly SignedRecord[] = []): Promise<SyncResult> {
    const link: Link = this.#links.get(peer) ?? { fresh: [], last: Promise.resolve('failed'), isQueued: false }
    this.#links.set(peer, link)
    link.fresh.push(...fresh)
    if (!link.isQueued) link.last = link.last.then(async () => (link.result = await this.#run(peer, link)))
    link.isQueued = true
    return await link.last
  }

  async syncAll(fresh: readonly SignedRecord[]): Promise<void> {
    await Promise.all(this.#options.node.getPeers().map(async (peer) => await this.sync(peer.toString(), fresh)))
  }

  #onOpen({ direction, encryption, remotePeer }: Connection): void {
    if (direction === 'outbound' || encryption !== MEMBER_NOISE) void this.sync(remotePeer.toString())
  }

  #retry(): void {
    for (const [peer, { result, isQueued }] of this.#links) if (result === 'failed' && !isQueued) void this.sync(peer)
  }

  async #run(peer: PeerId, link: Link): Promise<SyncResult> {
    const { node, list } = this.#options
    link.isQueued = false
    const fresh = link.fresh.splice(0).filter((record) => this.#isMember(peer) || isForGuests(record))
    const connection = node.getConnections(peerIdFromString(peer)).find(({ status }) => status === 'open')
    if (connection === undefined) {
      this.#links.delete(peer)
      return 'failed'
    }
    const side = {
      list,
      isWhole: () => this.#sharesWhole(peer),
      merge: (records: SignedRecord[]) => this.#mergeFrom(peer, records)
    }
    try {
      return (await reconcile(connection, side, fresh, this.#stopped.signal)) ? 'confirmed' : 'failed'
    } catch (error) {
      return (error as Error).name === 'UnsupportedProtocolError' ? 'outdated' : 'failed'
    }
  }

  async #serve(stream: Stream, peer: PeerId): Promise<void> {
    const { list } = this.#options
    const { signal } = this.#stopped
    await serveFrames(stream, SYNC_LIMITS, async (frame) => {
      await this.#throttle(peer, frame.length)
      const request = decodeSync(frame)
      this.#mergeFrom(peer, list.decode(request.records))
      const response = respond(list, request, this.#sharesWhole(peer))
      await this.#throttle(peer, response.length)
      await sendFrame(stream, response, AbortSignal.any([signal, AbortSignal.timeout(SYNC_LIMITS.withinMs)]))
    })
  }

  async #throttle(peer: PeerId, bytes: number): Promise<void> {
    while (!this.#limiter.admit(peer, bytes)) await pause(this.#limiter.waitMs(peer, bytes), this.#stopped.signal)
  }

  /** Any key can sign a revocation, so only members may bring one. */
  #mergeFrom(peer: PeerId, records: SignedRecord[]): void {
    this.#options.merge(records.filter(({ body }) => body.kind !== 'revoke' || this.#isMember(peer)))
  }

  #sharesWhole(peer: PeerId): boolean {
    return this.#isMember(peer) && this.#isMember(this.#options.node.peerId.toString())
  }

  #isMember(peer: PeerId): boolean {
    return this.#options.list.roll.members.has(peer)
  }
}
