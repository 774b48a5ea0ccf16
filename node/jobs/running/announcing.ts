/**
 * Keeps a provider's advert, the announcement that it publishes, current: its addresses, free resources and offered
 * GPUs.
 */
import { countTraffic } from '../../core/usage/traffic.ts'
import { probeAgain } from './host/host.ts'
import type { NodeParts } from './parts.ts'
import type { RunningNode } from './running-node.ts'

/** How often free disk and GPUs are probed again: half of an advert's lifetime. */
const PROBE_INTERVAL_MS = 300_000
/** How often reachability is checked. Short, so that bids carry the right addresses soon after startup. */
const ADDRESS_INTERVAL_MS = 5000
/** The interval between firewall checks on a provider that allows egress. */
const EGRESS_INTERVAL_MS = 5000

/**
 * Starts the periodic updates.
 * @param canProbe false for a fake host, which never changes
 * @returns a function that stops the updates
 */
export function keepAnnouncing(
  node: RunningNode,
  parts: Pick<NodeParts, 'hosting' | 'bulk' | 'p2p' | 'relays' | 'traffic' | 'config'>,
  canProbe: boolean
): () => void {
  const { hosting, bulk, p2p, relays, traffic, config } = parts
  const { provider } = node
  const refreshHosting = async (): Promise<void> => provider.refreshHosting(await hosting.dynamicSettings())
  const onChange = (): void => void refreshHosting().catch(() => {})
  hosting.subscribe(onChange)
  // The host may have changed since the probe at startup.
  if (canProbe) onChange()
  // A provider behind NAT is unreachable until its advert lists its relays, so do not wait for the timer.
  p2p.onReach(() => provider.refreshAddresses())
  const refresh = (): void => {
    provider.refresh()
    node.reportNetworkSize()
  }
  let relayedBytes = 0
  /** Relayed bytes count twice, in and out. The kernel forwards most of them, so the node's sockets miss them. */
  const countRelayed = async (): Promise<void> => {
    const { bytes = 0 } = (await relays?.usage()) ?? {}
    countTraffic(2 * (bytes - relayedBytes))
    relayedBytes = bytes
  }
  /** Probes free disk space, GPU load, and whether the host has become able to run jobs. */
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
