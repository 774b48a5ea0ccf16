/** A provider may lack the file of the user's time zone, and the C library then uses UTC without a word. */
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

const ZONE_DIR = '/usr/share/zoneinfo'
const ZONE_NAME = /^[\w+-]+(\/[\w+-]+)*$/

/** A zone's current rule, such as `CET-1CEST,M3.5.0,M10.5.0/3`, which is the last line of its file. Undefined for UTC. */
export function zoneRuleOf(zone: string | undefined, dir: string = ZONE_DIR): string | undefined {
  if (zone === undefined || !ZONE_NAME.test(zone)) return undefined
  try {
    const [, rule] = /^TZif.*\n([!-~]+)\n$/s.exec(readFileSync(join(dir, zone), 'latin1')) ?? []
    return rule === 'UTC0' ? undefined : rule
  } catch {
    return undefined
  }
}

/** Replaces TZ with its rule if this machine lacks the zone's file. Only the file is right about earlier years too. */
export function withZoneRule(
  env: Readonly<Record<string, string>>,
  rule: string | undefined,
  dir: string = ZONE_DIR
): Readonly<Record<string, string>> {
  const { TZ: zone = '' } = env
  return rule === undefined || (ZONE_NAME.test(zone) && existsSync(join(dir, zone))) ? env : { ...env, TZ: rule }
}
