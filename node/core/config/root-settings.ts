/**
 * A confined node can write config.json, so root keeps the settings that it acts on in `host/`, which the node cannot reach.
 * That file also marks the data directory as confined.
 */
import { existsSync, readFileSync, realpathSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { replaceFileSync } from '../disk/replace-file.ts'
import { fieldsIn, readJsonSync, textIn } from '../text/json.ts'
import { ConfigError } from './errors.ts'
import type { ConfigKey } from './table.ts'
import { makeFolderSync } from '../disk/folder.ts'

type Saved = Record<string, unknown>

/** What the node saves through its API. Every other setting is root's, so a new one is safe by default. */
const OF_NODE: ReadonlySet<string> = new Set<ConfigKey>([
  'monthlyLimit',
  ...(['allow', 'attach', 'dataHosts', 'hours', 'images', 'maxArchiveMib', 'maxTermMs', 'name', 'network'] as const),
  ...(['chargeFriends', 'price'] as const),
  ...(['offer', 'only', 'powerLimit', 'priceMicroPerGpuHour', 'region'] as const)
])

export function isRootSetting(key: string): boolean {
  return !OF_NODE.has(key)
}

export function rootSettingsFile(dataDir: string): string {
  return join(dataDir, 'host', 'settings.json')
}

/** Whether a confined node may have written to this directory. False inside that node. */
export function hasRootSettings(dataDir: string): boolean {
  return existsSync(rootSettingsFile(dataDir))
}

/** Notes whose socket this is, for commands that are given only `--api-socket`. */
export function markSocket(socket: string, dataDir: string): void {
  if (confinedDirAbove(socket) !== undefined) return
  makeFolderSync(dirname(socket), 0o700)
  replaceFileSync(`${socket}.confined`, JSON.stringify(dataDir))
}

/** The outermost one, because the node can make its subdirectories look confined. */
function confinedDirAbove(path: string): string | undefined {
  const parent = dirname(path)
  if (parent === path || parent === '/') return undefined
  return confinedDirAbove(parent) ?? (hasRootSettings(parent) ? parent : undefined)
}

/** With another data directory, a command would not know that it must distrust the node. @throws ConfigError */
export function checkSocket(socket: string, dataDir: string): void {
  const its = confinedDirAbove(socket) ?? textIn(readJsonSync(`${socket}.confined`))
  if (its === '' || !hasRootSettings(its)) return
  if (hasRootSettings(dataDir) && realpathSync(its) === realpathSync(dataDir)) return
  throw new ConfigError('--api-socket', socket, `it with --data-dir ${its}`, {
    problem: `${socket} belongs to a confined node`
  })
}

/** Where commands keep files that they act on and that the node does not need. */
export function commandsPath(dataDir: string, name: 'setup.json' | 'dev-sync' | '' = ''): string {
  return join(dataDir, hasRootSettings(dataDir) ? 'host' : '', name)
}

/** Undefined if the directory is not confined. @throws ConfigError if they are damaged, since config.json is no substitute */
export function readRootSettings(dataDir: string): Saved | undefined {
  const file = rootSettingsFile(dataDir)
  if (!hasRootSettings(dataDir)) return undefined
  const saved = fieldsIn(readFileSync(file))
  if (saved !== undefined) return { ...saved, confine: true }
  throw new ConfigError(file, '', 'one JSON object of settings, or {} for the defaults', { problem: 'it is damaged' })
}

/** Saves those of the settings that are root's. */
export function saveRootSettings(dataDir: string, settings: Saved): void {
  const own = Object.entries(settings).filter(([key]) => isRootSetting(key))
  replaceFileSync(rootSettingsFile(dataDir), `${JSON.stringify(Object.fromEntries(own), null, 2)}\n`)
}

/** The content of config.json, with root's settings in place of whatever it says about them. */
export function withRootSettings(file: Saved, roots: Saved | undefined): Saved {
  if (roots === undefined) return file
  return { ...roots, ...Object.fromEntries(Object.entries(file).filter(([key]) => !isRootSetting(key))) }
}
