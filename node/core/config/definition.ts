import type { Kind } from './kinds.ts'

/** The headings of `swarm start --help`, in order. A setting is listed under its `topic`, or else under its group. */
export const HELP_HEADINGS = {
  common: 'Common options:',
  provider: 'Provider limits:',
  price: 'Pricing:',
  environment: 'Job environments:',
  disk: 'Disk limits and caches:',
  deputies: "Other people's deputies:",
  network: 'Networking:',
  mesh: 'Connections between the providers of a job:',
  jobs: 'Job timeouts and history:',
  node: 'Logging, metrics and notifications:'
} as const

/** One setting. */
export interface Setting<T> {
  /** The setting's name on the command line. Set if the default, the key without its unit suffix, would be unclear. */
  name?: string
  kind: Kind<NonNullable<T>>
  /** A function if the default depends on the machine. */
  default: T | ((env: NodeJS.ProcessEnv) => T)
  /** A description of the default, required if it is a function or undefined. */
  defaultText?: string
  topic?: keyof typeof HELP_HEADINGS
  /** One sentence without a final period. For a switch that is on by default, it has to read well after "do not". */
  description: string
}

export function setting<T>(value: Setting<T>): Setting<T> {
  return value
}

/** A setting that may be unset, in which case the node chooses a value. */
export function optional<T>(
  value: Omit<Setting<T | undefined>, 'default' | 'kind'> & { kind: Kind<T>; defaultText: string }
): Setting<T | undefined> {
  return { ...value, kind: value.kind as Kind<NonNullable<T>>, default: undefined }
}
