/** Probes at startup what this machine can run. A node that only requests jobs does not load the probing modules. */
import { existsSync } from 'node:fs'
import { readdir, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { NO_IMAGE } from '../../../../protocol/fit/image.ts'
import type { ProviderSettings } from '../../../../protocol/provider-settings.ts'
import { omitUndefined } from '../../../core/given.ts'
import type { Config } from '../../../core/config/index.ts'
import { NODE_WORK_ENTRY } from '../../../core/state/node-files.ts'
import type { PythonEnvironment } from '../../../lease/environment/python.ts'
import type { Resources } from '../../../machine/gpu/resources.ts'
import { SUGGESTED_COMMANDS } from '../../../core/installation.ts'
import { windowsDriveWarnings } from '../../../machine/disk.ts'
import { hasAbility } from '../../../machine/privileged/abilities.ts'
import { type Isolation, levelHas } from '../../../machine/privileged/isolation.ts'
import { isConfined } from '../../../machine/privileged/monitor/confined.ts'
import type { Privileged } from '../../../machine/privileged/verbs.ts'
import { type InterruptedLease, type PackingRecord, readPackingRecord } from '../../../lease/work/interrupted.ts'
import { ownerName } from '../../../lease/work/names.ts'
import { JobDisks } from './disks.ts'
import { limitWarnings } from './limits.ts'
import { layersFolder } from '../../../lease/environment/layer-names.ts'
import { Levels, pythonFolders, type RejectedLevel } from './levels.ts'
import { policyOf } from './policy.ts'
import type { Policy } from '../../../machine/privileged/arguments/policy.ts'
import { CONSENT_HINT } from '../../../core/offering/sandbox.ts'

const WEAKER_SANDBOX_HINT = `with --sandbox auto (${CONSENT_HINT})`

/** This machine's capabilities. If it cannot run jobs, `missing` lists each reason with its fix. */
export interface Host {
  privileged: Privileged | undefined
  environment: PythonEnvironment | undefined
  resources: Resources | undefined
  missing: string[]
  /** How jobs are isolated from this machine, if a sandbox works. */
  isolation?: Isolation
  limitsCpu?: boolean
  disks?: JobDisks
  /** The stronger sandboxes that do not work here. */
  rejected?: RejectedLevel[]
  /** The sandbox implementations, reused by later probes. */
  levels?: Levels
  /** Why job traffic cannot be tunneled over streams. Absent if it can. */
  streamsMissing?: string
  /** Why Python environments cannot be built here and attached to sandboxes. Absent if they can. */
  attachMissing?: string
  /**
   * Why a program cannot start early and block on dataset files that are still downloading. If this is set, programs
   * start only once their datasets are complete.
   */
  gateMissing?: string
  /** Why jobs cannot run in container images here. Absent if they can. */
  imagesMissing?: string
  /** Why jobs cannot share directories with other providers. Absent if they can. */
  sharingMissing?: string
  /** The version of the C library, if Debian packages can be added to the system files of jobs. */
  libc?: string
  /** Why jobs get no internet here although the settings allow it. */
  egressMissing?: string
  /** Names of the leftover jobs from an earlier run of this node that were removed. */
  swept: string[]
  /** Whether the leftovers of earlier runs have been removed. */
  isSwept?: boolean
  /** The leases of an earlier run whose files are still to be packed, by their names. */
  interrupted?: Map<string, InterruptedLease>
}

/**
 * Removes the leftovers of an earlier run of this node, then probes the machine.
 * @param previous the result of an earlier probe in this run; leftovers are not removed again
 */
export async function probeHost(config: Config, self: string, previous?: Host): Promise<Host> {
  const records = new Map<string, PackingRecord>()
  const host = await sweepAndProbe(config, self, records, previous)
  host.interrupted = previous?.interrupted ?? new Map()
  // The files are returned even if the machine no longer runs jobs, or runs them at another level.
  for (const [name, record] of records) {
    const { environmentOfNode } = await import('../../../lease/environment/environment.ts')
    const environment = await environmentOfNode(config)
    const isChosen = record.level === host.isolation?.sandbox
    const privileged = isChosen ? host.privileged : await host.levels?.working(record.level)
    if (environment === undefined || privileged === undefined) await discardInterrupted(host, config.dataDir, name)
    else host.interrupted.set(name, { ...record, privileged, environment })
  }
  return host
}

/** Removes the files of an interrupted lease that nobody will pack. What stays is tried again at the next start. */
export async function discardInterrupted({ interrupted, levels }: Host, dataDir: string, name: string): Promise<void> {
  interrupted?.delete(name)
  const { removeFolder } = await import('../../../machine/privileged/host/remove-folder.ts')
  await removeFolder(join(workFolder(dataDir), name), trashFolder(dataDir)).catch(() => {})
  await levels?.destroy(name).catch(() => {})
}

async function sweepAndProbe(
  config: Config,
  self: string,
  records: Map<string, PackingRecord>,
  previous?: Host
): Promise<Host> {
  const host: Host = { privileged: undefined, environment: undefined, resources: undefined, missing: [], swept: [] }
  // A pool runs no jobs itself, and offers what its providers have, so there is nothing to probe.
  if (config.pool !== undefined) return host
  if (process.platform !== 'linux')
    host.missing.push(
      `jobs run on Linux only, and this is ${process.platform}; this node can request jobs but not run them`
    )
  if (host.missing.length > 0) return host
  // The policy limits the paths and ports of privileged operations. This one applies to operations in this process; a
  // confined node's monitor has its own.
  const levels =
    previous?.levels ?? createSandboxLevels(config.dataDir, self, await policyOf({ ...config, confine: false }))
  host.levels = levels
  try {
    host.privileged = await levels.full()
    if (previous?.isSwept !== true) host.swept = await sweepLeftovers(levels, config.dataDir, records)
    host.isSwept = true
  } catch (error) {
    // For example a process that waits for a broken disk and cannot be killed. The node can still request jobs.
    host.missing.push(
      `processes or networks of earlier jobs cannot be removed (${(error as Error).message}); restart the machine`
    )
    return host
  }
  if (config.sandbox === 'full' && host.privileged === undefined) {
    host.missing.push(`running jobs needs root (namespaces, WireGuard): start with sudo, or ${WEAKER_SANDBOX_HINT}`)
    return host
  }
  if (!config.offer) {
    host.missing.push('offering is disabled (--no-offer); enable it with: swarm provider set --offer')
    return host
  }
  const { environmentOfNode } = await import('../../../lease/environment/environment.ts')
  const { detectResources } = await import('../../../machine/gpu/resources.ts')
  const [{ chosen, rejected }, environment, resources] = await Promise.all([
    levels.choose(config.sandbox, () => pythonFolders(config)),
    environmentOfNode(config),
    detectResources(config.dataDir, config)
  ])
  if (environment === undefined) host.missing.push(missingEnvironmentMessage(config))
  if (resources.missing !== undefined) host.missing.push(resources.missing)
  const probed = { ...host, environment, resources, rejected }
  if (chosen === undefined) {
    const hint = config.sandbox === 'auto' ? [] : [`or start ${WEAKER_SANDBOX_HINT}`]
    return { ...probed, missing: [...host.missing, ...(rejected.at(-1)?.missing ?? []), ...hint] }
  }
  const { privileged, capabilities, isolation } = chosen
  const egressMissing =
    config.egress === 'internet' && isolation.hasOwnNetwork && hasAbility(privileged, 'egress')
      ? await privileged.egressMissing()
      : undefined
  const disks = new JobDisks(config)
  await disks.find(capabilities.scratch, [
    ...(config.build && environment !== undefined ? [config.environmentsDir ?? layersFolder(environment)] : []),
    ...(hasAbility(privileged, 'copies') && (isolation.hasOwnUser || !isolation.hidesFiles) ? ['/tmp'] : [])
  ])
  resources.diskMib = await disks.offeredMib(resources.diskMib)
  return { ...capabilities, ...probed, privileged, isolation, disks, ...omitUndefined({ egressMissing }) }
}

export function createSandboxLevels(dataDir: string, self: string, policy?: Policy): Levels {
  return new Levels({ owner: ownerName(self), stateDir: join(dataDir, 'host'), ...omitUndefined({ policy }) })
}

function missingEnvironmentMessage({ python }: Config): string {
  if (python === undefined)
    return `Ray is not installed: \`${SUGGESTED_COMMANDS.setup}\` creates the managed Python environment (about 20 s)`
  return `Ray is not installed for ${python}: \`SWARM_PYTHON=${python} ${SUGGESTED_COMMANDS.setup}\` creates the managed environment of that Python (about 20 s)`
}

/** Whether volumes and packages can be mounted. Root needs ID-mapped mounts for them, as for images. */
export function canMount({ isolation, attachMissing, imagesMissing }: Host): boolean {
  if (isolation !== undefined && !levelHas(isolation.sandbox, 'mounts')) return false
  return (isolation?.sandbox === 'userns' ? attachMissing : imagesMissing) === undefined
}

/** Folder for the files of running leases. */
export function workFolder(dataDir: string): string {
  return join(dataDir, 'work')
}

/**
 * Where the node's large directories wait for their deletion. It is normally in the data directory's `host` folder,
 * which a confined node cannot access.
 */
export function trashFolder(dataDir: string): string {
  return join(isConfined() ? workFolder(dataDir) : join(dataDir, 'host'), 'removed')
}

/**
 * Removes the job files, processes and networks left over from an earlier run of this node. Returns the names of those
 * jobs.
 * @param interrupted if given, it receives the leases whose programs may have written files, and those files stay
 */
export async function sweepLeftovers(
  levels: Levels,
  dataDir: string,
  interrupted?: Map<string, PackingRecord>
): Promise<string[]> {
  const swept = await levels.sweep()
  const work = workFolder(dataDir)
  for (const name of swept.filter((each) => NODE_WORK_ENTRY.test(each))) {
    const record = readPackingRecord(join(work, name))
    if (interrupted !== undefined && record !== undefined) interrupted.set(name, record)
    else await levels.destroy(name)
  }
  const isRoot = (await levels.full()) !== undefined
  // If no sandbox has ever stored state in `host`, the files in `work` are not Swarm's, whatever their names.
  if (!isRoot && !existsSync(join(dataDir, 'host'))) return swept
  const { emptyTrash, removeFolder } = await import('../../../machine/privileged/host/remove-folder.ts')
  const trash = trashFolder(dataDir)
  // The full sandbox's sweep already empties the trash folder in `host`.
  if (!isRoot || isConfined()) await emptyTrash(trash)
  const leftovers = (await readdir(work).catch(() => [])).filter(
    (name) => NODE_WORK_ENTRY.test(name) && !interrupted?.has(name)
  )
  for (const name of leftovers) if (join(work, name) !== trash) await removeFolder(join(work, name), trash)
  await rmdir(work).catch(() => {})
  return swept
}

/** Probes what changes while a node runs: free disk, the load of the GPUs, and their driver if it was updated. */
export async function probeAgain(config: Config, { disks }: Host): Promise<Pick<Resources, 'diskMib' | 'notes'>> {
  const { detectResources } = await import('../../../machine/gpu/resources.ts')
  const { diskMib, notes } = await detectResources(config.dataDir, config)
  return { diskMib: (await disks?.offeredMib(diskMib)) ?? diskMib, notes }
}

/** Why this host builds no environments, or undefined if it does. */
export function buildsUnavailableReason(
  config: Pick<Config, 'build'>,
  { environment, attachMissing, missing }: Pick<Host, 'environment' | 'attachMissing' | 'missing'>
): string | undefined {
  if (!config.build) return 'building environments is disabled (--no-build)'
  if (environment === undefined || missing.length > 0) return 'this machine cannot run jobs'
  if (attachMissing !== undefined) return attachMissing
  const pip = join(environment.path, 'lib', `python${environment.pythonMinor}`, 'site-packages', 'pip')
  return existsSync(pip)
    ? undefined
    : `the managed environment has no pip; remove ${environment.path}, then run ${SUGGESTED_COMMANDS.setup}`
}

/** Warnings about features that the settings enable but this machine does not support. */
export function hostWarnings(
  config: Config,
  host: Host,
  { offering, runtimeMissing }: Pick<ProviderSettings, 'offering' | 'runtimeMissing'>
): string[] {
  if (config.pool !== undefined) return []
  const { resources, gateMissing, imagesMissing, egressMissing } = host
  const buildProblem = config.build && offering ? buildsUnavailableReason(config, host) : undefined
  const warnings = config.offer && runtimeMissing !== '' ? [`this node offers nothing: ${runtimeMissing}`] : []
  warnings.push(...(resources?.problems ?? []), ...limitWarnings(config, host), ...windowsDriveWarnings())
  if (buildProblem !== undefined) warnings.push(`jobs with requirements are rejected on this node: ${buildProblem}`)
  // Warn about the next two features only with the full sandbox. For a weaker one, the status already lists what it
  // lacks.
  const isFull = (host.isolation?.sandbox ?? 'full') === 'full'
  if (isFull && gateMissing !== undefined)
    warnings.push(`programs on this node start only after their datasets are fully downloaded: ${gateMissing}`)
  if (isFull && imagesMissing !== undefined && !config.images.includes(NO_IMAGE))
    warnings.push(`jobs with a container image are rejected on this node: ${imagesMissing}`)
  if (config.mesh === 'streams' && host.streamsMissing !== undefined)
    warnings.push(`--mesh streams has no effect: ${host.streamsMissing}`)
  if (egressMissing !== undefined) warnings.push(`jobs cannot reach the internet from here: ${egressMissing}`)
  return warnings
}
