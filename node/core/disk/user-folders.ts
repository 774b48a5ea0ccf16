/**
 * The folders that the system gives a user. Shells, cron and containers can leave their variables empty. Such a value, or a
 * relative one, would lead into the current folder, which `swarm run` sends to providers.
 */
import { homedir, userInfo } from 'node:os'
import { isAbsolute, join } from 'node:path'

/** Programs have defaults for those that are missing. */
const WITH_DEFAULTS = [
  'XDG_DATA_HOME',
  'XDG_STATE_HOME',
  'XDG_CACHE_HOME',
  'XDG_CONFIG_HOME',
  'XDG_RUNTIME_DIR',
  'TMPDIR',
  'TMP',
  'TEMP'
]

/** The user's home folder, which is always an absolute path. */
export function homeFolder(env: NodeJS.ProcessEnv = process.env): string {
  return [() => env['HOME'], homedir, () => userInfo().homedir].map(pathOf).find((path) => path !== undefined) ?? '/'
}

/** The user's cache directory, which is always an absolute path. */
export function cacheFolder(env: NodeJS.ProcessEnv = process.env): string {
  return pathOf(() => env['XDG_CACHE_HOME']) ?? join(homeFolder(env), '.cache')
}

/** Undefined if it is not absolute, and for a user whom the system does not know, as in some containers. */
function pathOf(read: () => string | undefined): string | undefined {
  try {
    const path = read()
    return path !== undefined && isAbsolute(path) ? path : undefined
  } catch {
    return undefined
  }
}

/** Mends the variables, for everything in this process and for the programs that it starts. */
export function mendUserFolders(env: NodeJS.ProcessEnv = process.env): void {
  for (const name of WITH_DEFAULTS) if (env[name] !== undefined && !isAbsolute(env[name])) delete env[name]
  env['HOME'] = homeFolder(env)
}
