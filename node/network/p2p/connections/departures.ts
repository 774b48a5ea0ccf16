/**
 * Tells a dead node from a dead link. When a node dies, its kernel closes its connections and refuses new ones, and its
 * relays do the same on its behalf. A dead link, like a host without power, is only silent.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Connection, StreamCloseEvent } from '@libp2p/interface'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { hostOf, isRelayed, withoutPeer } from '../addresses.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** A relay also closes the circuits of a silent peer, but only after a longer silence than this. */
const RELAY_SILENCE_MS = 2900
/** Only peers that sent a message this recently are redialed. Members of a job send one every two seconds. */
const ACTIVE_MS = 30_000
/** The time that a living peer gets to reconnect by itself, for example through another relay. */
const RECONNECT_MS = 5000
const DIAL_MS = 5000
const MAX_ADDRESSES = 8

export interface DepartureOptions {
  mayDial: (address: Multiaddr) => boolean
  onGone: (peer: PeerId) => void
}

/** Returns the function that records a message from a peer. */
export function watchDepartures(node: SwarmLibp2p, { mayDial, onGone }: DepartureOptions): (peer: PeerId) => void {
  const heardMonoMs = new Map<PeerId, number>()
  const checking = new Set<PeerId>()

  /** Bypasses libp2p's dial queue, which would join a running dial and lose the error of each address. */
  const isRefused = async (address: Multiaddr, peer: PeerId): Promise<boolean> => {
    try {
      await node.services.transports.dial(
        multiaddr(`${withoutPeer(address)}/p2p/${peer}`),
        AbortSignal.timeout(DIAL_MS)
      )
      return false
    } catch (error) {
      const { code, address: host, message } = error as Error & { code?: string; address?: string }
      // libp2p has no field for the relay's status.
      if (isRelayed(address)) return message.includes('NO_RESERVATION')
      return code === 'ECONNREFUSED' && host === hostOf(address)?.host
    }
  }
  const addressesOf = async (connection: Connection, silentMs: number): Promise<Multiaddr[]> => {
    const { remotePeer, remoteAddr, direction } = connection
    if (direction === 'outbound' && !isRelayed(remoteAddr)) return [remoteAddr]
    const stored = await node.peerStore.get(remotePeer).catch(node.services.storeErrors.log)
    const known = stored?.addresses.map(({ multiaddr: address }) => address) ?? []
    const circuits = silentMs < RELAY_SILENCE_MS ? [remoteAddr, ...known].filter(isRelayed) : []
    if (isRelayed(remoteAddr)) return circuits
    // From here, the peer's other addresses may lead to someone else's host.
    const direct = known.filter((address) => !isRelayed(address) && hostOf(address)?.host === hostOf(remoteAddr)?.host)
    return [...direct, ...circuits]
  }
  const check = async (connection: Connection, silentMs: number): Promise<void> => {
    const peer = connection.remotePeer.toString()
    const isAbsent = (): boolean => node.status === 'started' && node.getConnections(connection.remotePeer).length === 0
    const addresses = (await addressesOf(connection, silentMs)).filter(mayDial).slice(0, MAX_ADDRESSES)
    await delay(RECONNECT_MS, undefined, { ref: false })
    // A hole-punched connection uses UDP, so nothing closes it before its pings time out.
    if (!isAbsent()) await delay(RECONNECT_MS, undefined, { ref: false })
    if (!isAbsent()) return
    const refusals = await Promise.all(addresses.map((address) => isRefused(address, peer)))
    if (refusals.includes(true) && isAbsent()) onGone(peer)
  }
  /** A circuit also closes when the connection to its relay does, which says nothing about the peer. */
  const hasLostRelay = ({ remoteAddr }: Connection): boolean =>
    isRelayed(remoteAddr) &&
    !node
      .getConnections()
      .some(
        ({ remotePeer, status }) =>
          status === 'open' && remoteAddr.toString().includes(`${remotePeer.toString()}/p2p-circuit`)
      )

  node.addEventListener('connection:open', ({ detail: connection }) => {
    const peer = connection.remotePeer.toString()
    connection.addEventListener('close', (event) => {
      const silentMs = performance.now() - (heardMonoMs.get(peer) ?? -Infinity)
      if (silentMs > ACTIVE_MS || checking.has(peer) || !isRemoteClose(event) || hasLostRelay(connection)) return
      checking.add(peer)
      void check(connection, silentMs).finally(() => checking.delete(peer))
    })
  })
  // This event can come just before the last connection's own.
  node.addEventListener('peer:disconnect', ({ detail }) => setImmediate(() => heardMonoMs.delete(detail.toString())))
  return (peer) => void heardMonoMs.set(peer, performance.now())
}

/** libp2p reports the reset of a socket or circuit as a local abort. */
function isRemoteClose({ local, error }: StreamCloseEvent): boolean {
  return (
    local !== true ||
    error?.name === 'StreamResetError' ||
    ['ECONNRESET', 'EPIPE'].includes((error as NodeJS.ErrnoException | undefined)?.code ?? '')
  )
}
