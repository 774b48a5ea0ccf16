/** The types of settings: how each is parsed from text, and how messages describe what it accepts. */
import * as z from 'zod'
import { parseClaimedGpus, isNoGpu } from '../../../protocol/fit/gpu-grammar.ts'
import { isIndexEntry } from '../../../protocol/fit/indexes.ts'
import { commaList } from '../text/comma-list.ts'
import { absoluteTarget, splitTargets, TARGETS } from '../notify/target.ts'
import { ALLOWED, allowedEntry } from '../offering/allowed.ts'
import { HOURS, parseHours, spellOutDays } from '../offering/hours.ts'
import { IMAGES, parseImages } from '../offering/images.ts'
import { parsePowerLimits, POWER_LIMITS } from '../offering/power-limit.ts'
import { parseMetricsAddress } from './metrics-address.ts'
import { expandPath } from './paths.ts'
import { readProjectKey } from './project-key.ts'
import { ONLY, ONLY_PATTERN } from '../text/only.ts'
import { pastedToken } from '../text/pasted.ts'
import { DATA_HOSTS, parseDataHosts } from '../offering/data-hosts.ts'
import { DEPUTY_PORTS, isDeputyPorts } from '../offering/deputy-ports.ts'
import { parseAmount } from '../text/money.ts'
import { parsePrice, PRICE } from '../offering/price.ts'

/** A setting's value type: how its values are parsed, described and formatted. */
export interface Kind<T> {
  /** Parses the text of a variable or flag, and the plain JSON value of config.json. */
  schema: z.ZodType<T>
  /** Completes the sentence "use …" in messages. */
  accepted: string
  /** The value's placeholder in `--help`. */
  placeholder: string
  /** Returns text that parses back to the value. */
  write: (value: T) => string
  /** Whether the value must be hidden in listings and messages. */
  isSecret?: true
  /**
   * For a duration or size: the variants of `accepted` and `write` to use when the setting's name has no unit suffix.
   */
  withUnit?: { accepted: string; write: (value: number) => string }
}

/** Text that matches a pattern, which also bounds its length. */
export function text(pattern: RegExp, accepted: string, placeholder: string): Kind<string> {
  return { schema: z.string().trim().regex(pattern), accepted, placeholder, write: String }
}

/** The `swarm only` setting, which restricts the providers that this node's jobs may run on. Empty if it is unset. */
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

/**
 * A string setting that is validated by `parse` and stored as text. It is valid unless `parse` throws or returns
 * undefined.
 */
function validatedBy(parse: (value: string) => unknown, accepted: string, placeholder: string): Kind<string> {
  const isValid = (value: string): boolean => {
    try {
      return parse(value) !== undefined
    } catch {
      return false
    }
  }
  return { schema: z.string().trim().refine(isValid), accepted, placeholder, write: String }
}

/** A schema that converts text with `parse`, which returns undefined for invalid input. */
function parsedWith<T>(parse: (text: string) => T | undefined): z.ZodType<T, string> {
  return z.string().transform((text, context) => {
    const value = parse(text)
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
  splitItems = commaList
): Kind<T[]> {
  const parts = z.union([
    z.array(z.string()).transform((all) => all.flatMap((text) => splitItems(text))),
    z.string().transform((text) => splitItems(text))
  ])
  return {
    schema: parts.transform((all) => [...new Set(all)]).pipe(z.array(item)),
    accepted,
    placeholder,
    write: (value) => value.join(',')
  }
}

/** A boolean that 0.8.0 stored as the directories for which it was true, or as `all`. Such a value counts as true. */
export const booleanOrDirectories: Kind<boolean> = {
  ...boolean,
  schema: z.union([
    boolean.schema,
    z.union([z.array(z.string()), z.string().regex(/^(all$|[.~])|\//)]).transform(() => true)
  ])
}

/** Package indexes that jobs may choose. */
export const packageIndexes: Kind<string[]> = list(
  z.string().refine(isIndexEntry),
  'pytorch, or URLs like https://pypi.example/simple, each optionally followed by =MIRROR, separated by commas',
  'URL,…'
)

/** The registries that jobs may use images from. */
export const images: Kind<string[]> = {
  schema: z
    .union([z.string(), z.array(z.string()).transform((words) => words.join(','))])
    .pipe(parsedWith(parseImages)),
  accepted: IMAGES,
  placeholder: 'WHICH',
  write: (value) => value.join(',')
}

/** Which hosts this node contacts when a job names them. */
export const dataHosts: Kind<string[]> = {
  ...images,
  schema: z
    .union([z.string(), z.array(z.string()).transform((words) => words.join(','))])
    .pipe(parsedWith(parseDataHosts)),
  accepted: DATA_HOSTS
}

export const deputyPorts: Kind<string> = {
  // A file of settings may have a single port as a number.
  schema: z.union([z.string(), z.int().transform(String)]).refine(isDeputyPorts),
  accepted: DEPUTY_PORTS,
  placeholder: '[ADDRESS:]PORTS',
  write: String
}

/** Whose jobs may run here. */
export const allowed: Kind<string[]> = list(parsedWith(allowedEntry), ALLOWED, 'WHO,…')

/** Web origins, or `*` for all. Normalized to the form that browsers send: lowercase, without a trailing slash. */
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

/** Fake GPUs that a node declares for testing. */
const rawClaimedGpus = validatedBy(
  parseClaimedGpus,
  'MODEL:MEMORY:COUNT, like A100:80GB:2, separated by commas',
  'GPUS'
)
/** Like `rawClaimedGpus`, with "no GPUs" normalized to ''. */
export const claimedGpus: Kind<string> = {
  ...rawClaimedGpus,
  schema: z.preprocess((value) => (isNoGpu(String(value)) ? '' : value), rawClaimedGpus.schema)
}

const rawHours = validatedBy(parseHours, HOURS, 'HOURS')
/** A schedule of time ranges, with "no restriction" normalized to ''. */
export const hours: Kind<string> = {
  ...rawHours,
  schema: rawHours.schema.transform((value) => (parseHours(value)?.length === 0 ? '' : spellOutDays(value)))
}

export const money: Kind<string> = validatedBy(
  (value) => parseAmount(value)?.currency,
  'an amount with its currency, like 50USD',
  'AMOUNT'
)

/** A price per GPU hour. */
export const price: Kind<string> = validatedBy(parsePrice, PRICE, 'AMOUNT')

/** GPU power limits that apply while a job is running. */
export const powerLimits = validatedBy(parsePowerLimits, POWER_LIMITS, 'WATTS')

/** A port, which stays a number, or an address with a port. */
export const metricsAddress: Kind<number | string> = {
  schema: z
    .union([integer(1, 65_535).schema, z.string().trim()])
    .refine((value) => parseMetricsAddress(value) !== undefined),
  accepted: 'a port on loopback like 9464, :9464 for all addresses, or one address like 10.0.0.5:9464',
  placeholder: '[ADDRESS:]PORT',
  write: String
}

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
  parsedWith(absoluteTarget),
  `${TARGETS}; several are separated by commas, and an argument with a comma needs quotes`,
  'HOW',
  splitTargets
)
