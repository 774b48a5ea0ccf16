/**
 * Propagates network files between peers. Two nodes exchange version numbers, and the one that is behind fetches the
 * missing versions and then notifies its own peers. An update thus reaches all nodes within seconds. The numbers also
 * reveal when peers withhold a newer version.
 */
import type * as z from 'zod'
import type { PeerId as Libp2pPeerId, Stream } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { lpStream } from '@libp2p/utils'
import { wire } from '../../../proto/wire.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { MAX_LIST_BYTES } from '../../../protocol/network/file-exclusions.ts'
import { packFile, unpackFile } from '../../../protocol/network/file-wire.ts'
import { shuffled } from '../../core/shuffled.ts'
import { settleWithin } from '../../core/waiting.ts'
import { RecentMap } from '../../core/recent-map.ts'
import { decoded } from '../p2p/errors.ts'
import { sendFrame, serveFrames } from '../p2p/frames.ts'
import type { SwarmLibp2p } from '../p2p/swarm-libp2p.ts'
import type { NetworkFiles } from './network-files.ts'
import type { WithheldSchema } from '../schema.ts'

export const NETWORK_FILE_PROTOCOL = '/swarm/network-file/1.0.0'

const RESPONSE_TIMEOUT_MS = 20_000
const MAX_REQUEST_BYTES = 64
const MAX_RESPONSE_BYTES = MAX_LIST_BYTES + 64 * 1024
/** Fan-out for announcing a new version. */
const MAX_NOTIFIED = 64
const MAX_IN_FLIGHT = 64
/** A few peers are polled at this interval, in case an announcement was missed. */
const POLL_INTERVAL_MS = 3_600_000
const PEERS_PER_POLL = 3
/** Minimum interval for sending the exclusion list to one peer, because the list can be large. */
const LIST_EVERY_MS = 60_000
const MAX_TRACKED_PEERS = 256
/** This many peers must claim a newer version before the user is warned, because one could be lying. */
const MIN_WITNESSES = 3

/** A newer version that peers claim to have, but do not deliver. */
export type Withheld = z.infer<typeof WithheldSchema>

export type FileExchange = ReturnType<typeof exchangeFiles>

export function exchangeFiles(node: SwarmLibp2p, files: NetworkFiles) {
  const stopped = new AbortController()
  const peerVersions = new RecentMap<PeerId, number>(MAX_TRACKED_PEERS)
  const listSentAt = new RecentMap<PeerId, number>(MAX_TRACKED_PEERS)
  const inFlight = new Map<PeerId, Promise<void>>()
  let pollTimer: NodeJS.Timeout | undefined

  /** Fetches from a peer until this node is up to date or makes no progress. */
  const fetchFrom = async (peer: Libp2pPeerId): Promise<void> => {
    for (;;) {
      const { version } = files.newest
      const { needsList } = files
      const signal = AbortSignal.any([stopped.signal, AbortSignal.timeout(RESPONSE_TIMEOUT_MS)])
      let peerVersion = 0
      const stream = await node.dialProtocol(peer, NETWORK_FILE_PROTOCOL, { signal })
      try {
        const frames = lpStream(stream, { maxDataLength: MAX_RESPONSE_BYTES })
        await frames.write(wire.NetworkFileAsk.encode({ version, exclusions: needsList }).finish(), { signal })
        const bytes = (await frames.read({ signal })).subarray()
        const response = decoded(() => wire.NetworkFileAnswer.decode(bytes))
        await stream.close({ signal })
        peerVersion = response.version
        peerVersions.set(peer.toString(), peerVersion)
        files.take(response.files.map(unpackFile).filter((bundle) => 'file' in bundle))
        if (response.exclusions.length > 0) files.takeList(new Uint8Array(response.exclusions))
      } catch (error) {
        stream.abort(error as Error)
        throw error
      }
      const hasProgress = files.newest.version > version || (needsList && !files.needsList)
      const hasMore = peerVersion > files.newest.version || files.needsList
      if (!hasProgress || !hasMore) return
    }
  }
  const syncWith = async (peer: PeerId): Promise<void> => {
    const id = peerIdFromString(peer)
    const pending = inFlight.get(peer)
    if (pending !== undefined) return await pending
    if (stopped.signal.aborted || inFlight.size >= MAX_IN_FLIGHT || node.getConnections(id).length === 0) return
    // Failures are ignored, because other peers have the same file.
    const sync = fetchFrom(id).catch(() => undefined)
    inFlight.set(peer, sync)
    await sync.finally(() => inFlight.delete(peer))
  }
  /** Connected peers that know this protocol, in random order. */
  const samplePeers = async (limit: number): Promise<PeerId[]> => {
    const chosen: PeerId[] = []
    for (const peer of shuffled(node.getPeers())) {
      if (chosen.length === limit) break
      const peerInfo = await node.peerStore.get(peer).catch(node.services.storeErrors.log)
      if (peerInfo?.protocols.includes(NETWORK_FILE_PROTOCOL) === true) chosen.push(peer.toString())
    }
    return chosen
  }
  const syncWithSample = async (limit: number): Promise<void> =>
    void (await Promise.all((await samplePeers(limit)).map(syncWith)))

  const serve = async (stream: Stream, from: PeerId): Promise<void> =>
    await serveFrames(stream, { maxBytes: MAX_REQUEST_BYTES, withinMs: RESPONSE_TIMEOUT_MS }, async (frame) => {
      const request = decoded(() => wire.NetworkFileAsk.decode(frame))
      peerVersions.set(from, request.version)
      const { version } = files.newest
      const list = request.exclusions && request.version === version && maySendList(from) ? files.list : undefined
      const response = wire.NetworkFileAnswer.encode({
        version,
        files: files.versionsAfter(request.version).map(packFile),
        ...(list === undefined ? {} : { exclusions: list })
      })
      await sendFrame(stream, response.finish(), AbortSignal.timeout(RESPONSE_TIMEOUT_MS))
      if (request.version > version) void syncWith(from)
    })
  const maySendList = (peer: PeerId): boolean => {
    const now = performance.now()
    if (now - (listSentAt.get(peer) ?? -Infinity) < LIST_EVERY_MS) return false
    listSentAt.set(peer, now)
    return true
  }

  files.onChange((isNewer) => isNewer && void syncWithSample(MAX_NOTIFIED))
  node.addEventListener('peer:identify', ({ detail: { peerId, protocols, connection } }) => {
    // Only the dialer sends a request, or a public node would query every peer that joins.
    if (connection.direction === 'outbound' && protocols.includes(NETWORK_FILE_PROTOCOL))
      void syncWith(peerId.toString())
  })

  return {
    /** To be called once the node has started. */
    start: async (): Promise<void> => {
      await node.handle(NETWORK_FILE_PROTOCOL, (stream, { remotePeer }) => serve(stream, remotePeer.toString()), {
        maxInboundStreams: 2,
        maxOutboundStreams: 2
      })
      pollTimer = setInterval(() => void syncWithSample(PEERS_PER_POLL), POLL_INTERVAL_MS)
      pollTimer.unref()
      // Covers peers that connected earlier, without delaying startup.
      void syncWithSample(PEERS_PER_POLL)
    },
    /** Polls a few peers now. */
    ask: async () => await syncWithSample(PEERS_PER_POLL),
    stop: async (): Promise<void> => {
      clearInterval(pollTimer)
      stopped.abort(new Error('this node is stopping'))
      await settleWithin(1000, Promise.all(inFlight.values()))
    },
    withheld: (): Withheld | undefined => {
      const newer = [...peerVersions.values()].filter((version) => version > files.newest.version)
      if (newer.length < MIN_WITNESSES || newer.length * 2 <= peerVersions.size) return undefined
      return { version: Math.min(...newer), peers: newer.length }
    }
  }
}
