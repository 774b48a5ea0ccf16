/**
 * The table of all settings. Types, defaults, environment variables (`SWARM_MESH_PORTS`), flags (`--mesh-ports`), docs
 * and error messages are derived from it. To add a setting, add an entry in `groups/`, and run `npm run gen` to update
 * the docs.
 */
import type { Setting } from './definition.ts'
import { jobs } from './groups/jobs.ts'
import { network } from './groups/network.ts'
import { node } from './groups/node.ts'
import { provider } from './groups/provider.ts'

/** The headings under which settings are listed. */
const GROUPS = { node, network, provider, jobs }
export type ConfigGroup = keyof typeof GROUPS
export const CONFIG_GROUPS = Object.keys(GROUPS) as ConfigGroup[]

/** All settings by key. The key determines the variable and the flag (`meshPorts`: SWARM_MESH_PORTS, --mesh-ports). */
export const CONFIG_TABLE = { ...node, ...network, ...provider, ...jobs }

export type ConfigKey = keyof typeof CONFIG_TABLE

/** The values of all settings. For an undefined one, the node chooses a value. */
export type Config = { [K in ConfigKey]: (typeof CONFIG_TABLE)[K] extends Setting<infer T> ? T : never }

/** All keys in the table's order. */
export const CONFIG_KEYS = Object.keys(CONFIG_TABLE) as ConfigKey[]

const UNIT_SUFFIX = /(Ms|Days|Mib|Gib)$/

export function groupOf(key: ConfigKey): ConfigGroup {
  return CONFIG_GROUPS.find((group) => key in GROUPS[group]) as ConfigGroup
}

/** `meshPorts` → `SWARM_MESH_PORTS`. */
export function variableOf(key: ConfigKey): string {
  return `SWARM_${key.replaceAll(/[A-Z]/g, '_$&').toUpperCase()}`
}

/**
 * The setting's name on the command line, without a unit suffix: `meshPorts` → `mesh-ports`, `maxTermMs` → `max-term`.
 */
export function nameOf(key: ConfigKey): string {
  return CONFIG_TABLE[key].name ?? kebabCase(key.replace(UNIT_SUFFIX, ''))
}

/** `meshPorts` → `--mesh-ports`. The flag of a setting that is on by default switches it off: `mdns` → `--no-mdns`. */
export function flagOf(key: ConfigKey): string {
  return `--${CONFIG_TABLE[key].default === true ? 'no-' : ''}${nameOf(key)}`
}

/** Whether the key names the unit of a plain number, as `memoryMib` does. Its flag then needs a value with a unit. */
export function hasUnitInKey(key: ConfigKey): boolean {
  return UNIT_SUFFIX.test(key)
}

export function kebabCase(key: string): string {
  return key.replaceAll(/[A-Z]/g, '-$&').toLowerCase()
}
