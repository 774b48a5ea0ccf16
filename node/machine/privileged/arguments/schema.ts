/** Parsers for values of unknown origin. Each returns a copy that has only the known fields, or throws `bad-argument`. */
import { constants } from 'node:os'
import { PrivilegedError } from '../error.ts'

/** @param at names the value in the error, which never has the value itself: it may be a key or a job's variable */
export type Parser<T> = (value: unknown, at: string) => T

/** A parser for each field or element, also for the optional ones. */
export type Parsers<T> = { [K in keyof Required<T>]: Parser<T[K & keyof T]> }

export function matching<T>(expected: string, isRight: (value: unknown) => boolean): Parser<T> {
  return (value, at) => {
    if (isRight(value)) return value as T
    throw new PrivilegedError('bad-argument', `${at} is not ${expected}`)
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

/** A NUL would end the text early for the kernel, and begin a further argument for bubblewrap. */
export function text(expected: string, isRight: (value: string) => boolean = () => true): Parser<string> {
  return matching(expected, (value) => typeof value === 'string' && !value.includes('\0') && isRight(value))
}

export function pattern(expected: string, form: RegExp): Parser<string> {
  return text(expected, (value) => form.test(value))
}

export function number(least: number, most: number): Parser<number> {
  return matching(`in ${least}-${most}`, (value) => typeof value === 'number' && value >= least && value <= most)
}

export function integer(least: number, most: number): Parser<number> {
  return (value, at) => number(least, most)(matching('an integer', Number.isInteger)(value, at), at)
}

export function oneOf<const T>(...values: T[]): Parser<T> {
  return matching(`one of ${values.join(', ')}`, (value) => values.includes(value as T))
}

export function callback<T>(): Parser<T> {
  return matching('a function', (value) => typeof value === 'function')
}

/** JSON has `null` for an argument that is left out. */
export function optional<T>(parse: Parser<T>): Parser<T | undefined> {
  return (value, at) => (value === undefined || value === null ? undefined : parse(value, at))
}

export function list<T>(parse: Parser<T>): Parser<T[]> {
  return (value, at) => Array.from(array(value, at), (each, index) => parse(each, `${at}[${index}]`))
}

export function tuple<T extends unknown[]>(...parsers: { [K in keyof T]: Parser<T[K]> }): Parser<T> {
  return (value, at) => parsers.map((parse, index) => parse(array(value, at)[index], `${at}[${index}]`)) as T
}

export function record<T>(key: Parser<string>, parse: Parser<T>): Parser<Record<string, T>> {
  return (value, at) =>
    Object.fromEntries(
      Object.entries(fields(value, at)).map(([name, each]) => [
        key(name, `a key of ${at}`),
        parse(each, `a value of ${at}`)
      ])
    )
}

export function object<T>(parsers: Parsers<T>): Parser<T> {
  return (value, at) => {
    const given = fields(value, at)
    const parsed = Object.entries<Parser<unknown>>(parsers).map(([name, parse]) => [
      name,
      parse(given[name], `${at}.${name}`)
    ])
    return Object.fromEntries(parsed.filter(([, each]) => each !== undefined)) as T
  }
}

export const parseSignal: Parser<NodeJS.Signals> = matching(
  'the name of a signal',
  (value) => typeof value === 'string' && Object.hasOwn(constants.signals, value)
)
