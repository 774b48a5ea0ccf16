/** Compares and freezes states. */

/**
 * The first difference between two values, as a path like `.jobs.j-1.state` appended to `path`. Undefined if they are
 * equal.
 */
export function difference(a: unknown, b: unknown, path = ''): string | undefined {
  const found = firstDifference(a, b)
  return found === undefined ? undefined : `${path}${found}`
}

function firstDifference(a: unknown, b: unknown): string | undefined {
  if (Object.is(a, b)) return undefined
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return `: ${show(a)} and ${show(b)}`
  if (a instanceof Uint8Array || b instanceof Uint8Array) return sameBytes(a, b) ? undefined : ': bytes differ'
  const left = a as Record<string, unknown>
  const right = b as Record<string, unknown>
  for (const key of Object.keys(left)) {
    const found = key in right ? firstDifference(left[key], right[key]) : ': only in one'
    if (found !== undefined) return `.${key}${found}`
  }
  const extraKey = Object.keys(right).find((key) => !(key in left))
  return extraKey === undefined ? undefined : `.${extraKey}: only in one`
}

/**
 * The first difference between the live state (`current`) and the state rebuilt from the journal (`folded`). Only
 * checks the entries that have changed since `previous`; the others were compared earlier.
 */
export function differenceInChangedEntries(
  previous: Readonly<Record<string, unknown>>,
  current: Readonly<Record<string, unknown>>,
  folded: Readonly<Record<string, unknown>>
): string | undefined {
  if (previous === current) return undefined
  const keys = Object.keys(current)
  if (keys.length !== Object.keys(folded).length) return `${keys.length} parts and ${Object.keys(folded).length}`
  for (const key of keys) {
    const found = previous[key] === current[key] ? undefined : difference(current[key], folded[key], `.${key}`)
    if (found !== undefined) return found
  }
  return undefined
}

/** Freezes a value recursively, so that a state machine that mutates its input throws. */
export function deepFreeze<T>(value: T): T {
  if (typeof value !== 'object' || value === null || Object.isFrozen(value) || value instanceof Uint8Array) return value
  Object.freeze(value)
  for (const part of Object.values(value)) deepFreeze(part)
  return value
}

function sameBytes(a: object, b: object): boolean {
  if (!(a instanceof Uint8Array) || !(b instanceof Uint8Array) || a.length !== b.length) return false
  return a.every((byte, at) => byte === b[at])
}

function show(value: unknown): string {
  return JSON.stringify(value)?.slice(0, 80) ?? String(value)
}
