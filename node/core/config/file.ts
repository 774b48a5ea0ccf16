/** Reads and changes config.json, which people and `swarm provider set` write. Keys of other versions stay in it. */
import { dirname } from 'node:path'
import { makeFolderSync } from '../disk/folder.ts'
import { ConfigError } from './errors.ts'
import { parseSetting, settingOf } from './setting.ts'
import type { Config, ConfigKey } from './table.ts'
import { pastedJson } from '../text/pasted.ts'
import { valueIn } from '../text/json.ts'
import { goodCopyPath, readStateText, saveState } from '../disk/last-good.ts'
import { checkDisk } from '../disk/unwritable.ts'
import { hasRootSettings, readRootSettings, saveRootSettings, withRootSettings } from './root-settings.ts'

/**
 * Reads config.json. A missing file counts as an empty object, and a damaged one as its last good copy.
 * @throws ConfigError if the file is not a JSON object
 */
export function readConfigFile(path: string): Record<string, unknown> {
  let text: string
  try {
    text = readStateText(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return {}
    throw error
  }
  let value: unknown
  try {
    value = valueIn(text) ?? JSON.parse(pastedJson(text))
  } catch (cause) {
    const problem = `its JSON is not accepted (${(cause as Error).message.replaceAll(/\s+/g, ' ')})`
    throw new ConfigError(path, text, adviceFor(path), { cause, problem })
  }
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Record<string, unknown>
  throw new ConfigError(path, text.slice(0, 40), adviceFor(path))
}

/** Like `readConfigFile`, without what a confined node wrote about root's settings. */
export function readSavedSettings(path: string): Record<string, unknown> {
  return withRootSettings(readConfigFile(path), readRootSettings(dirname(path)))
}

/** An edited file that was then cut off looks like a typo, so only its owner can choose the copy. */
function adviceFor(path: string): string {
  const copy = goodCopyPath(path)
  const restore = copy === undefined ? '' : `restore its last good copy from ${copy}, `
  return `one JSON object of settings, ${restore}or delete the file`
}

/**
 * Changes settings in config.json. `undefined` removes one, and unknown keys stay. The file is replaced as a whole, so that a
 * crash leaves either the old or the new one.
 * @throws ConfigError for a value that is not accepted, before anything is written
 */
export function patchConfigFile(path: string, patch: Partial<Config>): void {
  const next = patchedSettings(path, patch)
  try {
    makeFolderSync(dirname(path), 0o700)
    if (hasRootSettings(dirname(path))) saveRootSettings(dirname(path), next)
    saveState(path, `${JSON.stringify(next, null, 2)}\n`)
  } catch (error) {
    checkDisk(dirname(path))
    throw error
  }
}

/** For a command that changes something else first. @throws ConfigError if `patchConfigFile` would */
export function checkConfigPatch(path: string, patch: Partial<Config>): void {
  patchedSettings(path, patch)
}

function patchedSettings(path: string, patch: Partial<Config>): Record<string, unknown> {
  if ((patch.sandbox ?? 'full') !== 'full' && hasRootSettings(dirname(path)))
    throw new ConfigError('sandbox', '', '`swarm config set confine false` first', {
      problem: 'a confined node needs the full sandbox'
    })
  const next = readSavedSettings(path)
  for (const [key, value] of Object.entries(patch) as [ConfigKey, unknown][]) {
    delete next[key]
    if (value !== undefined) next[key] = toJson(key, value)
  }
  return next
}

/** Numbers, booleans and lists are written as JSON has them, everything else as the text that a flag would take. */
function toJson(key: ConfigKey, value: unknown): unknown {
  const parsed: unknown = parseSetting(key, value, key)
  return typeof parsed === 'object' && !Array.isArray(parsed) ? settingOf(key).kind.write(parsed as object) : parsed
}
