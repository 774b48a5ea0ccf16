/**
 * The kinds of values that fields of jobs have: what a person writes, and what the node gets. Every command loads them with the
 * table of fields for its flags, so they do without zod: `schema.ts` makes schemas from their forms.
 */
import { existsSync, statSync } from 'node:fs'
import { resolve } from 'node:path'
import { DATASET_PATTERN } from '../../../protocol/messages/shape.ts'
import { absoluteTarget, TARGETS } from '../../core/notify/target.ts'
import { DURATION, parseDuration } from '../../core/text/duration.ts'
import { parseSize, SIZE } from '../../core/text/size.ts'
import { ONLY, ONLY_PATTERN } from '../../core/text/only.ts'
import { isPlace } from '../../files/data/address.ts'
import { isUrl } from '../../files/buckets/address.ts'
import { GUARANTEES } from '../../../protocol/fit/isolation.ts'
import { parseAmount } from '../../core/text/money.ts'

/** What a value looks like. */
export type Form =
  | { type: 'number'; isWhole: boolean; least: number; most?: number }
  | { type: 'text'; pattern?: RegExp; most?: number; orCount?: true }
  | { type: 'words'; words: readonly string[] }
  | { type: 'switch' }
  /** Text, or anything else with the digits and letters that were typed: 12.10 is no 12.1. */
  | { type: 'written'; pattern?: RegExp }
  /** One or several. */
  | { type: 'list'; of: Form; least: number }
  /** Values by names of the user's own. Some may have none. `accepted` says what is accepted as a value. */
  | { type: 'map'; names: RegExp; of: Form; accepted: string }
  | { type: 'fields'; fields: Readonly<Record<string, Described>> }

/**
 * What a second flag on one command line does. It is refused where it might be meant to add to a restriction, which the
 * last value alone would loosen.
 */
export type Repeat = 'adds' | 'last wins' | 'refused'

/** What a person writes becomes a value for the node. */
export interface Kind<Written, Value> {
  /** Completes the sentence "… is not accepted; use …". */
  accepted: string
  /** Stands for the value in `--help`. Empty for a flag without one. */
  placeholder: string
  /** How it stands in files. Numbers may also be texts there, as they are in flags. */
  written: Form
  repeat: Repeat
  /** How a repeated flag adds its value. Default: the values form a list, even a single one. */
  add?: (value: string, before: Several | undefined) => Several
  /** What the node gets. Default: what is written. */
  value?: Form
  /** Undefined if it is not accepted. Absent if code of its own reads the field. */
  read?: (written: Written) => Value | undefined
  /** What a file in this folder says, as a flag that means the same everywhere. Default: the same. */
  flagOf?: (written: Written, folder: string) => string | string[]
}

type Several = string | string[]

/** A single value stays text, as stored recipes and sessions have it. */
type OneOrSeveral<Value> = Kind<Several, Value> & Required<Pick<Kind<Several, Value>, 'add'>>

function oneOrSeveral(value: string, before: Several | undefined): Several {
  return before === undefined ? value : [before, value].flat()
}

export interface Described {
  kind: Kind<never, unknown>
  /** What it is and what holds if it is not given, in words that can stand in `--help`, for editors and in a table. */
  meaning: string
}

const COST = /^\d+(\.\d+)?( ?[A-Za-z]{3,4})?$/

/** NaN for text that is not a number. */
function numberOf(written: string | number): number {
  return typeof written === 'number' || /^\d+(\.\d+)?$/.test(written) ? Number(written) : Number.NaN
}

function within(number: number, least: number, most: number): number | undefined {
  return number >= least && number <= most ? number : undefined
}

/** `a, b or c` */
function listed(names: readonly string[], last: 'and' | 'or'): string {
  return names.join(', ').replace(/, ([^,]+)$/, ` ${last} $1`)
}

const TEXT: Form = { type: 'text', pattern: /./ }
const WHOLE = { type: 'number', isWhole: true, least: 0 } as const

/** @param value what the node gets. Default: what is written */
function kind<Written, Value>(
  accepted: string,
  placeholder: string,
  written: Form,
  read: (written: Written) => Value | undefined,
  value: Form = written
): Kind<Written, Value> {
  return { accepted, placeholder, written, repeat: 'last wins', value, read }
}

export function whole(least: number, most: number): Kind<string | number, number> {
  const accepted = `a whole number from ${least} to ${most}`
  return kind(accepted, 'N', { ...WHOLE, least, most }, (written) => {
    const number = numberOf(written)
    return Number.isInteger(number) ? within(number, least, most) : undefined
  })
}

/** A number above 0, which can have decimals. */
export function amount(most: number): Kind<string | number, number> {
  const form: Form = { type: 'number', isWhole: false, least: 0, most }
  return kind(`a number above 0 and up to ${most}`, 'N', form, (written) =>
    within(numberOf(written), Number.MIN_VALUE, most)
  )
}

/** A limit in credits, such as `0.5`, or in a currency. The value is in millionths; `limit-unit.ts` has its unit. */
export function cost(what: string, leastMicro: number): Kind<string | number, number> {
  const read = (written: string | number): number | undefined => {
    const found = COST.test(String(written)) ? parseAmount(String(written)) : undefined
    // The node reads 0 as no limit, which nobody means by 0USD.
    return found && within(found.micro, found.currency === undefined ? leastMicro : 1, 1e15 - 1)
  }
  const accepted = `${what}, like 2 or 0.25, or an amount of money above 0, like 0.50USD`
  return kind(accepted, 'AMOUNT', { type: 'text', pattern: COST, orCount: true }, read, { ...WHOLE, least: leastMicro })
}

/** The cost limit of a job or a map. */
export const MAX_COST: Kind<string | number, number> = cost('credits', 1)

/** `90s`, `10m`, `2h` or `1d`. The value is in milliseconds. */
export function time(least?: string, most = '365d'): Kind<string, number> {
  const leastMs = parseDuration(least ?? '1ms')
  const mostMs = parseDuration(most)
  const accepted = `a number with a unit, like 90s, 10m, 2h or 1d, ${least === undefined ? 'up' : `from ${least}`} to ${most}`
  const value = { ...WHOLE, least: 1, ...(least === undefined ? {} : { most: mostMs }) }
  const read = (written: string): number | undefined => within(parseDuration(written), leastMs, mostMs)
  return kind(accepted, 'TIME', { type: 'text', pattern: DURATION }, read, value)
}

/** A time of day like `18:00`, the next one that comes, or a time from now like `3h`. The value is on the wall clock. */
export function moment(clock = (): Date => new Date()): Kind<string, number> {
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
  return kind('a time of day like 18:00, or a time from now like 3h', 'TIME', { type: 'text', pattern }, read, WHOLE)
}

/** `4GB`, `512MB` or `4GiB`. The value is in MiB, rounded up. */
export const memory: Kind<string, number> = kind(
  'a number with a unit, like 512MB, 4GB or 4GiB',
  'SIZE',
  { type: 'text', pattern: SIZE },
  (written) => Math.ceil(parseSize(written) / 2 ** 20) || undefined,
  WHOLE
)

/** One of a few words, each with what it stands for. */
export function words<const W extends Readonly<Record<string, string>>>(
  meanings: W
): Kind<keyof W & string, W[keyof W]> {
  const names = Object.keys(meanings)
  const read = (written: keyof W & string): W[keyof W] | undefined =>
    Object.hasOwn(meanings, written) ? meanings[written] : undefined
  const value: Form = { type: 'words', words: Object.values(meanings) }
  return kind(listed(names, 'or'), 'WORD', { type: 'words', words: names }, read, value)
}

/** One of a few words, each of which stands for itself. */
export function oneOf<const W extends string>(names: readonly W[]): Kind<W, W> {
  return words(Object.fromEntries(names.map((name) => [name, name])))
}

export const yes: Kind<boolean, boolean> = kind('true or false', '', { type: 'switch' }, (written) => written)

/** Text that is taken as it is. `value` is for kinds of which the node also takes others. */
export function text(pattern: RegExp, accepted: string, placeholder: string, value?: Form): Kind<string, string> {
  const read = (written: string): string | undefined => (pattern.test(written) ? written : undefined)
  return kind(accepted, placeholder, { type: 'written', pattern }, read, value ?? { type: 'text', pattern })
}

/**
 * Letters of all scripts, digits, dots, dashes and underscores. What is left out of the other characters are blanks, marks that
 * turn the direction of a line, and characters for private use. As a JSON Schema has no \p, the pattern lists ranges.
 */
const NAME =
  /^[A-Za-z0-9\u00ae-\u167f\u1681-\u1fff\u2c00-\u2fff\u3001-\udfff\uf900-\ufefe][\w.\u00ae-\u167f\u1681-\u1fff\u2c00-\u2fff\u3001-\udfff\uf900-\ufefe-]{0,31}$/

/** A job's name. It is also the name of a folder, and providers see it. */
export const jobName: Kind<string, string> = {
  ...text(NAME, '1 to 32 letters, digits, dots, dashes or underscores', 'NAME'),
  // Keyboards and file systems write some letters differently, such as й.
  read: (written) => (NAME.test(written.normalize()) ? written.normalize() : undefined)
}

/** The name of a study, a service or a data set. Names of these stand in addresses, or are folders in a sandbox. */
export const plainName = text(DATASET_PATTERN, '1 to 32 Latin letters, digits, dots, dashes or underscores', 'NAME')

export const only: Kind<string, string> = { ...text(ONLY_PATTERN, ONLY, 'WHO'), repeat: 'refused' }

const GUARANTEE = `(${GUARANTEES.join('|')})`
export const isolation: Kind<string, string> = {
  ...text(
    new RegExp(`^(any|full|${GUARANTEE}(,${GUARANTEE}){0,${GUARANTEES.length}})$`),
    `any, full, or some of ${GUARANTEES.join()}`,
    'WHAT'
  ),
  repeat: 'refused'
}

const REGION = /^(?=.{1,64}$)[a-z0-9]+(-[a-z0-9]+)*$/
/** For the node, any region is the empty one. */
export const region: Kind<string, string> = {
  ...text(REGION, 'lower-case words joined by dashes, like eu or us-west', 'REGION', { type: 'text', most: 64 }),
  read: (written) => (written === 'any' ? '' : REGION.test(written) ? written : undefined)
}

/** A version of a driver or of CUDA, or a compute capability. */
export const version: Kind<string, string> = {
  ...text(/^\d{1,9}(\.\d{1,9}){0,3}$/, 'a version of digits and dots, like 580 or 13.0', 'VERSION'),
  written: { type: 'written' }
}

/** A version of a program. Whether there is one is for the providers to say. */
export function release(example: string): Kind<string, string> {
  const any = text(/^/, `a version, like ${example}`, 'VERSION', { type: 'text', most: 32 })
  return { ...any, written: { type: 'written' } }
}

/** What code of its own reads. */
function other<Written>(
  accepted: string,
  placeholder: string,
  written: Form,
  flagOf?: Kind<Written, never>['flagOf']
): Kind<Written, never> {
  const repeat = ['list', 'map', 'fields'].includes(written.type) ? 'adds' : 'last wins'
  return { accepted, placeholder, written, repeat, ...(flagOf === undefined ? {} : { flagOf }) }
}

/** The syntax is in `protocol/fit/gpu-grammar.ts`. */
export const gpus = other<string | number>('GPUs as in A100, A100:40GB, 24GB.. or A100:40GB..80GB:2', 'GPUS', {
  type: 'text',
  pattern: /./,
  orCount: true
})

const PATH = "a path, relative to this file's folder"
/** A URL stays as it is, for its reader to accept or refuse. */
export const inFolder = (written: string, folder: string): string =>
  isUrl(written) ? written : resolve(folder, written)

export const folder = other(PATH, 'DIR', TEXT, inFolder)
export const folderOrNone = other(PATH, 'DIR', TEXT, (written: string, at) =>
  isNone(written, at) ? written : inFolder(written, at)
)
export const requirements: OneOrSeveral<never> = {
  ...other(`${PATH}, or a list of them`, 'FILE', { type: 'list', of: TEXT, least: 1 }, (written: Several, at) => {
    const place = (one: string): string => (isNone(one, at) || isLocal(one, at) ? one : inFolder(one, at))
    return typeof written === 'string' ? place(written) : written.map(place)
  }),
  add: oneOrSeveral
}

/** What a file is called that `docker save` and others write. */
const IMAGE_FILE = /\.(tar|tgz|tar\.\w{1,4})$/

/** As for Docker, a path begins with a dot or a slash. A file of an image is known by its ending too. */
function imagePlace(written: string, at: string): string {
  const isPath = /^(\.{0,2}\/|\.{1,2}$)/.test(written) || IMAGE_FILE.test(written)
  return isPath ? resolve(at, written) : written
}

const IMAGE = /^\S.{0,4095}$/

/** A container image by its name, or as an absolute path: of its file, or of a folder with a `Dockerfile`. */
export const image: Kind<string, string> = {
  ...text(IMAGE, 'the name of an image like python:3.12, an image archive, or a directory with a Dockerfile', 'IMAGE'),
  read: (written) => (IMAGE.test(written) ? imagePlace(written, '.') : undefined),
  flagOf: imagePlace
}

/** Packages of Debian. What the node has pinned ends with the digest of their list. */
export const apt: Kind<string, string> = {
  ...text(
    /^[a-z0-9][a-z0-9+., -]{0,2000}(@[0-9a-f]{64})?$/,
    'package names separated by commas, like ffmpeg,git',
    'NAMES'
  ),
  repeat: 'adds',
  add: (value, before = []) => [before, value].flat().join()
}

/** Whether nothing is to be installed. A file of this name is taken all the same. */
export function isNone(written: Several, at = '.'): boolean {
  return [written].flat().every((one) => one === 'none' && !existsSync(resolve(at, one)))
}

/** Whether the local environment is to be installed. A file of this name is taken all the same, but no directory. */
export function isLocal(written: Several, at = '.'): boolean {
  const isFile = statSync(resolve(at, 'local'), { throwIfNoEntry: false })?.isFile() === true
  return !isFile && [written].flat().includes('local')
}

type Named = Readonly<Record<string, string | null>>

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

/** A script ends as it would alone: its `exit 0` skips no later one, and a failed `a && b` in its last line is a failure. */
function inSubshell(script: string): string {
  return `(eval '${script.replaceAll("'", `'\\''`)}')`
}

const INNER_PATH = /^(?!\/|(.*\/)?\.\.(\/|$))[^\0\n]{1,1024}$/
export const innerPaths: Kind<Several, Several> = {
  accepted: 'paths or patterns inside the working directory, like Makefile or src/*.c',
  placeholder: 'PATH',
  repeat: 'adds',
  written: { type: 'list', of: { type: 'text', pattern: INNER_PATH }, least: 0 },
  read: (written) => ([written].flat().every((path) => INNER_PATH.test(path)) ? [written].flat() : undefined),
  flagOf: (written) => [written].flat()
}

const VOLUME = /^(none|[A-Za-z0-9][\w.-]{0,31}:(?!~[^/]|\$)[^\0\n:]{1,1024})$/
export const volumes: Kind<Several, Several> = {
  accepted:
    'NAME:PATH like models:/models or tokens:./tokens, with a name of up to 32 Latin letters, digits, dots, dashes or underscores; or none',
  placeholder: 'NAME:PATH',
  repeat: 'adds',
  written: { type: 'list', of: { type: 'text', pattern: VOLUME }, least: 0 },
  read: (written) => ([written].flat().every((one) => VOLUME.test(one)) ? [written].flat() : undefined),
  flagOf: (written) => [written].flat()
}

export const jobs = other<Several>('the name or id of a job, or a list of them', 'JOB', {
  type: 'list',
  of: TEXT,
  least: 0
})
/** Extras or dependency groups of a project. */
export const packageSets = other<Several>('a name or a list of names', 'NAME', { type: 'list', of: TEXT, least: 0 })
export const packages = other<Several>('a requirement or a list of them', 'PACKAGE', {
  type: 'list',
  of: TEXT,
  least: 0
})
export const files = other(
  'a path or a list of paths',
  'FILE',
  { type: 'list', of: TEXT, least: 0 },
  (written: Several, at) => [written].flat().map((one) => inFolder(one, at))
)
export const targets = other(
  `${TARGETS}; or a list of them`,
  'HOW',
  { type: 'list', of: TEXT, least: 0 },
  (written: Several, at) => [written].flat().map((how) => absoluteTarget(how, at) ?? how)
)
export const command = other<Several>('the program and its arguments: python train.py, or a list of words', '', {
  type: 'list',
  of: { type: 'written' },
  least: 1
})
export const variables = other<Named>(
  'a map of variables, like LEVEL: debug; one without a value takes it from the shell that calls swarm run',
  'K=V',
  {
    type: 'map',
    names: /^[A-Za-z_][A-Za-z0-9_]*$/,
    of: { type: 'written' },
    accepted: 'text or a number, or nothing to take the value from the shell that calls swarm run'
  }
)
export const dataSets = other(
  'a map of names (1 to 32 letters, digits, dots, dashes or underscores) to paths',
  'NAME=PATH',
  { type: 'map', names: DATASET_PATTERN, of: TEXT, accepted: PATH },
  (written: Named, at) => pairs(written, (place) => (isPlace(place) ? inFolder(place, at) : place))
)
/** Times by the names of phases. */
export function times(phases: Readonly<Record<string, Described>>): Kind<Named, never> {
  const accepted = `a map of ${listed(Object.keys(phases), 'and')} to times`
  return other(accepted, 'PHASE=TIME', { type: 'fields', fields: phases }, (written: Named) => pairs(written))
}

/** `NAME=VALUE`, or `NAME` without a value. */
function pairs(map: Named, valueOf = (value: string): string => value): string[] {
  return Object.entries(map).map(([name, value]) => (value === null ? name : `${name}=${valueOf(value)}`))
}
