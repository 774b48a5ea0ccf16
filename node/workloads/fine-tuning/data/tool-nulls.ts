/**
 * Arrow gives each object the keys of all objects in its column, so JSONL from `datasets` or pandas has null for the
 * parameters of other tools. What needs no change is returned as the same object.
 */
import { type Fields, isObject } from './exact-json.ts'

/** These keywords of JSON Schema have a value of the parameter. */
const LITERALS = ['default', 'const']

/** @param schema a tool, a list of tools, or a part of one */
export function withoutNullKeys(schema: unknown, isProperties = false): unknown {
  return rebuilt(schema, (item, key) => {
    if (isProperties) return withoutNullKeys(item ?? undefined)
    if (LITERALS.includes(key)) return allowsNull(schema) ? item : (item ?? undefined)
    return withoutNullKeys(item ?? undefined, key === 'properties')
  })
}

/** Keeps a null argument only if the called tool allows it. */
export function withoutNullArguments(given: unknown, name: unknown, tools: readonly unknown[]): unknown {
  const called = tools.map((tool) => fieldsIn(fieldsIn(tool)['function'] ?? tool)).find((tool) => tool['name'] === name)
  return withoutStrayNulls(given, { properties: fieldsIn(called?.['parameters'])['properties'] ?? {} })
}

function withoutStrayNulls(value: unknown, schema: unknown): unknown {
  const { properties, items } = fieldsIn(schema)
  if (Array.isArray(value)) return rebuilt(value, (item) => withoutStrayNulls(item, items))
  if (!isObject(properties)) return value
  return rebuilt(value, (item, key) =>
    item === null && !allowsNull(properties[key]) ? undefined : withoutStrayNulls(item, properties[key])
  )
}

function allowsNull(schema: unknown): boolean {
  const { type, anyOf, nullable } = fieldsIn(schema)
  return nullable === true || [type].flat().includes('null') || (Array.isArray(anyOf) && anyOf.some(allowsNull))
}

/** Changes each item of a list or an object. Undefined removes a key. */
export function rebuilt(value: unknown, change: (item: unknown, key: string) => unknown): unknown {
  if (!Array.isArray(value) && !isObject(value)) return value
  const entries = Object.entries(value).map(([key, item]) => ({ key, item, changed: change(item, key) }))
  if (entries.every(({ item, changed }) => changed === item)) return value
  if (Array.isArray(value)) return entries.map(({ changed }) => changed ?? null)
  return Object.fromEntries(entries.flatMap(({ key, changed }) => (changed === undefined ? [] : [[key, changed]])))
}

function fieldsIn(value: unknown): Fields {
  return isObject(value) ? value : {}
}
