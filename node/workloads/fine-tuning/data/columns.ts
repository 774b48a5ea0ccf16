/**
 * Accesses a row's fields by Swarm's standard column names. It tracks which were read, so that none is ignored
 * silently.
 */
import { type Fields, isEmpty, keyText } from './exact-json.ts'

/**
 * Maps standard column names to the file's column names. An empty value means that the file's column with the standard
 * name is ignored.
 */
export type ColumnMap = Readonly<Record<string, string>>

export class Columns {
  /** The standard names that the map assigned to columns of this row. */
  readonly mapped: string[] = []
  /** The standard names whose column in this row the map ignores. */
  readonly ignored: string[] = []
  readonly #fields: Fields
  /** The row's keys, keyed by standard name. */
  readonly #keys = new Map<string, string>()
  readonly #readKeys = new Set<string | undefined>()

  constructor(fields: Fields, map: ColumnMap) {
    this.#fields = fields
    const keys = Object.keys(fields)
    for (const key of keys)
      if (!this.#keys.has(normalizeKey(key)) || key === normalizeKey(key)) this.#keys.set(normalizeKey(key), key)
    const keyOf = (column: string): string | undefined =>
      keys.includes(column) ? column : this.#keys.get(normalizeKey(column))
    const matches = Object.entries(map).flatMap(([name, column]) => {
      const key = keyOf(column || name)
      return key === undefined ? [] : { name, key }
    })
    for (const { key } of matches) this.#keys.delete(normalizeKey(key))
    for (const { name, key } of matches)
      if (map[name] === '') {
        this.#readKeys.add(key)
        this.ignored.push(name)
      } else {
        this.#keys.set(name, key)
        this.mapped.push(name)
      }
  }

  /** The column names as they are spelled in the file. */
  get names(): string[] {
    return Object.keys(this.#fields).map(keyText)
  }

  /** The columns that have a value but were not read. */
  get unused(): string[] {
    const keys = Object.keys(this.#fields)
    return keys.filter((key) => !this.#readKeys.has(key) && !isEmpty(this.#fields[key])).map(keyText)
  }

  /** The entries of the map that had an effect, by standard name. */
  get applied(): string[] {
    return [...this.ignored, ...this.mapped.filter((name) => this.#readKeys.has(this.#keys.get(name)))]
  }

  /** Whether the column exists, even if its value is null. */
  has(name: string): boolean {
    return this.#keys.has(name)
  }

  entries(): Array<[string, unknown]> {
    return [...this.#keys].map(([name, key]) => [name, this.#fields[key]])
  }

  /** Returns a value without marking the column as read. Null is returned as undefined. */
  peek(name: string): unknown {
    const key = this.#keys.get(name)
    return key === undefined ? undefined : (this.#fields[key] ?? undefined)
  }

  read(name: string): unknown {
    this.#readKeys.add(this.#keys.get(name))
    return this.peek(name)
  }
}

function normalizeKey(key: string): string {
  return keyText(key).trim().toLowerCase()
}
