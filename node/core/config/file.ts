/**
 * Reads and updates config.json, which users and `swarm provider set` write. Keys from other Swarm versions are
 * preserved.
 */
import { dirname } from 'node:path'
import { makeFolderSync } from '../disk/folder.ts'
import { ConfigError } from './errors.ts'
import { parseSetting, settingOf } from './setting.ts'
import type { Config, ConfigKey } from './table.ts'
import { pastedJson } from '../text/pasted.ts'
import { tryParseJson } from '../text/json.ts'
import { goodCopyPath, readStateText, saveState } from '../state/last-good.ts'
import { checkDisk } from '../disk/unwritable.ts'
import { hasRootSettings, readRootSettings, saveRootSettings, withRootSettings } from './root-settings.ts'

/**
 * Reads config.json. Returns an empty object if it is missing, and its last good copy if it is corrupt.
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
    value = tryParseJson(text) ?? JSON.parse(pastedJson(text))
  } catch (cause) {
    const problem = `its JSON is not accepted (${(cause as Error).message.replaceAll(/\s+/g, ' ')})`
    throw new ConfigError(path, text, adviceFor(path), { cause, problem })
  }
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return value as Record<string, unknown>
  throw new ConfigError(path, text.slice(0, 40), adviceFor(path))
}

/** Like `readConfigFile`, but ignores any values that a confined node wrote for root-only settings. */
export function readSavedSettings(path: string): Record<string, unknown> {
  return withRootSettings(readConfigFile(path), readRootSettings(dirname(path)))
}

/**
 * A hand-edited file that was later truncated looks like a typo, so the last good copy is only suggested, not restored.
 */
function adviceFor(path: string): string {
  const copy = goodCopyPath(path)
  const restore = copy === undefined ? '' : `restore its last good copy from ${copy}, `
  return `one JSON object of settings, ${restore}or delete the file`
}

/**
 * Updates settings in config.json. `undefined` removes one, and unknown keys are preserved. The file is replaced
 * atomically.
 * @throws ConfigError for an invalid value, before anything is written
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

/**
 * Validates a patch without writing it, for a command that must change something else first.
 * @throws ConfigError if `patchConfigFile` would
 */
export function checkConfigPatch(path: string, patch: Partial<Config>): void {
  patchedSettings(path, patch)
}

function patchedSettings(path: string, patch: Partial<Config>): Record<string, unknown> {
  if ((patch.sandbox ?? 'full') !== 'full' && hasRootSettings(dirname(path)))
    throw new ConfigError('sandbox', '', '`swarm config unset confine` first', {
      problem: 'a confined node needs the full sandbox'
    })
  const next = readSavedSettings(path)
  for (const [key, value] of Object.entries(patch) as [ConfigKey, unknown][]) {
    delete next[key]
    if (value !== undefined) next[key] = toJson(key, value)
  }
  return next
}

/** Numbers, booleans and lists are stored as native JSON, and everything else in its command-line form. */
function toJson(key: ConfigKey, value: unknown): unknown {
  const parsed: unknown = parseSetting(key, value, key)
  return typeof parsed === 'object' && !Array.isArray(parsed) ? settingOf(key).kind.write(parsed as object) : parsed
}
