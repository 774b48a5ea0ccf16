/** The reasons not to confine a node, for its start, `swarm doctor` and the offer to a new provider. */
import { existsSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Config } from '../../core/config/index.ts'
import { stateDir } from '../../core/config/paths.ts'
import { isOnNetwork } from '../../core/disk/shared-folder.ts'
import { homeFolder } from '../../core/disk/user-folders.ts'
import { INSTALLED_IN } from '../../core/installation.ts'
import { confinementProblem } from '../../machine/privileged/monitor/support.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'

/** Undefined if a node with these settings can start confined. Changes nothing. */
export async function whyNotConfined(config: Config): Promise<string | undefined> {
  let existing = config.dataDir
  while (!existsSync(existing)) existing = dirname(existing)
  // The node could neither see nor renew the claim in `host` that keeps other machines out.
  if (await isOnNetwork(existing))
    return 'its data directory is on a network file system; choose a local one with --data-dir'
  return settingsProblem(config) ?? (await confinementProblem(config.dataDir, config.sandbox))
}

function settingsProblem({ pool, loginRelay, notify, dataDir, eventLog, apiSocket = '/' }: Config): string | undefined {
  if (pool !== undefined) return "--pool needs your cluster's credentials and programs"
  if (loginRelay !== undefined) return '--login-relay needs your home directory'
  if (notify.includes('desktop')) return '--notify desktop needs your desktop session, unlike a webhook'
  // Rotation would need all of the log's directory.
  if (eventLog !== undefined && !isWithin(eventLog, dataDir))
    return `--event-log is outside the data directory; choose a file in ${dataDir}`
  if (isWithin(dirname(dirname(apiSocket)), dataDir))
    return `it could redirect ${dirname(apiSocket)}; put --api-socket directly into ${dataDir}, or outside`
  const exposed = [homeFolder(), stateDir(), INSTALLED_IN].find((folder) => isWithin(folder, dataDir))
  return exposed && `its data directory contains ${exposed}; choose another with --data-dir`
}
