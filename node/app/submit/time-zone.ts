/** Reads the user's time zone, and makes Node.js use it. */
import { spawnSync } from 'node:child_process'
import { existsSync, realpathSync } from 'node:fs'
import { HOUR_MS } from '../../core/text/duration.ts'

const SYSTEM_ZONE = '/etc/localtime'
/** The name of a file in the time zone database. macOS keeps that in `zoneinfo.default`. */
const ZONE_NAME = /\/zoneinfo[^/]*\/(?:posix\/)?(.+)/
/** A path, or a POSIX rule such as `CET-1CEST`, which has an offset before any slash. */
const NOT_A_NAME = /^\/|^[^/]*\d/
/** More than half a year in both directions covers every change of the clocks. */
const COMPARED_HOURS = 200 * 24
const DATE_TIMEOUT_MS = 5000

interface Offset {
  at: number
  minutes: number
}

/** A zone that stands in for another value of TZ. Unless it is exact, it agrees only around the present. */
interface Match {
  name: string
  isExact: boolean
}

let lastMatch: (Match & { given: string; hour: number }) | undefined

/** The value of TZ for a job. */
export function timeZoneOf(env: NodeJS.ProcessEnv): string {
  const { TZ = SYSTEM_ZONE } = env
  // The job's C library reads the user's own rule.
  if (TZ === lastMatch?.name && !lastMatch.given.startsWith('/')) return lastMatch.given
  const chosen = TZ.replace(/^:/, '') || 'UTC'
  if (!chosen.startsWith('/')) return chosen
  // The link comes first, because ICU answers with former names such as Asia/Calcutta, which many providers lack.
  return linkedName(chosen) ?? new Intl.DateTimeFormat().resolvedOptions().timeZone
}

/**
 * Makes local time that of the C library. Node.js understands only a zone's name, and reads it only at its start and
 * when TZ is written.
 * @returns false if local time will be wrong after some change of the clocks, until the next call
 */
export function applyTimeZone(TZ: string | undefined): boolean {
  const given = TZ?.replace(/^:/, '') ?? SYSTEM_ZONE
  if (given === SYSTEM_ZONE) {
    // Deleting counts as writing. A name in TZ would outlive a restart, and keep the zone of today.
    delete process.env['TZ']
    return true
  }
  if (!NOT_A_NAME.test(given)) return true
  const linked = given.startsWith('/') ? linkedName(given) : undefined
  const { name, isExact } = linked === undefined ? matchOf(given) : { name: linked, isExact: true }
  process.env['TZ'] = name
  return isExact
}

function linkedName(file: string): string | undefined {
  return ZONE_NAME.exec(existsSync(file) ? realpathSync(file) : '')?.[1]
}

function matchOf(given: string): Match {
  const hour = Math.floor(Date.now() / HOUR_MS)
  if (lastMatch?.given !== given || lastMatch.hour !== hour)
    lastMatch = { given, hour, ...closestZone(offsetsAround(hour, given)) }
  return lastMatch
}

/** The zone that has these offsets for the longest. This overwrites TZ, which is much faster than asking `Intl`. */
function closestZone(offsets: readonly Offset[]): Match {
  const fixedZones = Array.from({ length: 12 }, (_, index) => [`Etc/GMT+${index + 1}`, `Etc/GMT-${index + 1}`]).flat()
  let best = { name: 'UTC', agreed: 0 }
  for (const name of ['UTC', ...fixedZones, ...Intl.supportedValuesOf('timeZone')]) {
    process.env['TZ'] = name
    const agreed = offsets.findIndex(({ at, minutes }) => -new Date(at).getTimezoneOffset() !== minutes)
    if (agreed === -1) return { name, isExact: offsets.length > 0 }
    if (agreed > best.agreed) best = { name, agreed }
  }
  return { name: best.name, isExact: false }
}

/** Asks the C library for the offset at every hour, the nearest first. */
function offsetsAround(hour: number, TZ: string): Offset[] {
  const hours = Array.from({ length: COMPARED_HOURS }, (_, index) => [hour - index, hour + index + 1]).flat()
  const date = (flags: string[], input?: string): string[] => {
    const options = { env: { ...process.env, TZ }, input, encoding: 'utf8', timeout: DATE_TIMEOUT_MS } as const
    const { status, stdout } = spawnSync('date', [...flags, '+%s %z'], options)
    return status === 0 ? stdout.trim().split('\n') : []
  }
  const lines = date(['--file=-'], hours.map((each) => `@${(each * HOUR_MS) / 1000}\n`).join(''))
  // Only GNU's `date` reads a list of times.
  return (lines.length > 0 ? lines : date([])).map((line) => {
    const [seconds = 0, hhmm = 0] = line.split(' ').map(Number)
    return { at: seconds * 1000, minutes: Math.trunc(hhmm / 100) * 60 + (hhmm % 100) }
  })
}
