/**
 * A confined (unprivileged) node can write config.json, so the settings that root acts on are stored in
 * `host/settings.json`, which the node cannot access. That file also marks the data directory as confined.
 */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { replaceFileSync } from '../disk/replace-file.ts'
import { tryParseJsonObject, readJsonSync, stringOrEmpty } from '../text/json.ts'
import { shellWord } from '../text/shell-word.ts'
import { ConfigError } from './errors.ts'
import type { ConfigKey } from './table.ts'
import { makeFolderSync } from '../disk/folder.ts'

type SavedSettings = Record<string, unknown>

/**
 * The settings that the node may save through its API. All others are root-only, so a new setting is safe by default.
 */
const NODE_WRITABLE_KEYS: ReadonlySet<string> = new Set<ConfigKey>([
  'monthlyLimit',
  ...(['allow', 'attach', 'dataHosts', 'hours', 'images', 'maxArchiveMib', 'maxTermMs', 'name', 'network'] as const),
  ...(['chargeFriends', 'deputies', 'deputyPorts', 'endIdleMs', 'price'] as const),
  ...(['offer', 'only', 'powerLimit', 'priceMicroPerGpuHour', 'region'] as const)
])

export function isRootSetting(key: string): boolean {
  return !NODE_WRITABLE_KEYS.has(key)
}

export function rootSettingsFile(dataDir: string): string {
  return join(dataDir, 'host', 'settings.json')
}

/** Whether a confined node may have written to this directory. Always false inside the confined node itself. */
export function hasRootSettings(dataDir: string): boolean {
  return existsSync(rootSettingsFile(dataDir))
}

/** Records the socket's data directory in a file beside it, for commands that are given only `--api-socket`. */
export function markSocket(socket: string, dataDir: string): void {
  if (confinedDirAbove(socket) !== undefined) return
  makeFolderSync(dirname(socket), 0o700)
  replaceFileSync(`${socket}.confined`, JSON.stringify(dataDir))
}

/** Returns the outermost confined ancestor, because the node can make its subdirectories look confined. */
function confinedDirAbove(path: string): string | undefined {
  const parent = dirname(path)
  if (parent === path || parent === '/') return undefined
  return confinedDirAbove(parent) ?? (hasRootSettings(parent) ? parent : undefined)
}

/**
 * Rejects a confined node's socket combined with a different data directory, since the command would not know to
 * distrust the node.
 * @throws ConfigError
 */
export function checkSocket(socket: string, dataDir: string): void {
  const socketDataDir = confinedDirAbove(socket) ?? stringOrEmpty(readJsonSync(`${socket}.confined`))
  if (socketDataDir === '' || !hasRootSettings(socketDataDir)) return
  if (hasRootSettings(dataDir) && realpathSync(socketDataDir) === realpathSync(dataDir)) return
  throw new ConfigError('--api-socket', socket, `it with --data-dir ${shellWord(socketDataDir)}`, {
    problem: `${socket} belongs to a confined node`
  })
}

/**
 * The path of a file that only CLI commands use. They trust its content, so for a confined node it is in `host/`, out
 * of the node's reach.
 */
export function cliFilePath(
  dataDir: string,
  name: 'setup.json' | 'consent.json' | 'dev-sync' | 'submissions' | '' = ''
): string {
  return join(dataDir, hasRootSettings(dataDir) ? 'host' : '', name)
}

/**
 * Returns undefined if the directory is not confined.
 * @throws ConfigError if the file is corrupt, since config.json cannot be trusted as a fallback
 */
export function readRootSettings(dataDir: string): SavedSettings | undefined {
  const file = rootSettingsFile(dataDir)
  if (!hasRootSettings(dataDir)) return undefined
  const saved = tryParseJsonObject(readFileSync(file))
  if (saved !== undefined) return { ...saved, confine: true }
  throw new ConfigError(file, '', 'one JSON object of settings, or {} for the defaults', { problem: 'it is damaged' })
}

/** Saves the root-only subset of `settings`. */
export function saveRootSettings(dataDir: string, settings: SavedSettings): void {
  const rootEntries = Object.entries(settings).filter(([key]) => isRootSetting(key))
  replaceFileSync(rootSettingsFile(dataDir), `${JSON.stringify(Object.fromEntries(rootEntries), null, 2)}\n`)
}

/** The content of config.json, with all root-only settings taken from `rootSettings` instead. */
export function withRootSettings(file: SavedSettings, rootSettings: SavedSettings | undefined): SavedSettings {
  if (rootSettings === undefined) return file
  return { ...rootSettings, ...Object.fromEntries(Object.entries(file).filter(([key]) => !isRootSetting(key))) }
}
