/** Opens what all other parts of a node depend on: its store, identity key, event log and host capabilities. */
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { PeerState } from '../../../../protocol/peer.ts'
import { systemClock } from '../../../core/clock.ts'
import { setOwnerReserveMib } from '../../../core/disk/disk-space.ts'
import { setWindowsDrive } from '../../../machine/disk.ts'
import { publicName } from '../../../core/text/public-name.ts'
import { checkNetworkNotLost } from '../../../core/networks/networks.ts'
import type { Config } from '../../../core/config/index.ts'
import { membershipIn, membershipFile } from '../../../core/config/membership.ts'
import { readProjectKey } from '../../../core/config/project-key.ts'
import type { EmitTo, ReportTo } from '../../../network/interpreter/world.ts'
import type { NodeOverrides } from './overrides.ts'
import { EventLog } from '../../../core/events/events.ts'
import { MachineUsage } from '../../../core/usage/machine.ts'
import { MonthlyTraffic } from '../../../core/usage/traffic.ts'
import { NO_METRICS } from '../../../core/events/metrics.ts'
import { privateNetworkOf } from '../../../network/members/tickets.ts'
import { restrictKeyFile, createVerify, loadOrCreateIdentity } from '../../../network/p2p/identity.ts'
import { type Host, probeHost } from '../host/host.ts'
import { migrate } from '../../migrations/migrate.ts'
import { openStore } from '../../../core/store/store.ts'
import { updateLastGoodCopy, recoverAll, takeMissingFileWarnings } from '../../../core/state/last-good.ts'
import { checkNotRestoring } from '../../../core/disk/restored.ts'
import { checkDisk } from '../../../core/disk/unwritable.ts'
import { checkUnclaimed, claim, isOnNetworkFileSystem } from '../../../core/disk/shared-folder.ts'
import { takeOwnership } from '../../../core/store/ownership.ts'
import { resetDamagedFiles, readState } from '../../../core/state/state-files.ts'

/** @param cleanup collects the teardown of each part */
export async function openFoundation(
  inputConfig: Config,
  overrides: Pick<NodeOverrides, 'clock' | 'host'>,
  cleanup: AsyncDisposableStack,
  onSlowStart?: (notice: string) => void
) {
  const clock = overrides.clock ?? systemClock
  const startedAt = clock.wallMs()
  /** Startup warnings for the user. Other parts append to it. */
  const warnings: string[] = []
  checkNotRestoring(inputConfig.dataDir)
  checkDisk(inputConfig.dataDir)
  await checkUnclaimed(inputConfig.dataDir)
  takeOwnership(inputConfig.dataDir)
  const store = await openStore({ dir: inputConfig.dataDir })
  cleanup.defer(async () => await store.close())
  if (await isOnNetworkFileSystem(inputConfig.dataDir)) cleanup.defer(await claim(inputConfig.dataDir))
  recoverAll(inputConfig.dataDir)
  warnings.push(...resetDamagedFiles(inputConfig.dataDir))
  const keyFile = join(inputConfig.dataDir, 'identity.key')
  const isFirstStart = !existsSync(keyFile)
  const identity = loadOrCreateIdentity(keyFile)
  updateLastGoodCopy(keyFile)
  const keyPermissionWarning = restrictKeyFile(keyFile)
  if (keyPermissionWarning !== undefined) warnings.push(keyPermissionWarning)
  const { peer: self, sign } = identity
  /** The project key that this node uses, if any. */
  const projectKey = inputConfig.projectKey === undefined ? undefined : readProjectKey(inputConfig.projectKey)
  // Throws if it is damaged. Without it, the node would serve another network, without its owner's bans.
  readState(membershipFile(inputConfig.dataDir))
  /** Set if this node is a provider that joined with a token. */
  const membership = membershipIn(inputConfig)
  /** The secret and addresses of the configured network, if it is private. */
  const closedNetwork = privateNetworkOf(inputConfig)
  if (closedNetwork === undefined) checkNetworkNotLost(inputConfig.dataDir, inputConfig.network)
  warnings.push(...takeMissingFileWarnings(inputConfig.dataDir))
  const config: Config = { ...inputConfig, name: inputConfig.name || publicName(self) }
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
  setOwnerReserveMib(config.leaveFreeGib * 1024)
  setWindowsDrive(config.windowsDrive)
  /** This month's traffic and its limit. */
  const traffic = new MonthlyTraffic({
    file: join(config.dataDir, 'traffic.json'),
    limitBytes: config.monthlyTrafficGib * 2 ** 30,
    now: () => clock.wallMs()
  })
  cleanup.defer(() => traffic.save())
  const machineUsage = new MachineUsage(clock, join(config.dataDir, 'usage.json'))
  cleanup.defer(() => machineUsage.close())
  const hostOverride = overrides.host
  /** Probes the machine again. */
  const probe = async (settings: Config, previous?: Host): Promise<Host> =>
    (typeof hostOverride === 'function' ? hostOverride() : hostOverride) ?? (await probeHost(settings, self, previous))
  const host = await probe(config)
  if (host.swept.length > 0) events.emit({ event: 'host:swept', names: host.swept })
  const verify = createVerify()
  const { dataDir, network } = config
  const units = host.resources?.units ?? []
  await migrate(
    { dataDir, isFirstStart, settings: inputConfig, store, self, network, sign, verify, units, wallMs: startedAt },
    onSlowStart
  )
  config.hours = inputConfig.hours
  return {
    config,
    /** Otherwise `config.name` is a default, which changes when this machine becomes a member. */
    hasChosenName: inputConfig.name !== '',
    closedNetwork,
    projectKey,
    membership,
    clock,
    startedAt,
    store,
    identity,
    self,
    sign,
    verify,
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

export type Foundation = Awaited<ReturnType<typeof openFoundation>>

/**
 * A late-bound handle to the interpreter, which runs the protocol's state machine. The interpreter depends on most
 * other components, so it is created after them. Do not use the handle before the interpreter exists.
 */
export interface InterpreterLink {
  stateOf: () => PeerState
  report: ReportTo
  emit: EmitTo
}
