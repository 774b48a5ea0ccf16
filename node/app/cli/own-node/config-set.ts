/** `swarm config set` and `unset`: change a saved setting for later starts. */
import { nearestName } from '../../../core/config/errors.ts'
import {
  CONFIG_KEYS,
  type ConfigKey,
  configFileOf,
  nameOf,
  patchConfigFile,
  resolveConfig,
  variableOf
} from '../../../core/config/index.ts'
import { bareTimeWarnings } from '../../../core/config/options.ts'
import { hasRootSettings } from '../../../core/config/root-settings.ts'
import { parseSetting, parseWithUnit } from '../../../core/config/setting.ts'
import { CONSENT } from '../../../core/offering/sandbox.ts'
import { checkOwnership } from '../../../core/store/ownership.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { endConfinement } from '../../setup/confinement.ts'
import { printJson, warn } from '../../terminal/output.ts'

/** Without a value, resets the setting to its default. */
export async function saveSetting({ args: [name = '', text], flags, env, output }: Invocation<unknown>): Promise<void> {
  const key = configKeyOf(name)
  if (key === 'dataDir') throw new UsageError(`${name} cannot be saved`, 'use --data-dir or SWARM_DATA_DIR')
  // If the name is spelled as the config.json key, accept a number without a unit, as that file does.
  const parse = name === key ? parseSetting : parseWithUnit
  const value = text === undefined ? undefined : parse(key, text, name)
  // The saved settings are not loaded, so that a bad one can be corrected.
  const { config, sources } = resolveConfig({ flags: { dataDir: flags.dataDir }, env })
  const file = configFileOf(config.dataDir)
  const { err } = output
  checkOwnership(config.dataDir)
  if (key === 'confine' && value !== true && hasRootSettings(config.dataDir)) {
    await endConfinement(config.dataDir)
    warn(
      err,
      'the node will run as root again, and trust the jobs and caches that it has saved; if it may have been compromised, use a new data directory'
    )
  }
  patchConfigFile(file, { [key]: value })
  if (key === 'sandbox' && value !== undefined && value !== 'full') for (const line of CONSENT) err.line(line)
  for (const warning of bareTimeWarnings({ [key]: text })) warn(err, warning)
  const isOverridden = sources[key] === 'environment'
  if (isOverridden) warn(err, `${variableOf(key)} is set, and takes precedence`)
  if (key === 'monthlyLimit') warn(err, 'to change the limit of a running node, use `swarm limit`')
  if (output.json) return printJson(output, { key, file })
  const when = isOverridden ? `starts without ${variableOf(key)}` : 'the next start'
  err.line(`${text === undefined ? 'reset' : 'saved'} ${name} for ${when}; a running node keeps its settings`)
}

/** @throws UsageError if there is no such setting */
export function configKeyOf(name: string): ConfigKey {
  const key = CONFIG_KEYS.find((each) => each === name || nameOf(each) === name)
  if (key !== undefined) return key
  const nearest = nearestName(name, [...CONFIG_KEYS.map(nameOf), ...CONFIG_KEYS])
  throw new UsageError(
    `there is no setting '${name}'`,
    nearest === undefined ? '`swarm config` lists them' : `did you mean ${nearest}?`
  )
}
