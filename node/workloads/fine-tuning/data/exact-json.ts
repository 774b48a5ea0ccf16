/**
 * Parses and writes JSON without changing what a chat template would render. Plain `JSON.parse` rounds big integers, turns
 * 1.0 into 1, and sorts keys such as "2024".
 */
import { ExamplesError } from './errors.ts'

export type Fields = Record<string, unknown>
interface RawJson {
  rawJSON: string
}

/** TypeScript's libraries lack these parts of Node.js 24. */
const json = JSON as unknown as {
  parse(text: string, reviver: (key: string, value: unknown, context: { source: string }) => unknown): unknown
  rawJSON(text: string): RawJson
  isRawJSON(value: unknown): value is RawJson
}

/** In valid JSON these match only keys, because a quote inside a string has a backslash before it. */
const INTEGER_KEY = /([{,]\s*")(\d+"\s*:)/g
const MARKED_KEY = /([{,]")\\u0000(\d+":)/g

/**
 * Parses JSON losslessly. Integer keys are prefixed with NUL, which preserves their order. Returns undefined for
 * invalid JSON.
 */
export function parseExact(text: string): unknown {
  try {
    return json.parse(text.replace(INTEGER_KEY, '$1\\u0000$2'), (_, value, { source }) =>
      typeof value === 'number' ? exactNumber(source) : value
    )
  } catch {
    return undefined
  }
}

/** @throws ExamplesError */
export function stringifyExact(value: unknown): string {
  return JSON.stringify(value, rejectLoneSurrogates).replace(MARKED_KEY, '$1$2')
}

function rejectLoneSurrogates(_: string, value: unknown): unknown {
  if (typeof value === 'string' && !value.isWellFormed())
    throw new ExamplesError('has half of a surrogate pair, such as a truncated emoji', 'remove that character')
  return value
}

/** Escapes a key, so that `stringifyExact` writes it in insertion order. */
export function orderedKey(key: string): string {
  return /^\d+$/.test(key) ? `\0${key}` : key
}

/** Removes the prefix that `orderedKey` adds. */
export function keyText(key: string): string {
  return key.replace(/^\0/, '')
}

/** A number that `stringifyExact` writes with exactly these digits. */
export function exactNumber(digits: string): number | RawJson {
  return String(Number(digits)) === digits ? Number(digits) : json.rawJSON(digits)
}

/** A number's exact digits, or undefined for any other value. */
export function digitsOf(value: unknown): string | undefined {
  if (json.isRawJSON(value)) return value.rawJSON
  return typeof value === 'number' ? String(value) : undefined
}

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !json.isRawJSON(value)
}

/** Whether a value is missing. Tables represent that as null, an empty cell or an empty list. */
export function isEmpty(value: unknown): boolean {
  return value === undefined || value === null || value === '' || (Array.isArray(value) && value.length === 0)
}
