/** Hands a data directory over to a confined node, and takes it back. */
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
import { refusePlanted } from '../../core/disk/planted.ts'
import { replaceFileSync } from '../../core/disk/replace-file.ts'
import { takeOwnership } from '../../core/store/ownership.ts'
import { identify } from '../../machine/privileged/host/process-table.ts'
import { readText } from '../../machine/privileged/host/read.ts'
import type { LoadedConfig } from '../../core/config/load.ts'
import { type ConfigRow, listConfig } from '../../core/config/options.ts'
import { syncToDiskSync } from '../../core/disk/sync.ts'
import { readJsonSync } from '../../core/text/json.ts'
import { killLeftovers, nodeUidOf } from '../../machine/privileged/monitor/user.ts'

class MonitorRunsError extends errorsWith('MonitorRunsError', 'ERR_NODE_RUNS') {}

const monitorFile = (dataDir: string): string => join(dataDir, 'host', 'monitor-process')
const startFile = (dataDir: string): string => join(dataDir, 'host', 'start-settings.json')

/** For each start, in the process that becomes the monitor. Only the first one imports anything. */
export function importRootSettings(dataDir: string, loaded: LoadedConfig): void {
  refuseWhileConfinedNodeRuns(dataDir)
  takeOwnership(dataDir)
  refusePlanted(dataDir)
  markConfined(dataDir)
  replaceFileSync(monitorFile(dataDir), identityOf(process.pid) ?? '', { isDurable: false })
  replaceFileSync(startFile(dataDir), JSON.stringify(listConfig(loaded)), { isDurable: false })
  if (loaded.config.apiSocket !== undefined) markSocket(loaded.config.apiSocket, dataDir)
}

/** From now on, root's commands distrust this directory. */
export function markConfined(dataDir: string): void {
  if (hasRootSettings(dataDir)) return
  makeFolderSync(join(dataDir, 'host'), 0o700)
  copySetupNote(dataDir, join(dataDir, 'host'))
  saveRootSettings(dataDir, readConfigFile(configFileOf(dataDir)))
}

/** Replaces what commands and a node with root would act on. The mark goes last, so that this can be repeated after a crash. */
export async function endConfinement(dataDir: string): Promise<void> {
  await excludeConfinedNode(dataDir)
  patchConfigFile(configFileOf(dataDir), { confine: undefined })
  copySetupNote(join(dataDir, 'host'), dataDir)
  for (const name of ['dev-sync', 'slurm', 'restoring'])
    if (existsSync(join(dataDir, name)))
      renameSync(join(dataDir, name), join(dataDir, 'host', `untrusted-${name}-${Date.now()}`))
  syncToDiskSync(dataDir)
  rmSync(rootSettingsFile(dataDir))
  forgetOwnerName(dataDir)
  syncToDiskSync(join(dataDir, 'host'))
  // Only now, or a repetition would take root's own sessions for the node's.
  const sessions = join(dataDir, 'host', 'dev-sync')
  if (existsSync(sessions)) renameSync(sessions, join(dataDir, 'dev-sync'))
}

/** Lets the next confined start name the node's parts of the host after its key again. */
export function forgetOwnerName(dataDir: string): void {
  rmSync(join(dataDir, 'host', 'owner'), { force: true })
}

/** The settings of a running node. For a confined one, root's come from root's note of the start and not from its answer. */
export function trustedSettings(dataDir: string, answered: readonly ConfigRow[]): readonly ConfigRow[] {
  if (!hasRootSettings(dataDir)) return answered
  const started = readJsonSync<ConfigRow[]>(startFile(dataDir)) ?? []
  return [...started.filter(({ key }) => isRootSetting(key)), ...answered.filter(({ key }) => !isRootSetting(key))]
}

/** The pid of the running monitor. Unlike the API socket and the store's lock, the node can neither hide nor fake it. */
export function monitorOf(dataDir: string): number | undefined {
  const noted = readText(monitorFile(dataDir)).trim()
  const pid = Number.parseInt(noted, 10)
  return identityOf(pid) === noted ? pid : undefined
}

/** For commands that follow links. Afterwards no confined process can plant one, not even after its monitor was killed. */
export async function excludeConfinedNode(dataDir: string): Promise<void> {
  if (!hasRootSettings(dataDir)) return
  refuseWhileConfinedNodeRuns(dataDir)
  await killLeftovers(nodeUidOf(dataDir))
  refusePlanted(dataDir)
}

function refuseWhileConfinedNodeRuns(dataDir: string): void {
  const pid = monitorOf(dataDir)
  // A restart keeps the pid.
  if (pid === undefined || pid === process.pid) return
  throw new MonitorRunsError(
    `the data directory ${dataDir} is in use by a confined node; stop it with \`swarm stop\`, or with \`kill ${pid}\``
  )
}

/** Pids are reused, but not with the same start time and boot. Undefined if the process has ended. */
function identityOf(pid: number): string | undefined {
  const running = identify(pid)
  if (running === undefined) return undefined
  return `${pid} ${running.startTime} ${readText('/proc/sys/kernel/random/boot_id')}`.trim()
}

function copySetupNote(from: string, to: string): void {
  const source = join(from, 'setup.json')
  const target = join(to, 'setup.json')
  rmSync(target, { force: true, recursive: true })
  if (existsSync(source)) replaceFileSync(target, readFileSync(source))
}
