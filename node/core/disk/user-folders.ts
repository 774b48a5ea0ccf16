/**
 * Resolves the user's home and XDG directories. Shells, cron and containers can leave their variables empty. An empty
 * or relative value would resolve into the current directory, which `swarm run` uploads to providers.
 */
import { homedir, userInfo } from 'node:os'
import { isAbsolute, join } from 'node:path'

/** Variables that are safe to unset, because programs have defaults for them. */
const VARIABLES_WITH_DEFAULTS = [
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
  return (
    [() => env['HOME'], homedir, () => userInfo().homedir].map(absolutePathFrom).find((path) => path !== undefined) ??
    '/'
  )
}

/** The user's cache directory, which is always an absolute path. */
export function cacheFolder(env: NodeJS.ProcessEnv = process.env): string {
  return absolutePathFrom(() => env['XDG_CACHE_HOME']) ?? join(homeFolder(env), '.cache')
}

/**
 * Returns undefined if the path is not absolute, or if `read` throws, as for a user without a passwd entry in some
 * containers.
 */
function absolutePathFrom(read: () => string | undefined): string | undefined {
  try {
    const path = read()
    return path !== undefined && isAbsolute(path) ? path : undefined
  } catch {
    return undefined
  }
}

/** Unsets empty or relative directory variables and fixes HOME, for this process and its children. */
export function mendUserFolders(env: NodeJS.ProcessEnv = process.env): void {
  for (const name of VARIABLES_WITH_DEFAULTS) if (env[name] !== undefined && !isAbsolute(env[name])) delete env[name]
  env['HOME'] = homeFolder(env)
}
