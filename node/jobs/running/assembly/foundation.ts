/** What every other part of a node stands on: its store, its key, its log, and what this machine can do. */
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

/** @param cleanup gets what takes these parts down again */
export async function layFoundation(
  given: Config,
  overrides: Pick<NodeOverrides, 'clock' | 'host'>,
  cleanup: AsyncDisposableStack
) {
  const clock = overrides.clock ?? systemClock
  const startedAt = clock.wallMs()
  /** What could not be done at the start, for people. Parts add to it. */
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
  /** Whose provider this node is by a join token. */
  const membership = membershipIn(given)
  /** Of the network that the settings name. Undefined if everybody who knows an address can enter it. */
  const closedNetwork = knownNetwork(given.dataDir, given.network) ?? networkOf(projectKey ?? membership)
  if (closedNetwork === undefined) checkNotStray(given.dataDir, given.network)
  warnings.push(...takeMissingFileWarnings(given.dataDir))
  const config: Config = { ...given, name: given.name || publicName(self) }
  /** To be called when something that is no record of a job cannot be written. */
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
  /** What this machine has exchanged in this month, and may. */
  const traffic = new MonthlyTraffic({
    file: join(config.dataDir, 'traffic.json'),
    limitBytes: config.monthlyTrafficGib * 2 ** 30,
    now: () => clock.wallMs()
  })
  cleanup.defer(() => traffic.save())
  const machineUsage = new MachineUsage(clock, join(config.dataDir, 'usage.json'))
  cleanup.defer(() => machineUsage.close())
  const replaced = overrides.host
  /** Examines the machine again. */
  const probe = async (settings: Config, before?: Host): Promise<Host> =>
    (typeof replaced === 'function' ? replaced() : replaced) ?? (await probeHost(settings, self, before))
  const host = await probe(config)
  if (host.swept.length > 0) events.emit({ event: 'host:swept', names: host.swept })
  return {
    ...{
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
      verify: createVerify()
    },
    ...{ events, metrics, traffic, machineUsage, host, probe, warnings, onUnwritten }
  }
}

export type Foundation = Awaited<ReturnType<typeof layFoundation>>

/** The closed network of a project or a join token, whose nodes have no invitation to it. */
function networkOf(key: Pick<ProjectKey, 'secret'> | undefined): ClosedNetwork | undefined {
  return key?.secret === undefined ? undefined : { secret: Buffer.from(key.secret, 'base64url'), addresses: [] }
}

/**
 * What parts of a node ask of its interpreter. It needs most of them itself and is made after them, so they get this in its
 * place. Nothing of it may be called before the interpreter exists.
 */
export interface InterpreterLink {
  stateOf: () => PeerState
  report: ReportTo
  emit: EmitTo
}
