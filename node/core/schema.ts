/**
 * Building blocks of API schemas. Code that needs only a schema's type uses `import type`, because a loaded schema costs
 * memory and startup time.
 */
import * as z from 'zod'

/** Gives several fields the same schema. */
export function all<const Name extends string, Same>(same: Same, ...names: Name[]): Record<Name, Same> {
  return Object.fromEntries(names.map((name) => [name, same])) as Record<Name, Same>
}

/** A whole number from 0 to the largest that a double holds exactly. */
export const Count = z.number().int().nonnegative()
