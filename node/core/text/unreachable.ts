/** How every interface describes a job whose provider does not answer. */
import { duration, MINUTE_MS, SECOND_MS } from './duration.ts'

/** `unreachable for 12 min` */
export function unreachableText(sinceAt: number, now = Date.now()): string {
  const ms = Math.max(0, now - sinceAt)
  return `unreachable for ${ms < MINUTE_MS ? `${Math.floor(ms / SECOND_MS)} s` : duration(ms - (ms % MINUTE_MS))}`
}

/** What becomes of a job that was canceled without an answer from its provider. */
export const CANCELED_UNHEARD =
  'its provider is unreachable, so the program may run on until this node reaches it, at most until --max-time'
