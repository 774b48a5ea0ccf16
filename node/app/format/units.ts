/** Human-readable formats for durations, sizes, prices, times and metrics. */
import type { ProgressView } from '../../jobs/job.ts'
import { plain } from './text.ts'
import { DAY_MS, duration, HOUR_MS, MINUTE_MS, SECOND_MS, roughly } from '../../core/text/duration.ts'
import { formatAmount } from '../../core/text/money.ts'

export { DAY_MS, duration, HOUR_MS, roughly }

/** How many significant digits of a metric are shown. */
const METRIC_DIGITS = 4

/** GPU time in hours: `0.4 h`, `9.5 h` or `40 h`. Less than three minutes is shown like `25 s`. */
export function hours(ms: number): string {
  const value = ms / HOUR_MS
  if (ms > 0 && value < 0.05) return roughly(ms)
  return `${value < 9.95 ? Number(value.toFixed(1)) : Math.round(value)} h`
}

/** `0.42 s` since a start, always with two decimals, so that the steps of a run line up. */
export function elapsed(ms: number): string {
  return ms < MINUTE_MS ? `${(ms / SECOND_MS).toFixed(2)} s` : duration(ms)
}

/** `12 B`, `3.4 kB` or `80.0 GB`, in powers of ten. */
export function bytes(count: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB']
  let value = count
  let unit = 0
  while (value >= 1000 && unit < units.length - 1) {
    value /= 1000
    unit++
  }
  return `${unit === 0 || value >= 100 ? Math.round(value) : value.toFixed(1)} ${units[unit]}`
}

/** Millionths of a credit as credits: `0`, `0.25` or `1.5`. */
export function credits(micro: number): string {
  return String(Number((micro / 1e6).toFixed(6)))
}

/** `0.40 USD`, or a bare number for credits. */
export function priceText(micro: number, currency: string | undefined): string {
  return currency === undefined ? credits(micro) : formatAmount(micro, plain(currency))
}

/** `1 GPU` or `3 GPUs`. */
export function count(amount: number, noun: string, plural = `${noun}s`): string {
  return `${amount} ${amount === 1 ? noun : plural}`
}

/** `just now` or `5 min ago`. */
export function ago(thenAt: number, nowAt: number): string {
  const ms = nowAt - thenAt
  if (ms < 5 * SECOND_MS) return 'just now'
  return `${ms < MINUTE_MS ? `${Math.floor(ms / SECOND_MS)} s` : duration(ms)} ago`
}

/** With only the largest unit, for tables: `2 d ago`. */
export function roughlyAgo(thenAt: number, nowAt: number): string {
  return ago(thenAt, nowAt).replace(/^(\d+ \w+) \d+ \w+ ago$/, '$1 ago')
}

/** Local date and time: `2026-11-23 15:09:58`. */
export function dateTime(at: number): string {
  const date = new Date(at - new Date(at).getTimezoneOffset() * MINUTE_MS)
  return date.toISOString().slice(0, 19).replace('T', ' ')
}

/** Shortens a peer id to its suffix, since all peer ids share a prefix. Names are unchanged. */
export function shortPeer(peer: string): string {
  return peer.length < 40 ? peer : `…${peer.slice(-8)}`
}

/** `a`, `a and b` or `a, b and c`. */
export function listed(items: readonly string[]): string {
  return items.length < 2 ? (items[0] ?? '') : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`
}

/** Formats a program's progress report in one line: `step 200  loss 0.2512  epoch 2`. */
export function metricsText({ step, metrics }: Pick<ProgressView, 'step' | 'metrics'>): string {
  const values = Object.entries(metrics).map(([name, value]) => `${plain(name)} ${metricValue(value)}`)
  return [`step ${step}`, ...values].join('  ')
}

/** In JSON, null stands for a number that is not finite. */
export function metricValue(value: number | null): string {
  if (value === null || !Number.isFinite(value)) return 'NaN'
  return String(Number.isInteger(value) ? value : Number(value.toPrecision(METRIC_DIGITS)))
}

/** `38 Mbit/s` or `2.4 Gbit/s`. Measurements are accurate to two significant digits at best. */
export function bandwidth(mbps: number): string {
  const rounded = Number(mbps.toPrecision(2))
  return rounded < 1000 ? `${rounded} Mbit/s` : `${rounded / 1000} Gbit/s`
}
