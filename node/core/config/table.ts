/**
 * The table of all settings. Types, defaults, variables (`SWARM_MESH_PORTS`), flags (`--mesh-ports`), documents and error
 * messages are derived from it. A new setting is an entry in `groups/`, and `npm run gen` updates the documents.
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

/** Every setting by its key, from which its variable and flag follow (`meshPorts`: SWARM_MESH_PORTS, --mesh-ports). */
export const CONFIG_TABLE = { ...node, ...network, ...provider, ...jobs }

export type ConfigKey = keyof typeof CONFIG_TABLE

/** The values of all settings. Those that can be undefined are decided by the node then. */
export type Config = { [K in ConfigKey]: (typeof CONFIG_TABLE)[K] extends Setting<infer T> ? T : never }

/** All keys in the table's order. */
export const CONFIG_KEYS = Object.keys(CONFIG_TABLE) as ConfigKey[]

export function groupOf(key: ConfigKey): ConfigGroup {
  return CONFIG_GROUPS.find((group) => key in GROUPS[group]) as ConfigGroup
}

/** `meshPorts` → `SWARM_MESH_PORTS`. */
export function variableOf(key: ConfigKey): string {
  return `SWARM_${key.replaceAll(/[A-Z]/g, '_$&').toUpperCase()}`
}

/** The name in commands, which has no unit: `meshPorts` → `mesh-ports`, `maxTermMs` → `max-term`. */
export function nameOf(key: ConfigKey): string {
  return CONFIG_TABLE[key].name ?? dashed(key.replace(/(Ms|Days|Mib|Gib)$/, ''))
}

/** `meshPorts` → `--mesh-ports`. The flag of a setting that is on by default switches it off: `mdns` → `--no-mdns`. */
export function flagOf(key: ConfigKey): string {
  return flagNamed(key, nameOf(key))
}

/** The flag that spells out the key, such as `--memory-mib`. Where it is not `flagOf`, it works as a hidden alias. */
export function keyFlagOf(key: ConfigKey): string {
  return flagNamed(key, dashed(key))
}

function flagNamed(key: ConfigKey, name: string): string {
  return `--${CONFIG_TABLE[key].default === true ? 'no-' : ''}${name}`
}

function dashed(key: string): string {
  return key.replaceAll(/[A-Z]/g, '-$&').toLowerCase()
}
