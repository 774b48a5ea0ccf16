/**
 * Hands a data directory over to a confined node, and takes it back. A confined node runs unprivileged under a root
 * monitor process, whose trusted files are in the `host` subdirectory.
 */
import { existsSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { errorsWith } from '../../../protocol/errors.ts'
import { patchConfigFile, readConfigFile } from '../../core/config/file.ts'
import { configFileOf } from '../../core/config/paths.ts'
import {
  hasRootSettings,
  isRootSetting,
  markSocket,
  rootSettingsFile,
  saveRootSettings
} from '../../core/config/root-settings.ts'
import { makeFolderSync } from '../../core/disk/folder.ts'
import { refuseSpecialFiles } from '../../core/disk/planted.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { takeOwnership } from '../../core/store/ownership.ts'
import { identifyProcess } from '../../machine/privileged/host/process-table.ts'
import { readText } from '../../machine/privileged/host/read.ts'
import type { LoadedConfig } from '../../core/config/load.ts'
import { type ConfigRow, listConfig } from '../../core/config/options.ts'
import { syncToDiskSync } from '../../core/disk/sync.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { killLeftovers, nodeUidOf } from '../../machine/privileged/monitor/user.ts'

class MonitorRunsError extends errorsWith('MonitorRunsError', 'ERR_NODE_RUNS') {}

const monitorFile = (dataDir: string): string => join(dataDir, 'host', 'monitor-process')
const startSettingsFile = (dataDir: string): string => join(dataDir, 'host', 'start-settings.json')

/** Called on every start, in the process that will be the monitor. Only the first start imports settings. */
export function importRootSettings(dataDir: string, loaded: LoadedConfig): void {
  refuseWhileConfinedNodeRuns(dataDir)
  takeOwnership(dataDir)
  refuseSpecialFiles(dataDir)
  markConfined(dataDir)
  replaceFileSync(monitorFile(dataDir), identityOf(process.pid) ?? '', { isDurable: false })
  replaceFileSync(startSettingsFile(dataDir), JSON.stringify(listConfig(loaded)), { isDurable: false })
  if (loaded.config.apiSocket !== undefined) markSocket(loaded.config.apiSocket, dataDir)
}

/** Marks the directory as confined. From then on, commands run as root do not trust its contents. */
export function markConfined(dataDir: string): void {
  if (hasRootSettings(dataDir)) return
  makeFolderSync(join(dataDir, 'host'), 0o700)
  copyCommandFiles(dataDir, join(dataDir, 'host'))
  // They include the user's files that results have replaced.
  if (existsSync(join(dataDir, 'submissions')) && !existsSync(join(dataDir, 'host', 'submissions')))
    renameSync(join(dataDir, 'submissions'), join(dataDir, 'host', 'submissions'))
  saveRootSettings(dataDir, readConfigFile(configFileOf(dataDir)))
}

/**
 * Replaces the untrusted files that commands or a node running as root would act on. The confinement marker (the root
 * settings file) is removed last, so that this can be retried after a crash.
 */
export async function endConfinement(dataDir: string): Promise<void> {
  await excludeConfinedNode(dataDir)
  patchConfigFile(configFileOf(dataDir), { confine: undefined })
  copyCommandFiles(join(dataDir, 'host'), dataDir)
  for (const name of ['dev-sync', 'submissions', 'slurm', 'restoring'])
    if (existsSync(join(dataDir, name)))
      renameSync(join(dataDir, name), join(dataDir, 'host', `untrusted-${name}-${Date.now()}`))
  syncToDiskSync(dataDir)
  rmSync(rootSettingsFile(dataDir))
  forgetOwnerName(dataDir)
  syncToDiskSync(join(dataDir, 'host'))
  // Restore root's dev-sync sessions and submissions last. Otherwise a retry would mistake them for the confined node's.
  for (const name of ['dev-sync', 'submissions'])
    if (existsSync(join(dataDir, 'host', name))) renameSync(join(dataDir, 'host', name), join(dataDir, name))
}

/**
 * Deletes the saved owner name, which identifies this node's resources on the host. The next confined start derives it
 * from the node's key again.
 */
export function forgetOwnerName(dataDir: string): void {
  rmSync(join(dataDir, 'host', 'owner'), { force: true })
}

/**
 * Returns the settings of a running node. For a confined node, root-only settings come from the file that root wrote at
 * startup, not from the node's response.
 */
export function trustedSettings(dataDir: string, reportedRows: readonly ConfigRow[]): readonly ConfigRow[] {
  if (!hasRootSettings(dataDir)) return reportedRows
  const startupRows = readJsonSync<ConfigRow[]>(startSettingsFile(dataDir)) ?? []
  return [
    ...startupRows.filter(({ key }) => isRootSetting(key)),
    ...reportedRows.filter(({ key }) => !isRootSetting(key))
  ]
}

/** The pid of the running monitor. Unlike the API socket and the store's lock, the node can neither hide nor fake it. */
export function monitorOf(dataDir: string): number | undefined {
  const savedIdentity = readText(monitorFile(dataDir)).trim()
  const pid = Number.parseInt(savedIdentity, 10)
  return identityOf(pid) === savedIdentity ? pid : undefined
}

/**
 * Ensures that no process of the confined node is running, not even one that outlived its monitor, so that none can
 * plant a symlink. Call it before a command that follows symlinks.
 */
export async function excludeConfinedNode(dataDir: string): Promise<void> {
  if (!hasRootSettings(dataDir)) return
  refuseWhileConfinedNodeRuns(dataDir)
  await killLeftovers(nodeUidOf(dataDir))
  refuseSpecialFiles(dataDir)
}

function refuseWhileConfinedNodeRuns(dataDir: string): void {
  const pid = monitorOf(dataDir)
  // A restart keeps the pid.
  if (pid === undefined || pid === process.pid) return
  throw new MonitorRunsError(
    `the data directory ${dataDir} is in use by a confined node; stop it with \`swarm stop\`, or with \`kill ${pid}\``
  )
}

/**
 * Identifies a process by pid, start time and boot ID, because pids alone are reused. Undefined if the process has
 * exited.
 */
function identityOf(pid: number): string | undefined {
  const running = identifyProcess(pid)
  if (running === undefined) return undefined
  return `${pid} ${running.startTime} ${readText('/proc/sys/kernel/random/boot_id')}`.trim()
}

function copyCommandFiles(from: string, to: string): void {
  for (const name of ['setup.json', 'consent.json']) {
    const source = join(from, name)
    const target = join(to, name)
    rmSync(target, { force: true, recursive: true })
    if (existsSync(source)) replaceFileSync(target, readFileSync(source))
  }
}
