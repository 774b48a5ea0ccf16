/**
 * Runs a machine's lookup of providers: the directory is asked at once, and the answer is delivered when the directory
 * says.
 */
import type { Effect } from '../../../protocol/effects.ts'
import type { Directory } from './directory.ts'
import type { Host, MachineNode } from './node.ts'
import type { Offers } from './offers.ts'
import { peerName } from './peers.ts'

/**
 * Answers a `lookup` effect. Found providers that are offline or have been replaced when the answer arrives count as
 * stale dials.
 */
export function lookUpProviders(
  host: Host,
  directory: Directory,
  offers: Offers,
  node: MachineNode,
  { job, attempt, needs, limit }: Extract<Effect, { type: 'lookup' }>
): void {
  const { world } = host
  const query = { keys: offers.lookupKeys(needs), fits: offers.fits(needs), limit }
  const { nodes, identities, seen, matched, failed, ms } = directory.lookup(node.index, query)
  host.later(node, Math.max(1, ms), () => {
    const peers = nodes.map((other, at) => {
      const peer = peerName(other, identities[at] as number)
      world.metrics.count('provider_dials')
      if (world.online[other] === 0 || host.peerId(other) !== peer) world.metrics.count('stale_dials')
      return { peer, name: peer }
    })
    node.input({
      type: 'report',
      report: { type: 'candidates', job, attempt, peers, seen, matched, unfit: [], failed }
    })
  })
}
