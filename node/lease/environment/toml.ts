/** Looks up single values in a project's TOML files. */
import { parse } from 'smol-toml'

/** An invalid file is empty here. The file's real reader reports the error. */
export function tryParseToml(text: string): unknown {
  try {
    return parse(text)
  } catch {
    return {}
  }
}

/** @param key a dotted key, such as `tool.poetry.name` */
export function valueAt(toml: unknown, key: string): unknown {
  return key.split('.').reduce((table, name) => (table as Record<string, unknown> | undefined)?.[name], toml)
}

export function hasAnyKey(toml: unknown, keys: readonly string[]): boolean {
  return keys.some((key) => valueAt(toml, key) !== undefined)
}
