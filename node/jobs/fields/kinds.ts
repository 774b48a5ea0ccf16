/**
 * The value kinds of job fields: the syntax that the user writes, and the parsed value that the node receives. Every
 * command loads this module to define its flags, so it avoids zod; `schema.ts` builds zod schemas from each kind's
 * `Form`.
 */
import { existsSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { DATASET_PATTERN } from '../../../protocol/messages/shape.ts'
import { absoluteTarget, TARGETS } from '../../core/notify/target.ts'
import { HOURS, parseHours } from '../../core/offering/hours.ts'
import { DURATION, parseDuration } from '../../core/text/duration.ts'
import { parseSize, SIZE } from '../../core/text/size.ts'
import { INNER_DIR } from '../../lease/shared/spec.ts'
import { ONLY, ONLY_PATTERN } from '../../core/text/only.ts'
import { isLocalDataPath } from '../../files/data/address.ts'
import { isUrl } from '../../files/buckets/address.ts'
import { GUARANTEES } from '../../../protocol/fit/isolation.ts'
import { parseAmount } from '../../core/text/money.ts'
import { singleQuoted } from '../../machine/privileged/host/shell-quote.ts'

/**
 * The shape of a value. `least` and `most` bound a number, or the length of a string or list. `words` is an enum,
 * `switch` a boolean, and `orCount` means that a number is accepted too.
 */
export type Form =
  | { type: 'number'; isWhole: boolean; least: number; most?: number }
  | { type: 'text'; pattern?: RegExp; most?: number; orCount?: true }
  | { type: 'words'; words: readonly string[] }
  | { type: 'switch' }
  /** A scalar, kept exactly as typed, so that 12.10 does not become 12.1. */
  | { type: 'written'; pattern?: RegExp }
  /** One value or a list of values. */
  | { type: 'list'; of: Form; least: number }
  /** A map with user-defined keys, whose values may be null. `accepted` describes the valid values. */
  | { type: 'map'; names: RegExp; of: Form; accepted: string }
  | { type: 'fields'; fields: Readonly<Record<string, DescribedField>> }

/**
 * What happens if a flag is repeated. `only stricter` is for restrictions: the user may mean to combine them, so the
 * last value must not loosen the one before.
 */
export type Repeat = 'adds' | 'last wins' | 'only stricter'

/** Describes how user input (`Written`) is parsed into a value for the node. */
export interface Kind<Written, Value> {
  /** Completes the sentence "… is not accepted; use …". */
  accepted: string
  /** The value's placeholder in `--help`. Empty for a flag that takes no value. */
  placeholder: string
  /** The form of the value in files. Numbers may also be given as strings there, as in flags. */
  written: Form
  repeat: Repeat
  /** How a repeated flag adds its value. Default: the values form a list, even a single one. */
  add?: (value: string, previous: StringOrList | undefined) => StringOrList
  /** For `adds`: whether a value cannot be combined with others, so that the last flag wins. */
  standsAlone?: (value: string) => boolean
  /** For `only stricter`: whether a value allows nothing that the previous one forbids. */
  isAsStrict?: (value: string, previous: string) => boolean
  /** The form of the parsed value. Default: the same as `written`. */
  value?: Form
  /** Parses the input, and returns undefined if it is invalid. Absent if dedicated code parses the field. */
  read?: (written: Written) => Value | undefined
  /**
   * Converts a value from a file in `folder` to a flag value that does not depend on the current directory. Default:
   * unchanged.
   */
  flagOf?: (written: Written, folder: string) => string | string[]
}

type StringOrList = string | string[]

/** A kind for a repeatable flag. A single value stays a string, as in stored recipes and sessions. */
type OneOrSeveral<Value> = Kind<StringOrList, Value> & Required<Pick<Kind<StringOrList, Value>, 'add'>>

function oneOrSeveral(value: string, previous: StringOrList | undefined): StringOrList {
  return previous === undefined ? value : [previous, value].flat()
}

export interface DescribedField {
  kind: Kind<never, unknown>
  /** The field's description and default, as shown in `--help`, editors and the reference table. */
  meaning: string
}

const COST = /^\d+(\.\d+)?( ?[A-Za-z]{3,4})?$/

/** NaN for text that is not a number. */
function numberOf(written: string | number): number {
  return typeof written === 'number' || /^\d+(\.\d+)?$/.test(written) ? Number(written) : Number.NaN
}

function inRange(number: number, min: number, max: number): number | undefined {
  return number >= min && number <= max ? number : undefined
}

/** `a, b or c` */
function formatList(names: readonly string[], conjunction: 'and' | 'or'): string {
  return names.join(', ').replace(/, ([^,]+)$/, ` ${conjunction} $1`)
}

const TEXT: Form = { type: 'text', pattern: /./ }
const INTEGER = { type: 'number', isWhole: true, least: 0 } as const

/** @param value the form of the parsed value. Default: the same as `written` */
function kind<Written, Value>(
  accepted: string,
  placeholder: string,
  written: Form,
  read: (written: Written) => Value | undefined,
  value: Form = written
): Kind<Written, Value> {
  return { accepted, placeholder, written, repeat: 'last wins', value, read }
}

export function integer(least: number, most: number): Kind<string | number, number> {
  const accepted = `a whole number from ${least} to ${most}`
  return kind(accepted, 'N', { ...INTEGER, least, most }, (written) => {
    const number = numberOf(written)
    return Number.isInteger(number) ? inRange(number, least, most) : undefined
  })
}

/** A number above 0, which can have decimals. */
export function amount(most: number): Kind<string | number, number> {
  const form: Form = { type: 'number', isWhole: false, least: 0, most }
  return kind(`a number above 0 and up to ${most}`, 'N', form, (written) =>
    inRange(numberOf(written), Number.MIN_VALUE, most)
  )
}

/**
 * A limit in credits, such as `0.5`, or in a currency. The value is in millionths; `limit-unit.ts` determines its
 * currency.
 */
export function cost(creditsLabel: string, leastMicro: number): Kind<string | number, number> {
  const read = (written: string | number): number | undefined => {
    const parsed = COST.test(String(written)) ? parseAmount(String(written)) : undefined
    // The node reads 0 as no limit, which nobody means by 0USD.
    return parsed && inRange(parsed.micro, parsed.currency === undefined ? leastMicro : 1, 1e15 - 1)
  }
  const accepted = `${creditsLabel}, like 2 or 0.25, or an amount of money above 0, like 0.50USD`
  return kind(accepted, 'AMOUNT', { type: 'text', pattern: COST, orCount: true }, read, {
    ...INTEGER,
    least: leastMicro
  })
}

/** The cost limit of a job or a map. */
export const MAX_COST: Kind<string | number, number> = cost('credits', 1)

/** `90s`, `10m`, `2h` or `1d`. The value is in milliseconds. */
export function time(least?: string, most = '365d'): Kind<string, number> {
  const leastMs = parseDuration(least ?? '1ms')
  const mostMs = parseDuration(most)
  const accepted = `a number with a unit, like 90s, 10m, 2h or 1d, ${least === undefined ? 'up' : `from ${least}`} to ${most}`
  const value = { ...INTEGER, least: 1, ...(least === undefined ? {} : { most: mostMs }) }
  const read = (written: string): number | undefined => inRange(parseDuration(written), leastMs, mostMs)
  return kind(accepted, 'TIME', { type: 'text', pattern: DURATION }, read, value)
}

/**
 * The next occurrence of a time of day like `18:00`, or a time from now like `3h`. The value is a wall-clock timestamp.
 */
export function pointInTime(clock = (): Date => new Date()): Kind<string, number> {
  const pattern = /^(\d{1,2}:\d{2}|\d+(\.\d+)?(ms|s|m|h|d))$/
  const read = (written: string): number | undefined => {
    const now = clock()
    const [, hours, minutes] = /^(\d{1,2}):(\d{2})$/.exec(written) ?? []
    if (hours === undefined) return parseDuration(written) > 0 ? now.getTime() + parseDuration(written) : undefined
    if (Number(hours) > 23 || Number(minutes) > 59) return undefined
    const at = new Date(now)
    at.setHours(Number(hours), Number(minutes), 0, 0)
    if (at <= now) at.setDate(at.getDate() + 1)
    return at.getTime()
  }
  return kind('a time of day like 18:00, or a time from now like 3h', 'TIME', { type: 'text', pattern }, read, INTEGER)
}

/** `4GB`, `512MB` or `4GiB`. The value is in MiB, rounded up. */
export const memory: Kind<string, number> = kind(
  'a number with a unit, like 512MB, 4GB or 4GiB',
  'SIZE',
  { type: 'text', pattern: SIZE },
  (written) => Math.ceil(parseSize(written) / 2 ** 20) || undefined,
  INTEGER
)

/** An enum, given as a map from each accepted word to its value. */
export function words<const W extends Readonly<Record<string, string>>>(
  meanings: W
): Kind<keyof W & string, W[keyof W]> {
  const names = Object.keys(meanings)
  const read = (written: keyof W & string): W[keyof W] | undefined =>
    Object.hasOwn(meanings, written) ? meanings[written] : undefined
  const value: Form = { type: 'words', words: Object.values(meanings) }
  return kind(formatList(names, 'or'), 'WORD', { type: 'words', words: names }, read, value)
}

/** An enum whose words are their own values. */
export function oneOf<const W extends string>(names: readonly W[]): Kind<W, W> {
  return words(Object.fromEntries(names.map((name) => [name, name])))
}

export const booleanFlag: Kind<boolean, boolean> = kind('true or false', '', { type: 'switch' }, (written) => written)

/** A string that is passed on unchanged. Set `value` if the node accepts more strings than `pattern` does. */
export function text(pattern: RegExp, accepted: string, placeholder: string, value?: Form): Kind<string, string> {
  const read = (written: string): string | undefined => (pattern.test(written) ? written : undefined)
  return kind(accepted, placeholder, { type: 'written', pattern }, read, value ?? { type: 'text', pattern })
}

export const warmHours: Kind<string, string> = kind(
  `auto, ${HOURS}`,
  'HOURS',
  TEXT,
  (written: string) =>
    written === 'auto' || (written.trim() !== '' && parseHours(written)) ? written.trim() : undefined,
  { type: 'text', most: 1024 }
)

/**
 * Letters of all scripts, digits, dots, dashes and underscores. The non-ASCII ranges exclude whitespace, bidirectional
 * marks and private-use characters. The pattern lists ranges because JSON Schema has no \p.
 */
const NAME =
  /^[A-Za-z0-9\u00ae-\u167f\u1681-\u1fff\u2c00-\u2fff\u3001-\udfff\uf900-\ufefe][\w.\u00ae-\u167f\u1681-\u1fff\u2c00-\u2fff\u3001-\udfff\uf900-\ufefe-]{0,31}$/

/** A job's name. It is also the name of a folder, and providers see it. */
export const jobName: Kind<string, string> = {
  ...text(NAME, '1 to 32 letters, digits, dots, dashes or underscores', 'NAME'),
  // Normalized, because keyboards and file systems encode some letters differently, such as й.
  read: (written) => (NAME.test(written.normalize()) ? written.normalize() : undefined)
}

/** The name of a study, service or dataset. These names appear in URLs, or as folders in a sandbox. */
export const plainName = text(DATASET_PATTERN, '1 to 32 Latin letters, digits, dots, dashes or underscores', 'NAME')

/** The value of `--only`: which providers may see a job. */
export const only: Kind<string, string> = {
  ...text(ONLY_PATTERN, ONLY, 'WHO'),
  repeat: 'only stricter',
  isAsStrict: (value, previous) =>
    previous === 'anyone' || isSublist(value, previous === 'friends' ? 'friends,mine' : previous)
}

function isSublist(list: string, other: string): boolean {
  return list.split(',').every((name) => other.split(',').includes(name))
}

const GUARANTEE = `(${GUARANTEES.join('|')})`
export const isolation: Kind<string, string> = {
  ...text(
    new RegExp(`^(any|full|${GUARANTEE}(,${GUARANTEE}){0,${GUARANTEES.length}})$`),
    `any, full, or some of ${GUARANTEES.join()}`,
    'WHAT'
  ),
  repeat: 'only stricter',
  isAsStrict: (value, previous) => previous === 'any' || value === 'full' || isSublist(previous, value)
}

const REGION = /^(?=.{1,64}$)[a-z0-9]+(-[a-z0-9]+)*$/
/** `any` is parsed as '', which the node reads as any region. */
export const region: Kind<string, string> = {
  ...text(REGION, 'lower-case words joined by dashes, like eu or us-west', 'REGION', { type: 'text', most: 64 }),
  read: (written) => (written === 'any' ? '' : REGION.test(written) ? written : undefined)
}

/** A version of a driver or of CUDA, or a compute capability. */
export const version: Kind<string, string> = {
  ...text(/^\d{1,9}(\.\d{1,9}){0,3}$/, 'a version of digits and dots, like 580 or 13.0', 'VERSION'),
  written: { type: 'written' }
}

/** A software version. The providers determine whether it exists. */
export function release(example: string): Kind<string, string> {
  const any = text(/^/, `a version, like ${example}`, 'VERSION', { type: 'text', most: 32 })
  return { ...any, written: { type: 'written' } }
}

/** A kind without `read`, for fields that dedicated code parses. */
function customKind<Written>(
  accepted: string,
  placeholder: string,
  written: Form,
  flagOf?: Kind<Written, never>['flagOf']
): Kind<Written, never> {
  const repeat = ['list', 'map', 'fields'].includes(written.type) ? 'adds' : 'last wins'
  return { accepted, placeholder, written, repeat, ...(flagOf === undefined ? {} : { flagOf }) }
}

/** The syntax is in `protocol/fit/gpu-grammar.ts`. */
export const gpus = customKind<string | number>('GPUs as in A100, A100:40GB, 24GB.. or A100:40GB..80GB:2', 'GPUS', {
  type: 'text',
  pattern: /./,
  orCount: true
})

const PATH = "a path, relative to this file's folder"
/** Resolves a path against a folder. URLs are returned unchanged, and validated by their consumer. */
export const inFolder = (written: string, folder: string): string =>
  isUrl(written) ? written : resolve(folder, written)

export const folder = customKind(PATH, 'DIR', TEXT, inFolder)
export const folderOrNone = customKind(PATH, 'DIR', TEXT, (written: string, baseDir) =>
  isNone(written, baseDir) ? written : inFolder(written, baseDir)
)
export const requirements: OneOrSeveral<never> = {
  ...customKind(
    `${PATH}, or a list of them`,
    'FILE',
    { type: 'list', of: TEXT, least: 1 },
    (written: StringOrList, baseDir) => {
      const resolvePath = (one: string): string =>
        isNone(one, baseDir) || isLocal(one, baseDir) ? one : inFolder(one, baseDir)
      return typeof written === 'string' ? resolvePath(written) : written.map(resolvePath)
    }
  ),
  add: oneOrSeveral,
  standsAlone: isNone
}

/** Matches the file names of image archives, as written by `docker save` and similar tools. */
const IMAGE_FILE = /\.(tar|tgz|tar\.\w{1,4})$/

/**
 * Makes an image path absolute. As in Docker, a path begins with a dot or a slash. Archives are also recognized by
 * their extension.
 */
function resolveImagePath(written: string, baseDir: string): string {
  const isPath = /^(\.{0,2}\/|\.{1,2}$)/.test(written) || IMAGE_FILE.test(written)
  return isPath ? resolve(baseDir, written) : written
}

const IMAGE = /^\S.{0,4095}$/

/** A container image: its name, or the absolute path of an image archive or of a folder with a `Dockerfile`. */
export const image: Kind<string, string> = {
  ...text(IMAGE, 'the name of an image like python:3.12, an image archive, or a directory with a Dockerfile', 'IMAGE'),
  read: (written) => (IMAGE.test(written) ? resolveImagePath(written, '.') : undefined),
  flagOf: resolveImagePath
}

/** Debian packages. A list that the node has pinned ends with `@DIGEST`. */
export const apt: Kind<string, string> = {
  ...text(
    /^[a-z0-9][a-z0-9+., -]{0,2000}(@[0-9a-f]{64})?$/,
    'package names separated by commas, like ffmpeg,git',
    'NAMES'
  ),
  repeat: 'adds',
  add: (value, previous = []) => [previous, value].flat().join()
}

/** Whether the value is `none`, meaning install nothing. An existing file with that name takes precedence. */
export function isNone(written: StringOrList, baseDir = '.'): boolean {
  return [written].flat().every((one) => one === 'none' && !existsSync(resolve(baseDir, one)))
}

/**
 * Whether the value is `local`, meaning install the local environment. A file with that name takes precedence, but a
 * directory does not.
 */
export function isLocal(written: StringOrList, baseDir = '.'): boolean {
  const isFile = statSync(resolve(baseDir, 'local'), { throwIfNoEntry: false })?.isFile() === true
  return !isFile && [written].flat().includes('local')
}

type ValuesByName = Readonly<Record<string, string | null>>

/** Linux limits one argument to 128 KiB, and a character takes up to three bytes. */
export const MAX_SCRIPT_CHARS = 40_000
const SCRIPT = new RegExp(`^[^\\0]{1,${MAX_SCRIPT_CHARS}}$`)
export const script: OneOrSeveral<string> = {
  accepted: `a bash script of up to ${MAX_SCRIPT_CHARS} characters, like 'make'`,
  placeholder: 'SCRIPT',
  written: { type: 'list', of: { type: 'written', pattern: SCRIPT }, least: 1 },
  repeat: 'adds',
  add: oneOrSeveral,
  value: { type: 'text', pattern: SCRIPT },
  read: (written) => {
    const scripts = [written].flat()
    const all = scripts.length === 1 ? scripts.join() : scripts.map(inSubshell).join('\n')
    return [...scripts, all].every((one) => SCRIPT.test(one)) ? all : undefined
  }
}

/**
 * Wraps a script so that it exits as it would alone: its `exit 0` does not skip later scripts, and a failed `a && b` on
 * its last line is a failure.
 */
function inSubshell(script: string): string {
  return `(eval ${singleQuoted(script)})`
}

const INNER_PATH = /^(?!\/|(.*\/)?\.\.(\/|$))[^\0\n]{1,1024}$/
export const innerPaths: Kind<StringOrList, StringOrList> = {
  accepted: 'paths or patterns inside the working directory, like Makefile or src/*.c',
  placeholder: 'PATH',
  repeat: 'adds',
  written: { type: 'list', of: { type: 'text', pattern: INNER_PATH }, least: 0 },
  read: (written) => ([written].flat().every((path) => INNER_PATH.test(path)) ? [written].flat() : undefined),
  flagOf: (written) => [written].flat()
}

export const innerDirs: Kind<StringOrList, StringOrList> = {
  accepted: 'relative paths of directories inside the working directory, like out or runs/checkpoints; or none',
  placeholder: 'DIR',
  repeat: 'adds',
  written: { type: 'list', of: { type: 'text', pattern: INNER_DIR }, least: 0 },
  read: (written) => ([written].flat().every((path) => INNER_DIR.test(path)) ? [written].flat() : undefined),
  flagOf: (written) => [written].flat()
}

const VOLUME = /^(none|[A-Za-z0-9][\w.-]{0,31}:(?!~[^/]|\$)[^\0\n:]{1,1024})$/
export const volumes: Kind<StringOrList, StringOrList> = {
  accepted:
    'NAME:PATH like models:/models or tokens:./tokens, with a name of up to 32 Latin letters, digits, dots, dashes or underscores; or none',
  placeholder: 'NAME:PATH',
  repeat: 'adds',
  written: { type: 'list', of: { type: 'text', pattern: VOLUME }, least: 0 },
  read: (written) => ([written].flat().every((one) => VOLUME.test(one)) ? [written].flat() : undefined),
  flagOf: (written) => [written].flat()
}

export const jobs = customKind<StringOrList>('the name or id of a job, or a list of them', 'JOB', {
  type: 'list',
  of: TEXT,
  least: 0
})
/** Extras or dependency groups of a project. */
export const packageSets = customKind<StringOrList>('a name or a list of names', 'NAME', {
  type: 'list',
  of: TEXT,
  least: 0
})
export const packages = customKind<StringOrList>('a requirement or a list of them', 'PACKAGE', {
  type: 'list',
  of: TEXT,
  least: 0
})
export const files = customKind(
  'a path or a list of paths',
  'FILE',
  { type: 'list', of: TEXT, least: 0 },
  (written: StringOrList, baseDir) => [written].flat().map((one) => inFolder(one, baseDir))
)
/** Notification targets, for `--notify`. */
export const targets = customKind(
  `${TARGETS}; or a list of them`,
  'HOW',
  { type: 'list', of: TEXT, least: 0 },
  (written: StringOrList, baseDir) => [written].flat().map((how) => absoluteTarget(how, baseDir) ?? how)
)
export const command = customKind<StringOrList>(
  'the program and its arguments: python train.py, or a list of words',
  '',
  {
    type: 'list',
    of: { type: 'written' },
    least: 1
  }
)
export const variables = customKind<ValuesByName>(
  'a map of variables, like LEVEL: debug; one without a value takes it from the shell that calls swarm run',
  'K=V',
  {
    type: 'map',
    names: /^[A-Za-z_][A-Za-z0-9_]*$/,
    of: { type: 'written' },
    accepted: 'text or a number, or nothing to take the value from the shell that calls swarm run'
  }
)
export const includedPaths: Kind<StringOrList, StringOrList> = {
  accepted: 'paths relative to the working directory, like data',
  placeholder: 'PATH',
  repeat: 'adds',
  written: { type: 'list', of: TEXT, least: 0 },
  read: (written) => ([written].flat().includes('') ? undefined : [written].flat())
}
const VARIABLE_NAME = /^[A-Za-z_][A-Za-z0-9_]*$/
export const variableNames: Kind<StringOrList, StringOrList> = {
  accepted: 'the name of a variable without a value, like DATA_PATH',
  placeholder: 'NAME',
  repeat: 'adds',
  written: { type: 'list', of: { type: 'text', pattern: VARIABLE_NAME }, least: 0 },
  read: (written) => ([written].flat().every((name) => VARIABLE_NAME.test(name)) ? [written].flat() : undefined)
}
export const dataSets = customKind(
  'a map of names (1 to 32 letters, digits, dots, dashes or underscores) to paths',
  'NAME=PATH',
  { type: 'map', names: DATASET_PATTERN, of: TEXT, accepted: PATH },
  (written: ValuesByName, baseDir) =>
    pairs(written, (location) => (isLocalDataPath(location) ? inFolder(location, baseDir) : location))
)
/** Durations, keyed by phase name. */
export function times(phases: Readonly<Record<string, DescribedField>>): Kind<ValuesByName, never> {
  const accepted = `a map of ${formatList(Object.keys(phases), 'and')} to times`
  return customKind(accepted, 'PHASE=TIME', { type: 'fields', fields: phases }, (written: ValuesByName) =>
    pairs(written)
  )
}

/** `NAME=VALUE`, or `NAME` without a value. */
function pairs(map: ValuesByName, valueOf = (value: string): string => value): string[] {
  return Object.entries(map).map(([name, value]) => (value === null ? name : `${name}=${valueOf(value)}`))
}
