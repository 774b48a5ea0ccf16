/**
 * Building blocks of API schemas. Code that needs only a schema's type uses `import type`, because a loaded schema costs
 * memory and startup time.
 */
import * as z from 'zod'

/** Gives several fields the same schema. */
export function all<const Name extends string, Same>(schema: Same, ...names: Name[]): Record<Name, Same> {
  return Object.fromEntries(names.map((name) => [name, schema])) as Record<Name, Same>
}

/** A non-negative safe integer. */
export const Count = z.number().int().nonnegative()
