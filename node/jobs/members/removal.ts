/** Ends the leases, jobs and relay allocations that a node shares with peers that its managed network has removed. */
import type { Report } from '../../../protocol/inputs.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import { peersOfProvider } from '../../../protocol/provider/removal/removal.ts'
import { peersOfRequester } from '../../../protocol/requester/removal/removal.ts'
import type { TunnelRelays } from '../../network/relay/server.ts'
import type { ManagedNetwork } from './managed-network.ts'

/**
 * The list does not name ticket holders. After a start, a node learns that one has lost its access only from a
 * handshake, which need not change the list.
 */
const RECHECK_MS = 5000

export interface RemovalOptions {
  managed: Pick<ManagedNetwork, 'id' | 'isRemoved' | 'isSelfRemoved' | 'onChange'>
  relays: Pick<TunnelRelays, 'closePairsWith'> | undefined
  stateOf: () => PeerState
  report: (report: Report) => void
}

/** Call it once the state machine has restarted. Returns a function that stops it. */
export function followRemovals({ managed, relays, stateOf, report }: RemovalOptions): () => void {
  const enforce = (isRecheck = false): void => {
    if (managed.id === undefined) return
    relays?.closePairsWith((peer) => managed.isRemoved(peer))
    const { requester, provider } = stateOf()
    const named = new Set([...peersOfRequester(requester), ...peersOfProvider(provider)])
    const peers = [...named].filter((peer) => managed.isRemoved(peer))
    const { isSelfRemoved } = managed
    // A removed node can still submit jobs to itself, which a recheck must not end.
    if (peers.length > 0 || (isSelfRemoved && !isRecheck)) report({ type: 'peersRemoved', peers, isSelfRemoved })
  }
  enforce()
  const unsubscribe = managed.onChange(() => enforce())
  const timer = setInterval(() => enforce(true), RECHECK_MS).unref()
  return () => {
    unsubscribe()
    clearInterval(timer)
  }
}
