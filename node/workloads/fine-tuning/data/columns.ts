/** The fields of a row under Swarm's names for them. It notes which ones were read, so that none is ignored silently. */
import { type Fields, isEmpty, keyText } from './exact-json.ts'

/** The file's name of a column, by Swarm's name. An empty one means that the column with the key's name is ignored. */
export type ColumnMap = Readonly<Record<string, string>>

export class Columns {
  /** The names that the map has given to columns of this row. */
  readonly mapped: string[] = []
  /** The names of the map that have hidden a column of this row. */
  readonly ignored: string[] = []
  readonly #fields: Fields
  /** The row's keys by Swarm's names. */
  readonly #keys = new Map<string, string>()
  readonly #read = new Set<string | undefined>()

  constructor(fields: Fields, map: ColumnMap) {
    this.#fields = fields
    const keys = Object.keys(fields)
    for (const key of keys) if (!this.#keys.has(folded(key)) || key === folded(key)) this.#keys.set(folded(key), key)
    const keyOf = (column: string): string | undefined =>
      keys.includes(column) ? column : this.#keys.get(folded(column))
    const named = Object.entries(map).flatMap(([name, column]) => {
      const key = keyOf(column || name)
      return key === undefined ? [] : { name, key }
    })
    for (const { key } of named) this.#keys.delete(folded(key))
    for (const { name, key } of named)
      if (map[name] === '') {
        this.#read.add(key)
        this.ignored.push(name)
      } else {
        this.#keys.set(name, key)
        this.mapped.push(name)
      }
  }

  /** As the file spells them. */
  get names(): string[] {
    return Object.keys(this.#fields).map(keyText)
  }

  /** The columns that have a value, and were not read. */
  get unused(): string[] {
    const keys = Object.keys(this.#fields)
    return keys.filter((key) => !this.#read.has(key) && !isEmpty(this.#fields[key])).map(keyText)
  }

  /** The names of the map that had an effect. */
  get applied(): string[] {
    return [...this.ignored, ...this.mapped.filter((name) => this.#read.has(this.#keys.get(name)))]
  }

  /** Also true if its value is null. */
  has(name: string): boolean {
    return this.#keys.has(name)
  }

  entries(): Array<[string, unknown]> {
    return [...this.#keys].map(([name, key]) => [name, this.#fields[key]])
  }

  /** Undefined for null too. The column does not count as read. */
  peek(name: string): unknown {
    const key = this.#keys.get(name)
    return key === undefined ? undefined : (this.#fields[key] ?? undefined)
  }

  read(name: string): unknown {
    this.#read.add(this.#keys.get(name))
    return this.peek(name)
  }
}

function folded(key: string): string {
  return keyText(key).trim().toLowerCase()
}
