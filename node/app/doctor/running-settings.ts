/** The checks judge a running node by the settings that it was started with, which may have come from flags. */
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

/** @param rows what the running node says of its settings */
export function asRunning(
  loaded: LoadedConfig,
  rows: ReadonlyArray<Pick<ConfigRow, 'value' | 'source'> & { key: string }>
): LoadedConfig {
  const config = { ...loaded.config }
  const sources = { ...loaded.sources }
  for (const key of CONFIG_KEYS) {
    const row = rows.find((other) => other.key === key)
    // The value of a secret is hidden, and a default may be shown as a description.
    if (row === undefined || settingOf(key).kind.isSecret === true || row.value === shownValue(key, config[key]))
      continue
    try {
      const usual = defaultOf(key, {}) as Config[ConfigKey]
      const isDefault = row.source === 'default' && row.value === shownValue(key, usual)
      Object.assign(config, { [key]: isDefault ? usual : parseSetting(key, row.value, key) })
      sources[key] = row.source
    } catch (error) {
      // A node of another version may have a value that this one does not know.
      if (!(error instanceof ConfigError)) throw error
    }
  }
  return { ...loaded, config, sources }
}
