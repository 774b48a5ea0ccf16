/**
 * A node's settings. One table defines them, and flags, environment variables, docs and messages are derived from it.
 */
export { ConfigError } from './errors.ts'
export { checkConfigPatch, patchConfigFile, readConfigFile } from './file.ts'
export type { PortRange } from './kinds.ts'
export type { ConfigInputs, ConfigSource, LoadedConfig } from './load.ts'
export { loadConfig, resolveConfig } from './load.ts'
export type { ConfigOption, ConfigRow } from './options.ts'
export { configOptions, defaultText, defaultWithUnit, givenFlags, listConfig } from './options.ts'
export { configFileOf, defaultDataDir, expandPath } from './paths.ts'
export type { Config, ConfigGroup, ConfigKey } from './table.ts'
export { CONFIG_GROUPS, CONFIG_KEYS, flagOf, groupOf, nameOf, variableOf } from './table.ts'
