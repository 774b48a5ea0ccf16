/** Opens what all other parts of a node depend on: its store, identity key, event log and host capabilities. */
import { join } from 'node:path'
import type { PeerState } from '../../../../protocol/peer.ts'
import { systemClock } from '../../../core/clock.ts'
import { leaveFree } from '../../../core/disk/disk-space.ts'
import { publicName } from '../../../core/text/public-name.ts'
import { checkNotStray, type ClosedNetwork, knownNetwork } from '../../../core/networks/networks.ts'
import type { Config } from '../../../core/config/index.ts'
import { membershipIn } from '../../../core/config/membership.ts'
import { type ProjectKey, readProjectKey } from '../../../core/config/project-key.ts'
import type { EmitTo, ReportTo } from '../../../network/interpreter/world.ts'
import type { NodeOverrides } from './overrides.ts'
import { EventLog } from '../../../core/events/events.ts'
import { MachineUsage } from '../../../core/usage/machine.ts'
import { MonthlyTraffic } from '../../../core/usage/traffic.ts'
import { NO_METRICS } from '../../../core/events/metrics.ts'
import { closeKeyFile, createVerify, loadOrCreateIdentity } from '../../../network/p2p/identity.ts'
import { type Host, probeHost } from '../host/host.ts'
import { openStore } from '../../../core/store/store.ts'
import { keepCopy, recoverAll, takeMissingFileWarnings } from '../../../core/disk/last-good.ts'
import { checkNotRestoring } from '../../../core/disk/restored.ts'
import { checkDisk } from '../../../core/disk/unwritable.ts'
import { checkUnclaimed, claim, isOnNetwork } from '../../../core/disk/shared-folder.ts'
import { takeOwnership } from '../../../core/store/ownership.ts'

/** @param cleanup collects the teardown of each part */
export async function layFoundation(
  given: Config,
  overrides: Pick<NodeOverrides, 'clock' | 'host'>,
  cleanup: AsyncDisposableStack
) {
  const clock = overrides.clock ?? systemClock
  const startedAt = clock.wallMs()
  /** Startup warnings for the user. Other parts append to it. */
  const warnings: string[] = []
  checkNotRestoring(given.dataDir)
  checkDisk(given.dataDir)
  await checkUnclaimed(given.dataDir)
  takeOwnership(given.dataDir)
  const store = await openStore({ dir: given.dataDir })
  cleanup.defer(async () => await store.close())
  if (await isOnNetwork(given.dataDir)) cleanup.defer(await claim(given.dataDir))
  recoverAll(given.dataDir)
  const keyFile = join(given.dataDir, 'identity.key')
  const identity = loadOrCreateIdentity(keyFile)
  keepCopy(keyFile)
  const wasOpen = closeKeyFile(keyFile)
  if (wasOpen !== undefined) warnings.push(wasOpen)
  const { peer: self, sign } = identity
  /** The key of the project for which this node works. */
  const projectKey = given.projectKey === undefined ? undefined : readProjectKey(given.projectKey)
  /** Set if this node is a provider that joined with a token. */
  const membership = membershipIn(given)
  /** The secret and addresses of the configured network, if it is private. */
  const closedNetwork = knownNetwork(given.dataDir, given.network) ?? networkOf(projectKey ?? membership)
  if (closedNetwork === undefined) checkNotStray(given.dataDir, given.network)
  warnings.push(...takeMissingFileWarnings(given.dataDir))
  const config: Config = { ...given, name: given.name || publicName(self) }
  /** Reports a failed write of anything other than a job's record. */
  const onUnwritten = (reason: string): void => {
    if (!warnings.includes(reason)) warnings.push(reason)
    events.emit({ event: 'disk:unwritten', reason })
  }
  const events = new EventLog({
    file: config.eventLog ?? join(config.dataDir, 'events.ndjson'),
    node: self,
    clock,
    onFailure: (message) => queueMicrotask(() => onUnwritten(message))
  })
  cleanup.defer(() => events.close())
  const hasMetrics = config.metrics || config.metricsPort !== undefined
  const metrics = hasMetrics ? (await import('../../../core/events/prometheus.ts')).createMetrics() : NO_METRICS
  leaveFree(config.leaveFreeGib * 1024)
  /** This month's traffic and its limit. */
  const traffic = new MonthlyTraffic({
    file: join(config.dataDir, 'traffic.json'),
    limitBytes: config.monthlyTrafficGib * 2 ** 30,
    now: () => clock.wallMs()
  })
  cleanup.defer(() => traffic.save())
  const machineUsage = new MachineUsage(clock, join(config.dataDir, 'usage.json'))
  cleanup.defer(() => machineUsage.close())
  const replaced = overrides.host
  /** Probes the machine again. */
  const probe = async (settings: Config, before?: Host): Promise<Host> =>
    (typeof replaced === 'function' ? replaced() : replaced) ?? (await probeHost(settings, self, before))
  const host = await probe(config)
  if (host.swept.length > 0) events.emit({ event: 'host:swept', names: host.swept })
  return {
    config,
    closedNetwork,
    projectKey,
    membership,
    clock,
    startedAt,
    store,
    identity,
    self,
    sign,
    verify: createVerify(),
    events,
    metrics,
    traffic,
    machineUsage,
    host,
    probe,
    warnings,
    onUnwritten
  }
}

export type Foundation = Awaited<ReturnType<typeof layFoundation>>

/** The private network of a project or a join token, whose nodes have no invitation to it. */
function networkOf(key: Pick<ProjectKey, 'secret'> | undefined): ClosedNetwork | undefined {
  return key?.secret === undefined ? undefined : { secret: Buffer.from(key.secret, 'base64url'), addresses: [] }
}

/**
 * A late-bound handle to the interpreter, which depends on most parts and so is created after them. Do not call it
 * before the interpreter exists.
 */
export interface InterpreterLink {
  stateOf: () => PeerState
  report: ReportTo
  emit: EmitTo
}
