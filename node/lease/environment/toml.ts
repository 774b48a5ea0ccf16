/** Parses a project's TOML files, and looks up single values. */
import { parse } from 'smol-toml'

/** TOML allows 64-bit integers, which smol-toml refuses by default. @throws TomlError */
export function parseToml(text: string): unknown {
  return parse(text, { integersAsBigInt: 'asNeeded' })
}

/** An invalid file is empty here. The file's real reader reports the error. */
export function tryParseToml(text: string): unknown {
  try {
    return parseToml(text)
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
