/**
 * Setting types for durations and sizes. Users can write any unit, but config.json stores each setting in a fixed one.
 */
import { totalmem } from 'node:os'
import * as z from 'zod'
import { DAY_MS, formatDuration, parseDuration } from '../text/duration.ts'
import { formatSize, parseSize } from '../text/size.ts'
import type { Kind } from './kinds.ts'

/** 365 days. Timers support more, but a longer duration is almost certainly a typo. */
const MAX_DURATION_MS = 365 * DAY_MS
/**
 * Values are rounded up to a whole number of the stored unit, and rejected if that increases them by more than this
 * factor. It is enough to round any whole number of GB to GiB.
 */
const MAX_ROUNDING = 1.1

/** The unit in which a setting is stored. */
interface Unit {
  name: string
  placeholder: string
  /** Parses text with any unit, and converts it to this unit. NaN for invalid text. */
  read: (text: string) => number
  write: (value: number) => string
}

const MS: Unit = { name: 'milliseconds', placeholder: 'TIME', read: parseDuration, write: formatDuration }
const DAYS: Unit = {
  name: 'days',
  placeholder: 'TIME',
  read: (text) => parseDuration(text) / DAY_MS,
  write: (value) => `${value}d`
}
const MIB: Unit = { name: 'MiB', placeholder: 'SIZE', read: (text) => parseSize(text) / 2 ** 20, write: formatSize }
const GIB: Unit = {
  name: 'GiB',
  placeholder: 'SIZE',
  read: (text) => parseSize(text) / 2 ** 30,
  write: (value) => formatSize(value * 1024)
}

function quantity(unit: Unit, min: number, max: number, accepted: string): Kind<number> {
  const read = (text: string): number => {
    if (/^\d+$/.test(text)) return Number(text)
    const exact = unit.read(text)
    return Math.ceil(exact) <= exact * MAX_ROUNDING ? Math.ceil(exact) : Number.NaN
  }
  return {
    schema: z.union([z.number(), z.string().trim().transform(read)]).pipe(z.number().int().min(min).max(max)),
    accepted: `${accepted}, or a whole number of ${unit.name}`,
    placeholder: unit.placeholder,
    // The key and the variable name the unit, and scripts read the number from `swarm config --json`.
    write: String,
    withUnit: { accepted, write: unit.write }
  }
}

/** Milliseconds, written with a unit: `90s`, `10m`, `24h`, `7d`. */
export function duration(minMs: number, maxMs: number = MAX_DURATION_MS): Kind<number> {
  const examples = `90s, 10m${maxMs < MAX_DURATION_MS ? ' or 1h' : ', 24h or 7d'}`
  const accepted = `a duration from ${formatDuration(minMs)} to ${formatDuration(maxMs)}, like ${examples}`
  const kind = quantity(MS, minMs, maxMs, accepted)
  // Append `ms` to a unitless number, so that fractions are accepted too.
  const schema = z.preprocess((raw) => (typeof raw === 'string' ? raw.replace(/\d(?=\s*$)/, '$&ms') : raw), kind.schema)
  return { ...kind, schema, accepted, write: formatDuration }
}

export function days(min: number, max: number): Kind<number> {
  return quantity(DAYS, min, max, `whole days from ${min}d to ${max}d, like 90d`)
}

export function mib(min: number, max: number): Kind<number> {
  return quantity(MIB, min, max, `a size from ${MIB.write(min)} to ${MIB.write(max)}, like 512MB, 20GB or 20GiB`)
}

export function gib(min: number, max: number): Kind<number> {
  return quantity(GIB, min, max, `whole gigabytes from ${GIB.write(min)} to ${GIB.write(max)}, like 20GB or 20GiB`)
}

/** At most 90 % of the host's memory, because the system and the node itself need the rest. */
export const memoryMib: Kind<number> = quantity(
  MIB,
  256,
  Math.floor((totalmem() / 1024 / 1024) * 0.9),
  "a size from 256MiB to 90 % of this machine's memory, like 8GB or 8GiB"
)
