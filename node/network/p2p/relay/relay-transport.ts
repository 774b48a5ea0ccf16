/**
 * The circuit relay client. It wraps the transport of `@libp2p/circuit-relay-v2`, but `relay-manager.ts` chooses the
 * relays: the library's discovery takes whichever answers first, and never retries a relay after one failure.
 */
import { circuitRelayTransport } from '@libp2p/circuit-relay-v2'
import {
  type Listener,
  type ListenerEvents,
  type StreamMiddleware,
  type Transport,
  TypedEventEmitter
} from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { addressKind, isWebSocket, withoutPeer } from '../addresses.ts'
import type { TransportFactory } from '../swarm-libp2p.ts'
import { HOP_PROTOCOL, MAX_RELAY_CIRCUITS, STOP_PROTOCOL } from './relay-wire.ts'

/** The listen address for relayed connections. It yields no dialable address until there is a reservation. */
export const RELAYED_LISTEN_ADDRESS = '/p2p-circuit'

/** This node's reservations at relays. They end with the connection to the relay, and are renewed until then. */
export interface Reservations {
  /** Makes a reservation at a connected relay. Rejects if the relay refuses. */
  add: (relay: PeerId) => Promise<void>
  relays: () => PeerId[]
  /** Sets a function that is called when a reservation was made or lost. */
  onChange: (handler: () => void) => void
  /** Gives up all reservations, because others can connect to this node directly. */
  clear: () => void
}

/** Private parts of the library's transport that this file uses. The version is pinned. */
interface ReservationStore {
  addRelay: (peer: ReturnType<typeof peerIdFromString>, type: 'configured') => Promise<unknown>
  getReservation: (peer: ReturnType<typeof peerIdFromString>) => { addrs: Uint8Array[] } | undefined
  cancelReservations: () => void
  addEventListener: (
    type: 'relay:created-reservation' | 'relay:removed',
    listener: (event: { detail: { relay: { toString: () => string }; details: { connection: string } } }) => void
  ) => void
}

/**
 * The library keeps writing to a circuit's stream after it has closed, and the uncaught error would crash the node.
 * This drops such writes.
 */
const dropLateWrites: StreamMiddleware = (stream, connection, next) => {
  const isClient = stream.direction === (stream.protocol === HOP_PROTOCOL ? 'outbound' : 'inbound')
  if (isClient) {
    const send = stream.send.bind(stream)
    stream.send = (data) => stream.writeStatus !== 'writable' || send(data)
  }
  next(stream, connection)
}

/** Disables the library's relay discovery, with a topology filter that claims to have seen every peer already. */
const NO_DISCOVERY = { has: () => true, add: () => undefined, remove: () => undefined }
const LIBRARY_OPTIONS = {
  discoveryFilter: NO_DISCOVERY,
  // The library forgets the requests that wait whenever one succeeds, also renewals, so none may wait.
  reservationConcurrency: Infinity
}

/** The transport, and the reservations that are made through it. */
export function createRelayTransport(): { transport: TransportFactory; reservations: Reservations } {
  const relays = new Map<PeerId, Multiaddr>()
  /** Relays with a pending reservation request. */
  const pendingRelays = new Set<PeerId>()
  let store: ReservationStore | undefined
  let notifyChange = (): void => undefined
  let onChange = (): void => undefined

  const transport: TransportFactory = (components) => {
    const circuitTransport = circuitRelayTransport(LIBRARY_OPTIONS)(components) as Transport & {
      reservationStore?: ReservationStore
    }
    // libp2p 3.3.11 appends each inbound stream's handler to the returned array, so return a copy.
    const { registrar } = components
    const middleware = registrar.getMiddleware.bind(registrar)
    registrar.getMiddleware = (protocol) => [...middleware(protocol)]
    for (const protocol of [HOP_PROTOCOL, STOP_PROTOCOL]) registrar.use(protocol, [dropLateWrites])
    store = circuitTransport.reservationStore
    if (store === undefined) throw new Error('this version of circuit-relay-v2 has other internals')
    const listener = new RelayListener(() => [...relays.values()])
    const dial = circuitTransport.dial.bind(circuitTransport)
    // The transport passes the dial options on to its hop streams, so the stream limit is set there.
    const limits = { maxOutboundStreams: MAX_RELAY_CIRCUITS }
    circuitTransport.dial = async (address, options) => await dial(address, { ...options, ...limits })
    circuitTransport.createListener = () => listener
    circuitTransport.listenFilter = (addresses) =>
      addresses.filter((address) => address.toString() === RELAYED_LISTEN_ADDRESS)
    notifyChange = () => {
      listener.safeDispatchEvent('listening')
      onChange()
    }
    store.addEventListener('relay:created-reservation', ({ detail: { relay, details } }) => {
      // The library misses a connection that closed right after the answer, and would keep its reservation for an hour.
      if (!components.connectionManager.getConnections().some(({ id }) => id === details.connection)) return
      // `clear` may have been called while the request was pending.
      if (!pendingRelays.has(relay.toString()) && !relays.has(relay.toString())) {
        if (relays.size === 0) store?.cancelReservations()
        return
      }
      const address = circuitAddressAt(
        relay.toString(),
        store?.getReservation(peerIdFromString(relay.toString()))?.addrs
      )
      if (address === undefined || relays.get(relay.toString())?.equals(address) === true) return
      relays.set(relay.toString(), address)
      // libp2p announces only confirmed public addresses, and the reservation confirms this one.
      components.addressManager.confirmObservedAddr(address, { type: 'transport' })
      notifyChange()
    })
    store.addEventListener('relay:removed', ({ detail: { relay } }) => {
      if (relays.delete(relay.toString())) notifyChange()
    })
    return circuitTransport
  }

  return {
    transport,
    reservations: {
      add: async (relay) => {
        pendingRelays.add(relay)
        await store?.addRelay(peerIdFromString(relay), 'configured').finally(() => pendingRelays.delete(relay))
      },
      relays: () => [...relays.keys()],
      onChange: (handler) => {
        onChange = handler
      },
      clear: () => {
        pendingRelays.clear()
        store?.cancelReservations()
        if (relays.size === 0) return
        relays.clear()
        notifyChange()
      }
    }
  }
}

/**
 * This node's circuit address at a relay. Adverts and offers have little space, so only one is kept: a public one if
 * possible, or else the first, which is the one that this node is connected to.
 */
function circuitAddressAt(relay: PeerId, addrs: readonly Uint8Array[] = []): Multiaddr | undefined {
  const addresses = addrs.map((bytes) => multiaddr(bytes))
  const isGlobal = (address: Multiaddr): boolean => ['public', 'name'].includes(addressKind(address))
  const isPublicTcp = (address: Multiaddr): boolean => addressKind(address) === 'public' && !isWebSocket(address)
  const best =
    addresses.find(isPublicTcp) ?? (addresses.some(isWebSocket) ? addresses.find(isGlobal) : undefined) ?? addresses[0]
  return best && multiaddr(`${withoutPeer(best)}/p2p/${relay}/p2p-circuit`)
}

/** One listener for all relays. The library creates one per relay, and leaks it when the relay is gone. */
class RelayListener extends TypedEventEmitter<ListenerEvents> implements Listener {
  readonly #addresses: () => Multiaddr[]

  constructor(addresses: () => Multiaddr[]) {
    super()
    this.#addresses = addresses
  }

  async listen(): Promise<void> {}

  getAddrs(): Multiaddr[] {
    return this.#addresses()
  }

  updateAnnounceAddrs(): void {}

  async close(): Promise<void> {
    this.safeDispatchEvent('close')
  }
}
