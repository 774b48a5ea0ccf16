/** Lookups in plain objects by keys that come from a user, a file or a peer. */

/** Like `record[key]`, but ignores what every object inherits, such as `constructor`. */
export function ownValue<V>(record: Readonly<Record<string, V>> | undefined, key: string): V | undefined {
  return record !== undefined && Object.hasOwn(record, key) ? record[key] : undefined
}
