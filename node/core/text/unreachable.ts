/** Messages about a job whose provider is unreachable, shared by all front ends. */
import { duration, MINUTE_MS, SECOND_MS } from './duration.ts'

/** `unreachable for 12 min` */
export function unreachableText(sinceAt: number, now = Date.now()): string {
  const ms = Math.max(0, now - sinceAt)
  return `unreachable for ${ms < MINUTE_MS ? `${Math.floor(ms / SECOND_MS)} s` : duration(ms - (ms % MINUTE_MS))}`
}

/** The message for a job that was canceled while its provider was unreachable. */
export const CANCELED_WHILE_UNREACHABLE =
  'its provider is unreachable, so the program may run on until this node reaches it, at most until --max-time'
