/**
 * Checks whether a node should be confined, and whether it can be. Used at startup, by `swarm doctor`, and when
 * confinement is suggested to a new provider.
 */
import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Config } from '../../core/config/index.ts'
import { stateDir } from '../../core/config/paths.ts'
import { isOnNetworkFileSystem } from '../../core/disk/shared-folder.ts'
import { homeFolder } from '../../core/disk/user-folders.ts'
import { INSTALLED_IN } from '../../core/installation.ts'
import { needsConfinement, type StrangersRefused, strangersRefused } from '../../core/offering/confinement.ts'
import { isRoot } from '../../machine/privileged/host/user.ts'
import { privateNetworkOf } from '../../network/members/tickets.ts'
import { confinementProblem } from '../../machine/privileged/monitor/support.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'

/** Whether a start with these settings confines the node although its owner has not asked for that. */
export function isConfinedByDefault(config: Config): boolean {
  if (config.confine !== undefined) return false
  return needsConfinement({ ...config, hasRoot: isRoot(), isPrivate: privateNetworkOf(config) !== undefined })
}

/** Whether the next start will refuse strangers, as far as that is known without a trial. */
export async function expectedRefusal(config: Config): Promise<StrangersRefused | undefined> {
  const problem = isConfinedByDefault(config) ? await confinementBlocker(config) : undefined
  return problem === undefined ? undefined : strangersRefused(problem)
}

/**
 * Returns the reason why a node with these settings cannot be confined, or undefined if it can. Has no side effects.
 */
export async function confinementBlocker(config: Config): Promise<string | undefined> {
  let existingAncestor = config.dataDir
  while (!existsSync(existingAncestor)) existingAncestor = dirname(existingAncestor)
  // A claim file in the `host` directory stops other machines from using a shared data directory. A confined node could
  // neither read nor renew it.
  if (await isOnNetworkFileSystem(existingAncestor))
    return 'its data directory is on a network file system; choose a local one with --data-dir'
  return settingsProblem(config) ?? (await confinementProblem(config.dataDir, config.sandbox))
}

function settingsProblem({ pool, loginRelay, notify, dataDir, eventLog, apiSocket = '/' }: Config): string | undefined {
  if (pool !== undefined) return "--pool needs your cluster's credentials and programs"
  if (loginRelay !== undefined) return '--login-relay needs your home directory'
  if (notify.includes('desktop')) return '--notify desktop needs your desktop session, unlike a webhook'
  // Log rotation would need access to the log's whole directory.
  if (eventLog !== undefined && !isWithin(eventLog, dataDir))
    return `--event-log is outside the data directory; choose a file in ${dataDir}`
  if (isWithin(dirname(dirname(apiSocket)), dataDir))
    return `it could redirect ${dirname(apiSocket)}; put --api-socket directly into ${dataDir}, or outside`
  const exposed = [homeFolder(), stateDir(), INSTALLED_IN].find((folder) => isWithin(folder, dataDir))
  return exposed && `its data directory contains ${exposed}; choose another with --data-dir`
}
