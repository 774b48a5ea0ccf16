/** Exposes settings as command-line flags, and as the rows of `swarm config`. */
import { HELP_HEADINGS } from './definition.ts'
import type { ConfigSource, LoadedConfig } from './load.ts'
import { defaultOf, HIDDEN, parseWithUnit, settingOf } from './setting.ts'
import {
  CONFIG_KEYS,
  flagOf,
  groupOf,
  hasUnitInKey,
  nameOf,
  variableOf,
  type Config,
  type ConfigGroup,
  type ConfigKey
} from './table.ts'

/** One flag, as commander's `new Option(flags, description)` takes it. */
export interface ConfigOption {
  key: ConfigKey
  flags: string
  description: string
  /** Its heading in `--help`. */
  heading: string
}

/** The flags for these settings (default: all), in the order of their headings, then of the table. */
export function configOptions(keys: readonly ConfigKey[] = CONFIG_KEYS): ConfigOption[] {
  const options = CONFIG_KEYS.filter((key) => keys.includes(key)).map((key) => {
    const { kind, description: sentence, topic = groupOf(key) } = settingOf(key)
    const description = sentence.replace(/^[A-Z](?=[a-z])/, (letter) => letter.toLowerCase())
    const value = kind.placeholder === '' ? '' : ` <${kind.placeholder}>`
    const flag = flagOf(key)
    const isNegatedFlag = flag.startsWith('--no-')
    return {
      key,
      flags: `${flag}${value}`,
      heading: HELP_HEADINGS[topic],
      description: isNegatedFlag
        ? `do not ${description} (${variableOf(key)}=false)`
        : `${description} (default: ${defaultWithUnit(key)}; ${variableOf(key)})`
    }
  })
  return Object.values(HELP_HEADINGS).flatMap((heading) => options.filter((option) => option.heading === heading))
}

/** The part of commander's `Command` that is needed here. */
interface ParsedCommand {
  opts: () => Record<string, unknown>
  getOptionValueSource: (name: string) => string | undefined
}

/**
 * The settings that were passed as flags, excluding commander's implicit defaults, such as `mdns: true` for
 * `--no-mdns`.
 * @throws ConfigError if a duration or size is invalid
 */
export function givenFlags(command: ParsedCommand): Record<string, unknown> {
  const valueOf = (name: string): unknown =>
    command.getOptionValueSource(name) === 'cli' ? command.opts()[name] : undefined
  const settings: Record<string, unknown> = {}
  for (const key of CONFIG_KEYS) {
    const value = valueOf(nameOf(key).replaceAll(/-(.)/g, (_, letter: string) => letter.toUpperCase()))
    if (value === undefined) continue
    settings[key] = hasUnitInKey(key) && typeof value === 'string' ? parseWithUnit(key, value, flagOf(key)) : value
  }
  return settings
}

/** Some settings read a unitless number as milliseconds. Warns, because the user may mean seconds. */
export function bareTimeWarnings(rawValues: Readonly<Record<string, unknown>>): string[] {
  return CONFIG_KEYS.flatMap((key) => {
    const text = rawValues[key]
    const isBare = typeof text === 'string' && /^[\d.]+$/.test(text) && Number(text) !== 0
    if (!isBare || settingOf(key).kind.placeholder !== 'TIME' || hasUnitInKey(key)) return []
    return `${nameOf(key)} ${text} means ${text} milliseconds; for seconds, write ${text}s`
  })
}

/** A machine-independent description of the default. */
export function defaultText(key: ConfigKey): string {
  const setting = settingOf(key)
  if (setting.defaultText !== undefined) return setting.defaultText
  const text = setting.kind.write(defaultOf(key, {}) as string)
  return text === '' ? 'none' : text
}

/** The default as `--help` and the manual show it. */
export function defaultWithUnit(key: ConfigKey): string {
  return addUnit(key, defaultText(key))
}

/** Formats a row's `value` with its unit, for display under the unitless setting name: `2048` → `2GiB`. */
export function addUnit(key: ConfigKey, value: string): string {
  const { withUnit } = settingOf(key).kind
  return withUnit !== undefined && /^\d+$/.test(value) ? withUnit.write(Number(value)) : value
}

/** One row of `swarm config --json`. `value` is text that its `variable` would accept. */
export interface ConfigRow {
  key: ConfigKey
  group: ConfigGroup
  variable: string
  flag: string
  value: string
  source: ConfigSource
  description: string
}

/** The rows of `swarm config`. */
export function listConfig({ config, sources }: LoadedConfig): ConfigRow[] {
  return CONFIG_KEYS.map((key) => {
    const { description } = settingOf(key)
    return {
      key,
      group: groupOf(key),
      variable: variableOf(key),
      flag: flagOf(key),
      value: shownValue(key, config[key]),
      source: sources[key],
      description
    }
  })
}

/** A setting's value as `swarm config` shows it. */
export function shownValue(key: ConfigKey, value: Config[ConfigKey]): string {
  const { kind } = settingOf(key)
  const text = value === undefined ? '' : kind.isSecret === true ? HIDDEN : kind.write(value)
  return text === '' ? emptyText(key) : text
}

/**
 * The text shown for an empty value: "none" if an empty list overrides a non-empty default, and otherwise the default's
 * description.
 */
function emptyText(key: ConfigKey): string {
  const defaultValue = defaultOf(key, {})
  return Array.isArray(defaultValue) && defaultValue.length > 0 ? 'none' : defaultText(key)
}
