/** Lets the checks use the settings that a running node was started with, which may have come from flags. */
import {
  CONFIG_KEYS,
  type Config,
  ConfigError,
  type ConfigKey,
  type ConfigRow,
  type LoadedConfig
} from '../../core/config/index.ts'
import { shownValue } from '../../core/config/options.ts'
import { defaultOf, parseSetting, settingOf } from '../../core/config/setting.ts'

/**
 * Overlays the running node's settings on the loaded config.
 * @param rows the settings as reported by the running node
 */
export function withRunningSettings(
  loaded: LoadedConfig,
  rows: ReadonlyArray<Pick<ConfigRow, 'value' | 'source'> & { key: string }>
): LoadedConfig {
  const config = { ...loaded.config }
  const sources = { ...loaded.sources }
  for (const key of CONFIG_KEYS) {
    const row = rows.find((other) => other.key === key)
    // Skip secrets, whose values are hidden, and unchanged values, since a default may be displayed as a description
    // that cannot be parsed.
    if (row === undefined || settingOf(key).kind.isSecret === true || row.value === shownValue(key, config[key]))
      continue
    try {
      const defaultValue = defaultOf(key, {}) as Config[ConfigKey]
      const isDefault = row.source === 'default' && row.value === shownValue(key, defaultValue)
      Object.assign(config, { [key]: isDefault ? defaultValue : parseSetting(key, row.value, key) })
      sources[key] = row.source
    } catch (error) {
      // A node of another version may report a value that this version cannot parse.
      if (!(error instanceof ConfigError)) throw error
    }
  }
  return { ...loaded, config, sources }
}
