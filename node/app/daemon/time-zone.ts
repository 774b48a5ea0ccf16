/** Keeps the node's local time equal to the machine's, for `--hours` and `--warm`. */
import { MINUTE_MS } from '../../core/text/duration.ts'
import { applyTimeZone } from '../submit/time-zone.ts'

export function followTimeZone(warn: (text: string) => void): void {
  const { TZ } = process.env
  if (!applyTimeZone(TZ))
    warn("TZ matches no known time zone, so some times may be off; set it to a zone's name, like Europe/Berlin")
  setInterval(() => applyTimeZone(TZ), MINUTE_MS).unref()
}
