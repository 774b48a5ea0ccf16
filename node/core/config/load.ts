/** Merges the sources of settings. In order of precedence: flags, environment variables, config.json, defaults. */
import { existsSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { ConfigError, nearestName } from './errors.ts'
import { readConfigFile } from './file.ts'
import { membershipFile, readMembership, TOKEN_FILE_VARIABLE, TOKEN_VARIABLE } from './membership.ts'
import { configFileOf } from './paths.ts'
import { projectBootstrapAddresses, readProjectKey } from './project-key.ts'
import { defaultOf, parseSetting } from './setting.ts'
import { CONFIG_KEYS, type Config, type ConfigKey, flagOf, nameOf, variableOf } from './table.ts'
import { damageOf } from '../state/last-good.ts'
import { stricterOf } from '../text/only.ts'
import { refuseSpecialFiles } from '../disk/planted.ts'
import { checkSocket, isRootSetting, readRootSettings, withRootSettings } from './root-settings.ts'

/** Where a value comes from. */
export type ConfigSource = 'default' | 'file' | 'environment' | 'flag'

/** All settings, and where each comes from. */
export interface LoadedConfig {
  config: Config
  sources: Record<ConfigKey, ConfigSource>
  /** Path of the config.json that was read. */
  file: string
  /** One warning for each unknown key in config.json, and one if the file is corrupt. */
  warnings: string[]
}

/** The sources of settings. */
export interface ConfigInputs {
  env?: NodeJS.ProcessEnv
  /** The command-line flags, keyed by setting key. */
  flags?: Record<string, unknown>
  /** Content of config.json. */
  file?: Record<string, unknown>
  /** Its path, for messages. */
  fileName?: string
}

/** SWARM_* variables that are not settings: those that Swarm sets inside jobs, and SWARM_ON. */
const NON_SETTING_VARIABLES = [
  'SWARM_API',
  'SWARM_DATA',
  'SWARM_DATA_URL',
  'SWARM_DEBUG_WAIT',
  'SWARM_GPUS_PER_NODE',
  'SWARM_HAS_INTERNET',
  'SWARM_JOB',
  'SWARM_NODE_GPUS',
  'SWARM_ANY_MEMBER_ORDER',
  'SWARM_NODE_IPS',
  'SWARM_NODE_RANK',
  'SWARM_NOTE',
  'SWARM_NUM_NODES',
  'SWARM_ON',
  'SWARM_OUTPUT',
  'SWARM_ROOT',
  'SWARM_RANK',
  'SWARM_SCALARS',
  'SWARM_STORAGE',
  'SWARM_STEP_TIMES',
  'SWARM_SYNC',
  'SWARM_SYNC_MIN_NODES',
  'SWARM_SYNC_PICKLE',
  'SWARM_SYNC_PORT',
  'SWARM_SYNC_REPLACEMENT',
  'SWARM_SYNC_SILENCE',
  'SWARM_SYNC_STEPS',
  'SWARM_TRACE',
  'SWARM_TRIAL'
]

/**
 * Merges settings without touching the disk. Empty variables count as unset.
 * @throws ConfigError for an invalid value, and for a SWARM_* variable that is not a setting
 */
export function resolveConfig(inputs: ConfigInputs): LoadedConfig {
  const env = inputs.env ?? {}
  refuseUnknownVariables(env)
  const sources = {} as Record<ConfigKey, ConfigSource>
  const values = {} as Record<ConfigKey, unknown>
  for (const key of CONFIG_KEYS) {
    const { source, field, raw } = pickSource(key, inputs, env)
    sources[key] = source
    values[key] = source === 'default' ? defaultOf(key, env) : parseSetting(key, raw, field)
  }
  applyProjectKey(values as Config, sources)
  const loaded = {
    config: values as Config,
    sources,
    file: inputs.fileName ?? '',
    warnings: unknownKeyWarnings(inputs)
  }
  enforceSavedProviderRestriction(loaded, inputs)
  return loaded
}

/**
 * The `only` setting restricts which providers may run this node's jobs. A stale flag or variable in a script must not
 * loosen the value that `swarm only` saved.
 */
function enforceSavedProviderRestriction({ config, sources, warnings }: LoadedConfig, inputs: ConfigInputs): void {
  const stored = pickSource('only', { ...inputs, flags: {} }, {})
  if (stored.source !== 'file') return
  const saved = parseSetting('only', stored.raw, stored.field)
  const stricter = stricterOf(config.only, saved)
  if (stricter === config.only) return
  const { field } = pickSource('only', inputs, inputs.env ?? {})
  const problem = `${config.only} would widen the saved setting only=${saved}`
  if (stricter === undefined)
    throw new ConfigError(field, config.only, `\`swarm only\` without ${field} to change it`, { problem })
  warnings.push(`${field} is ignored: ${problem}; change that with \`swarm only\``)
  config.only = saved
  sources.only = 'file'
}

/** Like `resolveConfig`, and also reads config.json from the data directory. A missing file counts as empty. */
export function loadConfig(flags: Record<string, unknown> = {}, env: NodeJS.ProcessEnv = process.env): LoadedConfig {
  const { config } = resolveConfig({ env, flags })
  const fileName = configFileOf(config.dataDir)
  const rootSettings = readRootSettings(config.dataDir)
  if (rootSettings !== undefined) refuseSpecialFiles(config.dataDir)
  const fileSettings = readConfigFile(fileName)
  const file = withRootSettings(fileSettings, rootSettings)
  // The file is inside the data directory, so it cannot select a different one.
  delete file['dataDir']
  const loaded = resolveConfig({ env, flags, file, fileName })
  if (rootSettings !== undefined) enforceConfinement(loaded, fileSettings, rootSettings)
  if (config.apiSocket !== undefined) checkSocket(config.apiSocket, config.dataDir)
  applyJoinToken(loaded)
  const damage = damageOf(fileName)
  if (damage !== undefined)
    loaded.warnings.push(
      `${fileName} is damaged: using ${damage.copy === undefined ? 'default settings' : 'its last good copy'}`
    )
  return loaded
}

/**
 * A confined node runs without root, but can write its data directory. Only `swarm config` can end
 * confinement, because otherwise a node running as root would trust files that the confined one wrote. Also warns about
 * root-only settings that were changed in config.json.
 */
function enforceConfinement(
  { config, file, warnings }: LoadedConfig,
  fileSettings: Record<string, unknown>,
  rootSettings: Record<string, unknown>
): void {
  if (config.confine !== true)
    throw new ConfigError(variableOf('confine'), 'false', '`swarm config set confine false` without it', {
      problem: `it cannot turn off the confinement of ${config.dataDir}`
    })
  for (const key of CONFIG_KEYS.filter((each) => isRootSetting(each) && each !== 'dataDir')) {
    if (isDeepStrictEqual(fileSettings[key], rootSettings[key]) || (key === 'confine' && !(key in fileSettings)))
      continue
    warnings.push(
      `${file}: ignoring the change to '${key}', because the confined node can write this file; use \`swarm config set ${nameOf(key)} VALUE\` or \`swarm config unset ${nameOf(key)}\``
    )
  }
}

/** Applies the network name and bootstrap nodes from a project key. */
function applyProjectKey(config: Config, sources: LoadedConfig['sources']): void {
  const project = config.projectKey === undefined ? undefined : readProjectKey(config.projectKey)
  if (project === undefined) return
  if (sources.network === 'default') config.network = project.network
  config.bootstrap = [...config.bootstrap, ...projectBootstrapAddresses(project)]
}

/** Applies the network name and bootstrap nodes from the join token that the node saved on its first start. */
function applyJoinToken({ config, sources, warnings }: LoadedConfig): void {
  const file = membershipFile(config.dataDir)
  if (!existsSync(file)) return
  const membership = readMembership(config.dataDir)
  if (membership === undefined) return void warnings.push(`${file} is damaged: start with the join token again`)
  if (sources.network === 'default') config.network = membership.network
  if (config.network === membership.network) config.bootstrap = [...config.bootstrap, ...membership.bootstrap]
  else warnings.push(`this node does not serve its join token's owner, who is in the network ${membership.network}`)
}

/**
 * The highest-precedence source that sets `key`, and its unparsed value. `field` names that source in error messages.
 */
function pickSource(
  key: ConfigKey,
  inputs: ConfigInputs,
  env: NodeJS.ProcessEnv
): { source: ConfigSource; field: string; raw: unknown } {
  const flag = inputs.flags?.[key]
  if (flag !== undefined) return { source: 'flag', field: flagOf(key), raw: flag }
  const variable = variableOf(key)
  const text = env[variable]
  if (text !== undefined && text !== '') return { source: 'environment', field: variable, raw: text }
  const stored = inputs.file?.[key]
  if (stored !== undefined)
    return { source: 'file', field: `${key} in ${inputs.fileName ?? 'config.json'}`, raw: stored }
  return { source: 'default', field: key, raw: undefined }
}

function refuseUnknownVariables(env: NodeJS.ProcessEnv): void {
  const knownVariables = [...CONFIG_KEYS.map(variableOf), TOKEN_VARIABLE, TOKEN_FILE_VARIABLE]
  for (const [name, value] of Object.entries(env)) {
    if (!name.startsWith('SWARM_') || knownVariables.includes(name) || NON_SETTING_VARIABLES.includes(name)) continue
    const nearest = nearestName(name, knownVariables)
    const accepted = nearest === undefined ? `one of ${knownVariables.join(', ')}` : `${nearest}, the closest match`
    throw new ConfigError(name, value ?? '', accepted, { problem: 'there is no such setting' })
  }
}

/** Unknown keys in config.json are typos or come from a newer version. They stay in the file and cause a warning. */
function unknownKeyWarnings({ file = {}, fileName = 'config.json' }: ConfigInputs): string[] {
  const keys: readonly string[] = CONFIG_KEYS
  return Object.keys(file)
    .filter((key) => !keys.includes(key))
    .map((key) => {
      const nearest = nearestName(key, keys)
      return `${fileName}: ignoring unknown setting '${key}'${nearest === undefined ? '' : ` (did you mean ${nearest}?)`}`
    })
}
