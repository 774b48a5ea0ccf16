/** Reads the user's time zone, as a value for the variable TZ. */
import { existsSync, realpathSync } from 'node:fs'

export const SYSTEM_ZONE = '/etc/localtime'
/** The name of a file in the time zone database. macOS keeps that in `zoneinfo.default`. */
const ZONE_NAME = /\/zoneinfo[^/]*\/(?:posix\/)?(.+)/

export function timeZoneOf(env: NodeJS.ProcessEnv): string {
  const chosen = (env['TZ'] ?? SYSTEM_ZONE).replace(/^:/, '') || 'UTC'
  if (!chosen.startsWith('/')) return chosen
  // The link comes first, because ICU answers with former names such as Asia/Calcutta, which many providers lack.
  const [, name] = ZONE_NAME.exec(existsSync(chosen) ? realpathSync(chosen) : '') ?? []
  return name ?? new Intl.DateTimeFormat().resolvedOptions().timeZone
}
