/** The types of settings: how each is parsed from text, and how messages describe what it accepts. */
import * as z from 'zod'
import { parseClaimedGpus, isNoGpu } from '../../../protocol/fit/gpu-grammar.ts'
import { isIndexEntry } from '../../../protocol/fit/indexes.ts'
import { commaList } from '../text/comma-list.ts'
import { absoluteTarget, splitTargets, TARGETS } from '../notify/target.ts'
import { ALLOWED, allowedEntry } from '../offering/allowed.ts'
import { HOURS, parseHours } from '../offering/hours.ts'
import { IMAGES, parseImages } from '../offering/images.ts'
import { parsePowerLimits, POWER_LIMITS } from '../offering/power-limit.ts'
import { expandPath } from './paths.ts'
import { readProjectKey } from './project-key.ts'
import { ONLY, ONLY_PATTERN } from '../text/only.ts'
import { pastedToken } from '../text/pasted.ts'
import { DATA_HOSTS, parseDataHosts } from '../offering/data-hosts.ts'
import { parseAmount } from '../text/money.ts'
import { parsePrice, PRICE } from '../offering/price.ts'

/** One type of value. */
export interface Kind<T> {
  /** Parses the text of a variable or flag, and the plain JSON value of config.json. */
  schema: z.ZodType<T>
  /** Completes the sentence "use …" in messages. */
  accepted: string
  /** Stands for the value in `--help`. */
  placeholder: string
  /** Returns text that parses back to the value. */
  write: (value: T) => string
  /** Whether nobody may read its value in lists and messages. */
  isSecret?: true
  /** For a time or size: `accepted` and `write` under a name that does not say the unit. */
  withUnit?: { accepted: string; write: (value: number) => string }
}

/** Text that matches a pattern, which also bounds its length. */
export function text(pattern: RegExp, accepted: string, placeholder: string): Kind<string> {
  return { schema: z.string().trim().regex(pattern), accepted, placeholder, write: String }
}

export const only: Kind<string> = text(new RegExp(`^$|${ONLY_PATTERN.source}`), ONLY, 'WHO')

export const projectKey: Kind<string> = {
  schema: z
    .string()
    .transform(pastedToken)
    .refine((text) => readProjectKey(text) !== undefined),
  accepted: 'the full key that `swarm project add` printed',
  placeholder: 'KEY',
  write: String,
  isSecret: true
}

/** Text that stays as it is and that `reads` understands: it neither throws nor returns undefined. */
function readBy(reads: (value: string) => unknown, accepted: string, placeholder: string): Kind<string> {
  const isRead = (value: string): boolean => {
    try {
      return reads(value) !== undefined
    } catch {
      return false
    }
  }
  return { schema: z.string().trim().refine(isRead), accepted, placeholder, write: String }
}

/** What `read` makes of a text. It returns undefined for what is not accepted. */
function readAs<T>(read: (text: string) => T | undefined): z.ZodType<T, string> {
  return z.string().transform((text, context) => {
    const value = read(text)
    if (value === undefined) context.addIssue({ code: 'custom' })
    return value ?? z.NEVER
  })
}

/** One of a few words. */
export function oneOf<const W extends readonly [string, ...string[]]>(words: W): Kind<W[number]> {
  return { schema: z.enum(words), accepted: words.join(', '), placeholder: 'WORD', write: String }
}

/** A whole number. */
export function integer(min: number, max: number, placeholder = 'N'): Kind<number> {
  const number = z.union([
    z.number(),
    z
      .string()
      .trim()
      .regex(/^-?\d+$/)
      .transform(Number)
  ])
  const schema = number.pipe(z.number().int().min(min).max(max))
  return { schema, accepted: `a whole number from ${min} to ${max}`, placeholder, write: String }
}

/** True or false. A flag without a value means true, and `--no-…` means false. */
export const boolean: Kind<boolean> = {
  schema: z.union([
    z.boolean(),
    z.stringbool({ truthy: ['true', '1', 'yes', 'on'], falsy: ['false', '0', 'no', 'off'] })
  ]),
  accepted: 'true or false',
  placeholder: '',
  write: String
}

/** A path, which becomes absolute. `~` is the home folder, and relative paths start at the current folder. */
export const path: Kind<string> = {
  schema: z
    .string()
    .min(1)
    .refine((value) => !value.includes('\0'))
    .transform((value) => expandPath(value)),
  accepted: 'a path',
  placeholder: 'PATH',
  write: String
}

/** Items separated by commas, without duplicates. Empty text is an empty list. */
export function list<T extends string>(
  item: z.ZodType<T, string>,
  accepted: string,
  placeholder: string,
  itemsOf = commaList
): Kind<T[]> {
  const parts = z.union([
    z.array(z.string()).transform((all) => all.flatMap((text) => itemsOf(text))),
    z.string().transform((text) => itemsOf(text))
  ])
  return {
    schema: parts.transform((all) => [...new Set(all)]).pipe(z.array(item)),
    accepted,
    placeholder,
    write: (value) => value.join(',')
  }
}

/** Package indexes that jobs may choose. */
export const packageIndexes: Kind<string[]> = list(
  z.string().refine(isIndexEntry),
  'pytorch, or URLs like https://pypi.example/simple, each optionally followed by =MIRROR, separated by commas',
  'URL,…'
)

/** Where images of jobs may come from. */
export const images: Kind<string[]> = {
  schema: z.union([z.string(), z.array(z.string()).transform((words) => words.join(','))]).pipe(readAs(parseImages)),
  accepted: IMAGES,
  placeholder: 'WHICH',
  write: (value) => value.join(',')
}

/** Which hosts this node contacts when a job names them. */
export const dataHosts: Kind<string[]> = {
  ...images,
  schema: z.union([z.string(), z.array(z.string()).transform((words) => words.join(','))]).pipe(readAs(parseDataHosts)),
  accepted: DATA_HOSTS
}

/** Whose jobs may run here. */
export const allowed: Kind<string[]> = list(readAs(allowedEntry), ALLOWED, 'WHO,…')

/** Where web pages come from, or `*` for everywhere. A browser sends it in small letters and without a slash at its end. */
export const webOrigins: Kind<string[]> = list(
  z
    .string()
    .transform((value) => value.toLowerCase().replace(/\/$/, ''))
    .refine((value) => value === '*' || /^[a-z][a-z0-9+.-]*:\/\/[^\s/?#@]+$/.test(value)),
  "origins (URLs without a path), like https://chat.example or http://192.168.1.5:3000, separated by commas, or '*' for all",
  "ORIGIN,…|'*'"
)

export const cidrs: Kind<string[]> = list(
  z.union([z.cidrv4(), z.cidrv6()]),
  'address ranges like 10.244.0.0/16, separated by commas',
  'CIDR,…'
)

/** GPUs as nvidia-smi lists them: indices or UUIDs. */
export const gpuIds: Kind<string[]> = list(
  z.string().regex(/^(\d{1,3}|(GPU|MIG)-[0-9a-f-]{8,64}|AMD-[0-9a-f]{4,8}:[0-9a-f]{2}:[0-9a-f]{2}\.[0-7])$/i),
  'GPU indices like 0,2 or UUIDs like GPU-…, as `nvidia-smi -L` lists them',
  'ID,…'
)

/** GPUs that a test declares without having them. */
const anyGpus = readBy(parseClaimedGpus, 'MODEL:MEMORY:COUNT, like A100:80GB:2, separated by commas', 'GPUS')
/** The text is empty without GPUs. */
export const claimedGpus: Kind<string> = {
  ...anyGpus,
  schema: z.preprocess((value) => (isNoGpu(String(value)) ? '' : value), anyGpus.schema)
}

const anyHours = readBy(parseHours, HOURS, 'HOURS')
/** Hours of the day. The text is empty without a limit. */
export const hours: Kind<string> = {
  ...anyHours,
  schema: anyHours.schema.transform((value) => (parseHours(value)?.length === 0 ? '' : value))
}

export const money: Kind<string> = readBy(
  (value) => parseAmount(value)?.currency,
  'an amount with its currency, like 50USD',
  'AMOUNT'
)

/** The power that jobs may draw. */
export const price: Kind<string> = readBy(parsePrice, PRICE, 'AMOUNT')

export const powerLimits = readBy(parsePowerLimits, POWER_LIMITS, 'WATTS')

/** UDP ports for the WireGuard devices of jobs, one port for each job. */
export interface PortRange {
  first: number
  last: number
}

/** A range of ports, such as `51820-51899`. */
export const portRange: Kind<PortRange> = {
  schema: z
    .union([
      z.object({ first: z.number(), last: z.number() }),
      z
        .string()
        .trim()
        .regex(/^\d{1,5}-\d{1,5}$/)
        .transform((value) => {
          const [first = 0, last = 0] = value.split('-').map(Number)
          return { first, last }
        })
    ])
    .refine(
      ({ first, last }) =>
        Number.isInteger(first) && Number.isInteger(last) && first >= 1024 && last <= 65_535 && first <= last
    ),
  accepted: 'a range of UDP ports between 1024 and 65535, like 51820-51899',
  placeholder: 'FIRST-LAST',
  write: ({ first, last }) => `${first}-${last}`
}

/** Notification targets. A comma separates targets, except within quotes. */
export const notifyTargets: Kind<string[]> = list(
  readAs(absoluteTarget),
  `${TARGETS}; several are separated by commas, and an argument with a comma needs quotes`,
  'HOW',
  splitTargets
)
