/** Compares and freezes states. */

/** The first difference of two values, as a path like `.jobs.j-1.state` after `path`. Undefined if they are equal. */
export function difference(a: unknown, b: unknown, path = ''): string | undefined {
  const found = differing(a, b)
  return found === undefined ? undefined : `${path}${found}`
}

function differing(a: unknown, b: unknown): string | undefined {
  if (Object.is(a, b)) return undefined
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return `: ${show(a)} and ${show(b)}`
  if (a instanceof Uint8Array || b instanceof Uint8Array) return sameBytes(a, b) ? undefined : ': bytes differ'
  const left = a as Record<string, unknown>
  const right = b as Record<string, unknown>
  for (const key of Object.keys(left)) {
    const found = key in right ? differing(left[key], right[key]) : ': only in one'
    if (found !== undefined) return `.${key}${found}`
  }
  const more = Object.keys(right).find((key) => !(key in left))
  return more === undefined ? undefined : `.${more}: only in one`
}

/**
 * The first difference between a state and the fold, only in parts that this transition has changed. The others were
 * compared before.
 */
export function changedParts(
  was: Readonly<Record<string, unknown>>,
  is: Readonly<Record<string, unknown>>,
  folded: Readonly<Record<string, unknown>>
): string | undefined {
  if (was === is) return undefined
  const keys = Object.keys(is)
  if (keys.length !== Object.keys(folded).length) return `${keys.length} parts and ${Object.keys(folded).length}`
  for (const key of keys) {
    const found = was[key] === is[key] ? undefined : difference(is[key], folded[key], `.${key}`)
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
