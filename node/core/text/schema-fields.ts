/** Inspects zod schemas and issues, to produce helpful validation messages. */
import type * as z from 'zod'
import { ownValue } from '../../../protocol/own-value.ts'

/** The path of a value: keys and indices from the root. */
export type FieldPath = ReadonlyArray<string | number>

/**
 * For a failed union, returns the issues of the first alternative that partly matched. Otherwise returns the issue
 * itself.
 */
export function innerIssues(issue: z.core.$ZodIssue): z.core.$ZodIssue[] {
  if (issue.code !== 'invalid_union') return [issue]
  const partialMatches = issue.errors
    .map((issues) => issues.map((one) => ({ ...one, path: [...issue.path, ...one.path] })).flatMap(innerIssues))
    .filter(
      ([first]) => first !== undefined && (first.path.length > issue.path.length || first.code === 'unrecognized_keys')
    )
  return partialMatches[0] ?? [issue]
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

/** The names of the fields that the schema has at a path, without deprecated ones. */
export function keysAt(schema: z.ZodType, path: FieldPath): string[] {
  let current: unknown = schema
  // Array indices are skipped, because `unwrapSchema` unwraps an array to its element schema.
  for (const key of path)
    if (typeof key === 'string')
      current = ownValue(fieldsOf(current), key) ?? (unwrapSchema(current) as { valueType?: unknown }).valueType
  const fields = Object.entries(fieldsOf(current))
  return fields.filter(([, field]) => (field as z.ZodType).meta()?.deprecated !== true).map(([name]) => name)
}

/** An object schema's fields. For a union, the fields of all alternatives. */
function fieldsOf(schema: unknown): Record<string | number, unknown> {
  const { shape, options = [] } = unwrapSchema(schema) as { shape?: Record<string, unknown>; options?: unknown[] }
  return shape ?? Object.assign({}, ...options.map(fieldsOf))
}

/** Unwraps optional, default and array schemas, and the input of a transform. */
function unwrapSchema(schema: unknown): unknown {
  const { unwrap, in: input } = (schema ?? {}) as { unwrap?: () => unknown; in?: unknown }
  if (input !== undefined) return unwrapSchema(input)
  return typeof unwrap === 'function' ? unwrapSchema(unwrap.call(schema)) : (schema ?? {})
}
