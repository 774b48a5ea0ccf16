/** Finds the fields of a zod schema and what is wrong with a value, for messages that help. */
import type * as z from 'zod'
import { ownValue } from '../../../protocol/own-value.ts'

/** The path of a value: keys and indices from the root. */
export type FieldPath = ReadonlyArray<string | number>

/** If no alternative of a field matches, returns the issues within the one that matched furthest, if any did so at all. */
export function innerIssues(issue: z.core.$ZodIssue): z.core.$ZodIssue[] {
  if (issue.code !== 'invalid_union') return [issue]
  const within = issue.errors
    .map((issues) => issues.map((one) => ({ ...one, path: [...issue.path, ...one.path] })).flatMap(innerIssues))
    .filter(
      ([first]) => first !== undefined && (first.path.length > issue.path.length || first.code === 'unrecognized_keys')
    )
  return within[0] ?? [issue]
}

export const PROTO_KEY_PROBLEM = 'the name __proto__ is reserved; choose another one'

/** Zod silently drops the key `__proto__` from a map, so input that has one must be refused before it is parsed. */
export function hasProtoKey(input: unknown): boolean {
  const values = new Set([input])
  for (const value of values) {
    if (typeof value !== 'object' || value === null) continue
    if (Object.hasOwn(value, '__proto__')) return true
    for (const each of Object.values(value)) if (typeof each === 'object') values.add(each)
  }
  return false
}

/** The names of the fields that the schema has at a path. */
export function keysAt(schema: z.ZodType, path: FieldPath): string[] {
  let here: unknown = schema
  // Indices of lists are skipped, because `inner` unwraps a list to its elements.
  for (const key of path)
    if (typeof key === 'string')
      here = ownValue(fieldsOf(here), key) ?? (inner(here) as { valueType?: unknown }).valueType
  return Object.keys(fieldsOf(here))
}

/** The fields of an object. If there are alternatives, those of all of them. */
function fieldsOf(schema: unknown): Record<string | number, unknown> {
  const { shape, options = [] } = inner(schema) as { shape?: Record<string, unknown>; options?: unknown[] }
  return shape ?? Object.assign({}, ...options.map(fieldsOf))
}

/** The schema within one that is optional, has a default, or is a list. */
function inner(schema: unknown): unknown {
  const { unwrap } = (schema ?? {}) as { unwrap?: () => unknown }
  return typeof unwrap === 'function' ? inner(unwrap.call(schema)) : (schema ?? {})
}
