/** Runs a state machine's provider lookup, and delivers the result after the latency that the directory reports. */
import { offerTopics } from '../../../protocol/advert/keys.ts'
import type { Effect } from '../../../protocol/effects.ts'
import type { Directory } from './directory.ts'
import type { Host, MachineNode } from './node.ts'
import type { Offers } from './offers.ts'
import { peerName } from './peers.ts'
import type { LookupResult } from './holders.ts'
import type { PubSub } from './pubsub.ts'

/** Reports the connected subscribers of a job's topics, which a node knows without asking. */
export function reportNeighbors(
  host: Host,
  pubsub: PubSub,
  node: MachineNode,
  { job, attempt, needs, limit }: Extract<Effect, { type: 'lookup' }>
): void {
  const peers = pubsub
    .neighbors(node.index, offerTopics(needs))
    .slice(0, limit)
    .map((peer) => host.peerId(peer))
  host.later(node, 1, () => node.input({ type: 'report', report: { type: 'neighbors', job, attempt, peers } }))
}

/**
 * Executes a `lookup` effect. Providers that are offline or have been replaced by the time the result arrives count as
 * stale dials.
 */
export function lookUpProviders(
  host: Host,
  directory: Directory,
  offers: Offers,
  node: MachineNode,
  { job, attempt, needs, limit, byPrice }: Extract<Effect, { type: 'lookup' }>,
  priceOf: (provider: number) => number
): void {
  const { world } = host
  const query = { keys: offers.lookupKeys(needs), fits: offers.fits(needs), limit, ...(byPrice && { priceOf }) }
  const { life } = node
  const beganAt = world.kernel.now
  const deliver = ({ nodes, identities, seen, matched, failed, ms }: LookupResult): void => {
    world.metrics.sample('discovery_time', ms)
    const peers = nodes.map((provider, at) => {
      const peer = peerName(provider, identities[at] as number)
      world.metrics.count('provider_dials')
      if (world.online[provider] === 0 || host.peerId(provider) !== peer) world.metrics.count('stale_dials')
      return { peer, name: peer, ...(byPrice && { price: { priceMicroPerGpuHour: priceOf(provider) } }) }
    })
    node.input({
      type: 'report',
      report: { type: 'candidates', job, attempt, peers, seen, matched, unfit: [], failed }
    })
  }
  directory.find(node.index, query, (result) => {
    if (node.life === life)
      host.later(node, Math.max(1, result.ms - (world.kernel.now - beganAt)), () => deliver(result))
  })
}
