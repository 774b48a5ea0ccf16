/** Keeps the node's local time equal to the machine's, for `--hours` and `--warm`. */
import { basename, dirname } from 'node:path'
import { MINUTE_MS } from '../../core/text/duration.ts'
import { zoneRuleOf } from '../../lease/sandbox/time-zone.ts'
import { SYSTEM_ZONE, timeZoneOf } from '../submit/time-zone.ts'

/** A POSIX rule has an offset before any slash. */
const RULE = /^[^/]*\d/

/** Node.js reads the zone only at its start and when TZ changes, and understands only a zone's name. */
export function followTimeZone(): void {
  const { TZ } = process.env
  const isSystemZone = TZ === undefined || TZ.replace(/^:/, '') === SYSTEM_ZONE
  const update = (): void => {
    // Deleting counts as a change. A name in TZ would outlive a restart, and keep the zone of today.
    if (isSystemZone) delete process.env['TZ']
    else process.env['TZ'] = nameOf(TZ)
  }
  update()
  setInterval(update, MINUTE_MS).unref()
}

/** For a copy of a zone's file, or a POSIX rule such as `CET-1CEST,M3.5.0,M10.5.0/3`, a zone with the same rule. */
function nameOf(TZ: string): string {
  const chosen = TZ.replace(/^:/, '')
  const name = timeZoneOf({ TZ })
  const rule = chosen.startsWith('/') ? zoneRuleOf(basename(chosen), dirname(chosen)) : RULE.exec(chosen)?.input
  if (rule === undefined) return name
  // The zone in use usually fits, which saves reading all others.
  const candidates = [name, process.env['TZ'], ...Intl.supportedValuesOf('timeZone')]
  return candidates.find((each) => zoneRuleOf(each) === rule) ?? name
}
