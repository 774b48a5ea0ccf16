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

/** Integer keys get a NUL in front, which keeps their order. Undefined if the text is not JSON. */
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
  return JSON.stringify(value, refuseBrokenText).replace(MARKED_KEY, '$1$2')
}

function refuseBrokenText(_: string, value: unknown): unknown {
  if (typeof value === 'string' && !value.isWellFormed())
    throw new ExamplesError('has half of a surrogate pair, such as a truncated emoji', 'remove that character')
  return value
}

/** A key for an object that `stringifyExact` writes in the order of insertion. */
export function orderedKey(key: string): string {
  return /^\d+$/.test(key) ? `\0${key}` : key
}

export function keyText(key: string): string {
  return key.replace(/^\0/, '')
}

/** A value that `stringifyExact` writes with these digits. */
export function exactNumber(digits: string): number | RawJson {
  return String(Number(digits)) === digits ? Number(digits) : json.rawJSON(digits)
}

/** Undefined for anything but a number. */
export function digitsOf(value: unknown): string | undefined {
  if (json.isRawJSON(value)) return value.rawJSON
  return typeof value === 'number' ? String(value) : undefined
}

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value) && !json.isRawJSON(value)
}

/** Tables fill what an example lacks with null, or with an empty cell or list. */
export function isEmpty(value: unknown): boolean {
  return value === undefined || value === null || value === '' || (Array.isArray(value) && value.length === 0)
}
