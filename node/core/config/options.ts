/** Shows settings as flags of a command, and as the rows of `swarm config`. */
import { HELP_HEADINGS } from './definition.ts'
import type { ConfigSource, LoadedConfig } from './load.ts'
import { defaultOf, HIDDEN, settingOf } from './setting.ts'
import { CONFIG_KEYS, flagOf, groupOf, variableOf, type Config, type ConfigGroup, type ConfigKey } from './table.ts'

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
    const isOff = flag.startsWith('--no-')
    return {
      key,
      flags: `${flag}${value}`,
      heading: HELP_HEADINGS[topic],
      description: isOff
        ? `do not ${description} (${variableOf(key)}=false)`
        : `${description} (default: ${defaultText(key)}; ${variableOf(key)})`
    }
  })
  return Object.values(HELP_HEADINGS).flatMap((heading) => options.filter((option) => option.heading === heading))
}

/** The part of commander's `Command` that is needed here. */
interface ParsedCommand {
  opts: () => Record<string, unknown>
  getOptionValueSource: (name: string) => string | undefined
}

/** The settings that were given as flags, without commander's own defaults, such as `mdns: true` for a flag `--no-mdns`. */
export function givenFlags(command: ParsedCommand): Record<string, unknown> {
  const given = Object.entries(command.opts()).filter(([name]) => command.getOptionValueSource(name) === 'cli')
  return Object.fromEntries(given.filter(([name]) => (CONFIG_KEYS as readonly string[]).includes(name)))
}

/** The default, in words that are true on every machine. */
export function defaultText(key: ConfigKey): string {
  const setting = settingOf(key)
  if (setting.defaultText !== undefined) return setting.defaultText
  const text = setting.kind.write(defaultOf(key, {}) as string)
  return text === '' ? 'none' : text
}

/** One row of `swarm config`. `value` is text that a flag or variable would accept. */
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

/** What stands for an empty value. An empty list may replace a default that has entries. */
function emptyText(key: ConfigKey): string {
  const usual = defaultOf(key, {})
  return Array.isArray(usual) && usual.length > 0 ? 'none' : defaultText(key)
}
