import { distance } from 'fastest-levenshtein'
import { SwarmError } from '../../../protocol/errors.ts'

/** An invalid setting value. The message names the setting as the user wrote it, and the accepted values. */
export class ConfigError extends SwarmError {
  /** @param field `SWARM_LISTEN`, `--listen`, or `listen in …/config.json` */
  constructor(field: string, value: string, accepted: string, options: { cause?: unknown; problem?: string } = {}) {
    const problem = options.problem ?? `'${value}' is not accepted`
    super('ConfigError', 'ERR_CONFIG', `${field}: ${problem}; use ${accepted}`, { cause: options.cause })
  }
}

/**
 * The name that is closest to a mistyped one. Undefined if even that needs more than two edits, and differs in more
 * than a third of its letters.
 */
export function nearestName(name: string, names: readonly string[]): string | undefined {
  const ranked = names.map((other) => ({ other, edits: distance(name, other) })).sort((a, b) => a.edits - b.edits)
  const best = ranked[0]
  return best !== undefined && best.edits <= Math.max(2, Math.floor(name.length / 3)) ? best.other : undefined
}
