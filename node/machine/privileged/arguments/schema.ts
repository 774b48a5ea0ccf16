/** Parsers for untrusted values. Each returns a copy that has only the known fields, or throws `bad-argument`. */
import { constants } from 'node:os'
import { PrivilegedError } from '../error.ts'

/**
 * @param label names the value in errors. Errors never include the value itself, which may be a key or a job's secret.
 */
export type Parser<T> = (value: unknown, label: string) => T

/** A parser for each field or element, including optional ones. */
export type Parsers<T> = { [K in keyof Required<T>]: Parser<T[K & keyof T]> }

export function matching<T>(expected: string, isValid: (value: unknown) => boolean): Parser<T> {
  return (value, label) => {
    if (isValid(value)) return value as T
    throw new PrivilegedError('bad-argument', `${label} is not ${expected}`)
  }
}

export const string: Parser<string> = matching('a string', (value) => typeof value === 'string')
export const boolean: Parser<boolean> = matching('a boolean', (value) => typeof value === 'boolean')
export const bytes: Parser<Uint8Array> = matching('bytes', (value) => value instanceof Uint8Array)
const array = matching<unknown[]>('a list', Array.isArray)
const fields = matching<Record<string, unknown>>(
  'an object',
  (value) => typeof value === 'object' && value !== null && !Array.isArray(value)
)

/** A string without NUL, which would truncate it for the kernel and start a new argument for bubblewrap. */
export function text(expected: string, isValid: (value: string) => boolean = () => true): Parser<string> {
  return matching(expected, (value) => typeof value === 'string' && !value.includes('\0') && isValid(value))
}

export function pattern(expected: string, regex: RegExp): Parser<string> {
  return text(expected, (value) => regex.test(value))
}

export function number(min: number, max: number): Parser<number> {
  return matching(`in ${min}-${max}`, (value) => typeof value === 'number' && value >= min && value <= max)
}

export function integer(min: number, max: number): Parser<number> {
  return (value, label) => number(min, max)(matching('an integer', Number.isInteger)(value, label), label)
}

export function oneOf<const T>(...values: T[]): Parser<T> {
  return matching(`one of ${values.join(', ')}`, (value) => values.includes(value as T))
}

export function callback<T>(): Parser<T> {
  return matching('a function', (value) => typeof value === 'function')
}

/** Also accepts `null`, which is how JSON encodes an omitted argument. */
export function optional<T>(parse: Parser<T>): Parser<T | undefined> {
  return (value, label) => (value === undefined || value === null ? undefined : parse(value, label))
}

export function list<T>(parse: Parser<T>): Parser<T[]> {
  return (value, label) => Array.from(array(value, label), (each, index) => parse(each, `${label}[${index}]`))
}

export function tuple<T extends unknown[]>(...parsers: { [K in keyof T]: Parser<T[K]> }): Parser<T> {
  return (value, label) => parsers.map((parse, index) => parse(array(value, label)[index], `${label}[${index}]`)) as T
}

export function record<T>(key: Parser<string>, parse: Parser<T>): Parser<Record<string, T>> {
  return (value, label) =>
    Object.fromEntries(
      Object.entries(fields(value, label)).map(([name, each]) => [
        key(name, `a key of ${label}`),
        parse(each, `a value of ${label}`)
      ])
    )
}

export function object<T>(parsers: Parsers<T>): Parser<T> {
  return (value, label) => {
    const input = fields(value, label)
    const parsed = Object.entries<Parser<unknown>>(parsers).map(([name, parse]) => [
      name,
      parse(input[name], `${label}.${name}`)
    ])
    return Object.fromEntries(parsed.filter(([, each]) => each !== undefined)) as T
  }
}

export const parseSignal: Parser<NodeJS.Signals> = matching(
  'the name of a signal',
  (value) => typeof value === 'string' && Object.hasOwn(constants.signals, value)
)
