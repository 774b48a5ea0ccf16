/** Where Swarm keeps its files. */
import { isAbsolute, join, resolve } from 'node:path'
import { homeFolder } from '../disk/user-folders.ts'

/**
 * `$XDG_DATA_HOME/swarm`, or `~/.local/share/swarm`. As the XDG specification requires, a relative value is ignored. It
 * holds the managed Python environments, and is a node's default data directory.
 */
export function defaultDataDir(env: NodeJS.ProcessEnv = process.env): string {
  return join(baseFolder(env, 'XDG_DATA_HOME', 'share'), 'swarm')
}

/** `$XDG_STATE_HOME/swarm`, or `~/.local/state/swarm`. It holds the copies of Swarm's files that running nodes use. */
export function stateDir(env: NodeJS.ProcessEnv = process.env): string {
  return join(baseFolder(env, 'XDG_STATE_HOME', 'state'), 'swarm')
}

function baseFolder(env: NodeJS.ProcessEnv, variable: string, name: string): string {
  const xdg = env[variable]
  return xdg !== undefined && isAbsolute(xdg) ? xdg : join(homeFolder(env), '.local', name)
}

/** The settings file of the node with this data folder. */
export function configFileOf(dataDir: string): string {
  return join(dataDir, 'config.json')
}

/** Resolves a user-supplied path against the current directory, expanding `~`. */
export function expandPath(path: string, env: NodeJS.ProcessEnv = process.env): string {
  return resolve(path === '~' || path.startsWith('~/') ? join(homeFolder(env), path.slice(1)) : path)
}

/** The parent directory of all service replicas' results. */
export function replicasDir(dataDir: string): string {
  return join(dataDir, 'replicas')
}
