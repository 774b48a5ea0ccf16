/** Tracks the connected peers whose release is too old to run jobs with this node. */
import type { PeerId } from '../../../../protocol/messages/messages.ts'
import { isOutdatedVersion } from '../../../core/release.ts'
import type { SwarmLibp2p } from '../swarm-libp2p.ts'

/** Every release sends `swarm/VERSION` in libp2p's identify. */
export function versionInAgent(agent = ''): string | undefined {
  return /^swarm\/([\w.+-]{1,32})/.exec(agent)?.[1]
}

/** Their versions. A peer leaves the map when it disconnects, since it may come back updated. */
export function trackOutdatedPeers(node: SwarmLibp2p): ReadonlyMap<PeerId, string> {
  const versions = new Map<PeerId, string>()
  node.addEventListener('peer:identify', ({ detail: { peerId, agentVersion, connection } }) => {
    const version = versionInAgent(agentVersion)
    if (version === undefined || connection.status !== 'open') return
    if (isOutdatedVersion(version)) versions.set(peerId.toString(), version)
    else versions.delete(peerId.toString())
  })
  node.addEventListener('peer:disconnect', ({ detail: peer }) => versions.delete(peer.toString()))
  return versions
}
