/** Keeps what a running node says about its machine true: how it is reached, what it has free, and which GPUs it offers. */
import { countTraffic } from '../../core/usage/traffic.ts'
import { probeAgain } from './host/host.ts'
import type { NodeParts } from './parts.ts'
import type { RunningNode } from './running-node.ts'

/** How often free disk and GPUs are probed again: half of an advert's lifetime. */
const PROBE_INTERVAL_MS = 300_000
/** How often this node looks whether it is reached in another way. After a start, bids have to say so soon. */
const ADDRESS_INTERVAL_MS = 5000
/** How long after one look at the firewall the next follows, on a machine that gives jobs the internet. */
const EGRESS_INTERVAL_MS = 5000

/**
 * @param canProbe whether the machine is a real one, which changes while the node runs
 * @returns a function that ends it
 */
export function keepAnnouncing(
  node: RunningNode,
  parts: Pick<NodeParts, 'hosting' | 'bulk' | 'p2p' | 'relays' | 'traffic' | 'config'>,
  canProbe: boolean
): () => void {
  const { hosting, bulk, p2p, relays, traffic, config } = parts
  const { provider } = node
  const refreshHosting = async (): Promise<void> => provider.refreshHosting(await hosting.changing())
  const onChange = (): void => void refreshHosting().catch(() => {})
  hosting.subscribe(onChange)
  // Something may have changed since the start looked.
  if (canProbe) onChange()
  // Requesters find a provider behind a router only once its advert names its relays, so that cannot wait for the timer.
  p2p.onReach(() => provider.refreshAddresses())
  const refresh = (): void => {
    provider.refresh()
    node.reportNetworkSize()
  }
  let relayedBytes = 0
  /** What is relayed comes in and goes out, and most of it passes through the kernel alone. */
  const countRelayed = async (): Promise<void> => {
    const { bytes = 0 } = (await relays?.usage()) ?? {}
    countTraffic(2 * (bytes - relayedBytes))
    relayedBytes = bytes
  }
  /** Looks at free disk, the load of the GPUs, and whether jobs can run here by now. */
  const probe = async (): Promise<void> => {
    await countRelayed()
    traffic.save()
    node.people.renew()
    await bulk.cache.makeRoom()
    if (hosting.host.missing.length > 0) await provider.retry()
    else if (hosting.host.resources !== undefined) provider.refresh(await probeAgain(config, hosting.host))
  }
  const timers = [setInterval(refresh, ADDRESS_INTERVAL_MS).unref()]
  if (canProbe) timers.push(setInterval(() => void probe().catch(() => {}), PROBE_INTERVAL_MS).unref())
  if (canProbe && config.egress === 'internet') {
    const check = (): void =>
      void provider
        .checkEgress()
        .catch(() => {})
        .finally(() => timer.refresh())
    const timer = setTimeout(check, EGRESS_INTERVAL_MS).unref()
    timers.push(timer)
  }
  return () => {
    for (const timer of timers) clearInterval(timer)
    p2p.onReach(() => {})
    hosting.subscribe(() => {})
  }
}
