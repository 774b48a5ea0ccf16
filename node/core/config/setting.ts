/** Looks up one setting by its key, to parse a value or to find its default. */
import type { Setting } from './definition.ts'
import { ConfigError } from './errors.ts'
import { CONFIG_TABLE, type Config, type ConfigKey } from './table.ts'
import { pastedValue } from '../text/pasted.ts'

/** The placeholder shown instead of a secret value. */
export const HIDDEN = '…'

/** A setting with an unknown value type. */
export type AnySetting = Setting<string | number | boolean | object>

/**
 * Parses a value that is text or JSON. The message of a ConfigError starts with `field`.
 * @throws ConfigError
 */
export function parseSetting<K extends ConfigKey>(key: K, raw: unknown, field: string): Config[K] {
  const { kind } = settingOf(key)
  const result = kind.schema.safeParse(Array.isArray(raw) ? raw.map(cleanPasted) : cleanPasted(raw))
  if (result.success) return result.data as Config[K]
  const value = kind.isSecret === true ? HIDDEN : typeof raw === 'string' ? raw : JSON.stringify(raw)
  throw new ConfigError(field, value, kind.accepted, { cause: result.error })
}

/**
 * Parses a value given under a setting's unitless name, so a nonzero duration or size must include a unit.
 * @throws ConfigError
 */
export function parseWithUnit<K extends ConfigKey>(key: K, text: string, field: string): Config[K] {
  const { schema, withUnit } = settingOf(key).kind
  if (withUnit === undefined) return parseSetting(key, text, field)
  const input = pastedValue(text).trim()
  if (/^[\d.]+$/.test(input) && Number(input) !== 0)
    throw new ConfigError(field, text, withUnit.accepted, { problem: `'${input}' has no unit` })
  const result = schema.safeParse(input)
  if (!result.success) throw new ConfigError(field, text, withUnit.accepted, { cause: result.error })
  return result.data as Config[K]
}

function cleanPasted(raw: unknown): unknown {
  return typeof raw === 'string' ? pastedValue(raw) : raw
}

/** The default of a setting on this machine. */
export function defaultOf(key: ConfigKey, env: NodeJS.ProcessEnv): unknown {
  const value = settingOf(key).default
  return typeof value === 'function' ? value(env) : value
}

export function settingOf(key: ConfigKey): AnySetting {
  return CONFIG_TABLE[key] as unknown as AnySetting
}
