/**
 * Removes the nulls that Arrow adds to tool schemas and calls. Arrow gives each object the keys of all objects in its
 * column, so JSONL from `datasets` or pandas has null for the parameters of other tools. A value that needs no change
 * is returned as the same object.
 */
import { type Fields, isObject } from './exact-json.ts'

/** JSON Schema keywords that hold a parameter value, which may legitimately be null. */
const VALUE_KEYWORDS = ['default', 'const']

/** @param schema a tool, a list of tools, or a part of one */
export function withoutNullKeys(schema: unknown, isProperties = false): unknown {
  return mapItems(schema, (item, key) => {
    if (isProperties) return withoutNullKeys(item ?? undefined)
    if (VALUE_KEYWORDS.includes(key)) return allowsNull(schema) ? item : (item ?? undefined)
    return withoutNullKeys(item ?? undefined, key === 'properties')
  })
}

/** Keeps a null argument only if the called tool allows it. */
export function withoutNullArguments(args: unknown, name: unknown, tools: readonly unknown[]): unknown {
  const calledTool = tools
    .map((tool) => fieldsIn(fieldsIn(tool)['function'] ?? tool))
    .find((tool) => tool['name'] === name)
  return withoutStrayNulls(args, { properties: fieldsIn(calledTool?.['parameters'])['properties'] ?? {} })
}

function withoutStrayNulls(value: unknown, schema: unknown): unknown {
  const { properties, items } = fieldsIn(schema)
  if (Array.isArray(value)) return mapItems(value, (item) => withoutStrayNulls(item, items))
  if (!isObject(properties)) return value
  return mapItems(value, (item, key) =>
    item === null && !allowsNull(properties[key]) ? undefined : withoutStrayNulls(item, properties[key])
  )
}

function allowsNull(schema: unknown): boolean {
  const { type, anyOf, nullable } = fieldsIn(schema)
  return nullable === true || [type].flat().includes('null') || (Array.isArray(anyOf) && anyOf.some(allowsNull))
}

/** Maps the items of a list or object, and returns the original if none changed. Mapping to undefined removes a key. */
export function mapItems(value: unknown, change: (item: unknown, key: string) => unknown): unknown {
  if (!Array.isArray(value) && !isObject(value)) return value
  const entries = Object.entries(value).map(([key, item]) => ({ key, item, changed: change(item, key) }))
  if (entries.every(({ item, changed }) => changed === item)) return value
  if (Array.isArray(value)) return entries.map(({ changed }) => changed ?? null)
  return Object.fromEntries(entries.flatMap(({ key, changed }) => (changed === undefined ? [] : [[key, changed]])))
}

function fieldsIn(value: unknown): Fields {
  return isObject(value) ? value : {}
}
