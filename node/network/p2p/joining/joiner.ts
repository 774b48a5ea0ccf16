/**
 * Bootstraps the node and keeps it connected to enough peers. This is the IO driver for the state machine in
 * `protocol/network/joining.ts`.
 */
import { type Connection, KEEP_ALIVE, type PeerId as Libp2pPeerId } from '@libp2p/interface'
import { peerIdFromString } from '@libp2p/peer-id'
import { type Multiaddr, multiaddr } from '@multiformats/multiaddr'
import { Joining, type JoiningEffect, type JoiningInput } from '../../../../protocol/network/joining.ts'
import type { Candidate } from '../../../../protocol/network/joining-candidates.ts'
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { shuffled } from '../../../core/shuffled.ts'
import { createRng } from '../../../../protocol/rng.ts'
import { MEMBERSHIP_REFUSED, reasonOf, WebSocketError } from '../errors.ts'
import type { JoinerMemory } from './memory.ts'
import { candidateOf, peerIn } from './address-groups.ts'
import { dnsaddrDomain, resolveDnsaddr, type ResolveTxt } from '../names.ts'
import type { JoiningView } from '../p2p.ts'
import type { Profile } from '../profile.ts'
import type { PeerSource } from '../peer-source.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** How many addresses of one dnsaddr name are dialed per attempt. */
const MAX_DNSADDR_DIALS = 8
const KEEP_TAG = `${KEEP_ALIVE}-bootstrap`
const BOOTSTRAP_SOURCE = 'bootstrap'
const REMEMBERED_SOURCE = 'remembered peers'
const LOCAL_SOURCE = 'the local network'

export type Joiner = ReturnType<typeof createJoiner>

export interface JoinerOptions {
  bootstrap: readonly Multiaddr[]
  /** Additional discovery mechanisms. */
  sources?: readonly PeerSource[] | undefined
  profile: Profile
  memory: JoinerMemory
  mayDial: (address: Multiaddr) => boolean
  /** Called with the addresses that a configured dnsaddr name resolved to. */
  onResolved?: (addresses: Multiaddr[]) => void
  /** @default the system's resolver */
  resolveTxt?: ResolveTxt | undefined
}

/** libp2p has no auto-dialer, so this fills that role. An isolated node stays up and keeps retrying. */
export function createJoiner(node: SwarmLibp2p, options: JoinerOptions) {
  const { profile, memory, mayDial, sources = [] } = options
  const stateMachine = new Joining(
    [
      { name: REMEMBERED_SOURCE, isLocal: true },
      ...sources.map(({ name, delayMs, isLastResort }) => ({ name, delayMs, isLastResort }))
    ],
    profile
  )
  const rng = createRng(Math.floor(Math.random() * 2 ** 32))
  const stopped = new AbortController()
  const pendingTasks = new Set<Promise<void>>()
  const self = node.peerId.toString()
  let timer: NodeJS.Timeout | undefined
  let isStarted = false

  const step = (input: JoiningInput): void => {
    if (!isStarted || stopped.signal.aborted) return
    for (const effect of stateMachine.handle(input, { monoMs: performance.now(), rng })) run(effect)
    clearTimeout(timer)
    if (stateMachine.dueAtMs === Infinity) return
    timer = setTimeout(() => step({ type: 'time' }), Math.max(0, Math.ceil(stateMachine.dueAtMs - performance.now())))
    timer.unref()
  }
  const reportFound = (source: string, ...addresses: readonly Multiaddr[]): void => {
    const dialable = addresses.filter((address) => peerIn(address) !== self && mayDial(address))
    if (dialable.length > 0) step({ type: 'found', source, candidates: dialable.map(candidateOf) })
  }

  const querySource = async (name: string): Promise<void> => {
    if (name === REMEMBERED_SOURCE) {
      return step({ type: 'found', source: name, candidates: await memory.candidates() })
    }
    await sources.find((source) => source.name === name)?.find((address) => reportFound(name, address), stopped.signal)
  }
  const connect = async (target: string, timeoutMs: number): Promise<Connection> => {
    const signal = AbortSignal.any([stopped.signal, AbortSignal.timeout(timeoutMs)])
    return await node.dial(target.startsWith('/') ? multiaddr(target) : peerIdFromString(target), { signal })
  }
  /** Resolves a dnsaddr name and dials its addresses in random order until one connects. */
  const connectAny = async (dnsaddr: Multiaddr, timeoutMs: number): Promise<Connection> => {
    const resolved = await resolveDnsaddr(dnsaddr, options.resolveTxt)
    options.onResolved?.(resolved)
    let lastError: unknown = new Error('no address is listed under that name')
    for (const address of shuffled(resolved).slice(0, MAX_DNSADDR_DIALS)) {
      try {
        return await connect(address.toString(), timeoutMs)
      } catch (error) {
        lastError = error
      }
    }
    throw lastError
  }
  const dial = async ({ key, isPinned }: Candidate, timeoutMs: number): Promise<void> => {
    try {
      const isDnsaddr = isPinned === true && dnsaddrDomain(multiaddr(key)) !== undefined
      const { remotePeer } = await (isDnsaddr ? connectAny(multiaddr(key), timeoutMs) : connect(key, timeoutMs))
      step({ type: 'reached', key, peer: remotePeer.toString() })
      // Keeps bootstrap nodes (the `isPinned` candidates) connected. libp2p's own bootstrap tag neither reconnects nor
      // lasts.
      if (isPinned)
        await node.peerStore
          .merge(remotePeer, { tags: { [KEEP_TAG]: { value: 50 } } })
          .catch(node.services.storeErrors.log)
    } catch (error) {
      step({ type: 'failed', key, reason: dialProblem(error) })
    }
  }
  // Runs an effect. `doubt` and `keep` update the remembered peers, `ask` queries a discovery source, and the remaining
  // type dials a candidate.
  const run = (effect: JoiningEffect): void => {
    if (effect.type === 'doubt') return memory.doubted(effect.peer)
    if (effect.type === 'keep') return memory.met(effect.peer)
    const work = (effect.type === 'ask' ? querySource(effect.source) : dial(effect.candidate, effect.limitMs))
      .catch(() => undefined)
      .finally(() => pendingTasks.delete(work))
    pendingTasks.add(work)
  }

  const reportConnected = (peer: Libp2pPeerId): void => {
    const [connection] = node.getConnections(peer)
    if (connection === undefined) return
    const { network, isRelayed = false } = candidateOf(connection.remoteAddr)
    const isReached = connection.direction === 'outbound' && !isRelayed
    step({ type: 'linked', peer: peer.toString(), network, isReached })
  }
  node.addEventListener('peer:connect', ({ detail: peer }) => reportConnected(peer))
  node.addEventListener('peer:disconnect', ({ detail: peer }) => step({ type: 'unlinked', peer: peer.toString() }))
  // From mDNS, and from the DHT once there is a connection.
  node.addEventListener('peer:discovery', ({ detail: { id, multiaddrs } }) => {
    const withPeerId = (address: Multiaddr): Multiaddr =>
      peerIn(address) === undefined ? address.encapsulate(`/p2p/${id.toString()}`) : address
    reportFound(LOCAL_SOURCE, ...multiaddrs.map(withPeerId))
  })

  return {
    start: (): void => {
      isStarted = true
      for (const peer of node.getPeers()) reportConnected(peer)
      const bootstraps = options.bootstrap.filter((address) => peerIn(address) !== self)
      const candidates = bootstraps.map((address) => ({ ...candidateOf(address), isPinned: true }))
      step({ type: 'found', source: BOOTSTRAP_SOURCE, candidates })
      step({ type: 'time' })
    },
    stop: async (): Promise<void> => {
      stopped.abort(new Error('this node is stopping'))
      clearTimeout(timer)
      await Promise.all(pendingTasks)
    },
    /** Bootstraps that are not connected, with the reason of the last failed dial. */
    failures: () => stateMachine.missing().map(({ candidate: { key }, reason }) => ({ address: key, reason })),
    view: (): JoiningView => {
      const { entry, aloneSinceMs, failed } = stateMachine
      if (aloneSinceMs === undefined) return entry === undefined ? {} : { through: entry }
      return { alone: { forMs: Math.round(performance.now() - aloneSinceMs), unanswered: failed } }
    },
    /** Handles a busy peer's referral: adds its addresses as candidates, and backs off from that peer. */
    onReferral: (referrer: PeerId, addresses: readonly Multiaddr[]): void => {
      reportFound('a full node', ...addresses)
      step({ type: 'sentOn', peer: referrer })
      // Remove the tags that make libp2p reconnect. kad-dht tags the closest peers, and on a new node that is all of
      // them.
      const tags = { [KEEP_TAG]: undefined, [`${KEEP_ALIVE}-kad-dht`]: undefined }
      node.peerStore.merge(peerIdFromString(referrer), { tags }).catch(node.services.storeErrors.log)
    },
    /** Whether a peer is a configured bootstrap, to which this node stays connected. */
    isBootstrap: (peer: PeerId) => stateMachine.isPinned(peer)
  }
}

/** Turns a dial error into a message for the user. */
function dialProblem(error: unknown): string {
  const reason = reasonOf(error)
  if (error instanceof WebSocketError) return reason
  const text = `${(error as Error)?.name ?? ''} ${reason}`
  if (/ECONNREFUSED/.test(text)) return 'connection refused: no node is listening there'
  if (/EHOSTUNREACH|ENETUNREACH/.test(text)) return 'no route to that address'
  if (/ENOTFOUND|ENODATA|EAI_AGAIN/.test(text)) return 'that name does not resolve'
  if (/Timeout|aborted due to timeout|ETIMEDOUT/i.test(text))
    return 'connection timed out: the host is down, or a firewall drops the connection'
  if (/UnexpectedPeer/i.test(text)) return `another peer has that address (${reason})`
  if (reason.startsWith(MEMBERSHIP_REFUSED)) return reason
  if (/EncryptionFailed|Cipher|decrypt|noise|invalid tag|handshake/i.test(text)) {
    return `it belongs to another network, which may have the same name, or is not a Swarm node (${reason})`
  }
  if (/DialDenied|denied|No valid addresses|gater/i.test(text)) return `the address rules forbid it (${reason})`
  return reason
}
