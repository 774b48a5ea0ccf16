/**
 * Carries settings over to a restored node. Without the ones set by flags, it could lose its `--only`, `--allow` or
 * network.
 */
import { patchConfigFile, readConfigFile } from '../../core/config/file.ts'
import { type ConfigRow, defaultText, shownValue } from '../../core/config/options.ts'
import { configFileOf } from '../../core/config/paths.ts'
import { settingOf } from '../../core/config/setting.ts'
import { CONFIG_KEYS, type ConfigKey } from '../../core/config/table.ts'
import { keepWholeDays } from '../../jobs/migrations/schedules.ts'
import type { Manifest } from './format.ts'

/**
 * `dataDir` and `apiSocket`: with the old paths, commands meant for the new node could reach the old one. `sandbox`:
 * the owner's consent to a sandbox applies to one machine only.
 */
const NOT_RESTORED: readonly ConfigKey[] = ['dataDir', 'apiSocket', 'sandbox']
const MACHINE_SPECIFIC_KEYS: readonly ConfigKey[] = [
  ...(['listen', 'announce', 'region', 'gpuIds', 'claimGpus', 'cpus', 'memoryMib', 'powerLimit'] as const),
  ...(['python', 'eventLog', 'networkFile', 'environmentsDir', 'pool', 'poolNode', 'poolSlot'] as const)
]

/** Returns the settings that are not saved in config.json. */
export function unsavedSettings(rows: readonly ConfigRow[], warnings: string[]): Manifest['settings'] {
  const settings: Manifest['settings'] = {}
  for (const { key, value, source, variable } of rows) {
    if (source === 'default' || source === 'file' || NOT_RESTORED.includes(key)) continue
    const warnNotBackedUp = (): void =>
      void warnings.push(`the setting ${key} is not in the backup: set ${variable} again for a restored node`)
    // Config rows mask secrets, and show an empty value as placeholder text.
    if (!CONFIG_KEYS.includes(key) || settingOf(key).kind.isSecret === true) warnNotBackedUp()
    else if (value === defaultText(key)) settings[key] = null
    else {
      const text = value === shownValue(key, undefined) ? '' : value
      if (settingOf(key).kind.schema.safeParse(text).success) settings[key] = text
      else warnNotBackedUp()
    }
  }
  return settings
}

/** Saves the manifest's settings to the config.json in `dir`, and returns warnings. */
export function restoreSettings(dir: string, manifest: Pick<Manifest, 'settings'>): string[] {
  const settings = { ...manifest.settings }
  // Saving would give a schedule today's meaning, before the migration sees it.
  if (typeof settings['hours'] === 'string') settings['hours'] = keepWholeDays(settings['hours'])
  const file = configFileOf(dir)
  const keys = CONFIG_KEYS.filter((key) => key in settings || NOT_RESTORED.includes(key))
  patchConfigFile(file, Object.fromEntries(keys.map((key) => [key, settings[key] ?? undefined])))
  const saved = readConfigFile(file)
  const toCheck = MACHINE_SPECIFIC_KEYS.filter((key) => key in saved)
  const unknownKeys = Object.keys(settings).filter((key) => !keys.includes(key as ConfigKey))
  return [
    ...unknownKeys.map((key) => `this version of Swarm has no setting ${key}, so it was not restored`),
    ...(toCheck.length === 0
      ? []
      : [`check that these settings in config.json fit this machine: ${toCheck.join(', ')}`])
  ]
}
