/**
 * Receives a program's progress reports and forwards them to the requester. A report is `POST /report {"step": 12,
 * "metrics": {"loss": 0.25}}`. Only the newest one matters, so they are throttled to one per half second. A report with
 * `"now": true` is urgent and bypasses the throttle, up to a rate limit. A study's trial sends one at each step where
 * it may be stopped early (a rung).
 */
import { MAX_METRICS, METRIC_PATTERN } from '../../../protocol/messages/shape.ts'
import { JobApiRefusal, type JobApiRoute, jsonOf, reply } from './route.ts'

/** Two reports per second are enough for users and studies. */
const INTERVAL_MS = 500
const MAX_BODY_BYTES = 16 * 1024
/** How many urgent reports may be sent without delay within `URGENT_WINDOW_MS`. */
const MAX_URGENT = 8
const URGENT_WINDOW_MS = 10_000

/** A progress report. JSON has no NaN or Infinity, so these arrive as strings and are converted to numbers. */
export interface ProgramReport {
  step: number
  metrics: Record<string, number>
}

/** Throttles reports, keeping only the newest pending one. */
export class Reporter {
  readonly #send: (report: ProgramReport) => void
  #pending: ProgramReport | undefined
  #timer: NodeJS.Timeout | undefined
  #urgentTimesMs: number[] = []

  constructor(send: (report: ProgramReport) => void) {
    this.#send = send
  }

  submit(report: ProgramReport, isUrgent = false): void {
    if (isUrgent && this.#allowsUrgent()) this.flush()
    if (this.#timer !== undefined) {
      this.#pending = report
      return
    }
    this.#send(report)
    this.#timer = setTimeout(() => this.#onIntervalEnd(), INTERVAL_MS)
  }

  /** Sends the pending report, if any. Called when the program ends, because its last report matters most. */
  flush(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const last = this.#pending
    this.#pending = undefined
    if (last !== undefined) this.#send(last)
  }

  /** Rate-limits urgent reports, so that marking every report as urgent gains nothing. */
  #allowsUrgent(): boolean {
    const now = performance.now()
    this.#urgentTimesMs = this.#urgentTimesMs.filter((at) => now - at < URGENT_WINDOW_MS)
    if (this.#urgentTimesMs.length >= MAX_URGENT) return false
    this.#urgentTimesMs.push(now)
    return true
  }

  /** Discards the pending report. */
  stop(): void {
    clearTimeout(this.#timer)
    this.#pending = undefined
  }

  #onIntervalEnd(): void {
    this.#timer = undefined
    const next = this.#pending
    this.#pending = undefined
    if (next !== undefined) this.submit(next)
  }
}

/** The route for reports. */
export function reportRoute(reporter: Reporter): JobApiRoute {
  return {
    prefix: '/report',
    async handle(request, response) {
      if (request.method !== 'POST') throw new JobApiRefusal(405, 'reports must use POST')
      const body = await jsonOf(request, MAX_BODY_BYTES)
      reporter.submit(parseReport(body), (body as { now?: unknown } | null)?.now === true)
      reply(response, 204)
    }
  }
}

const SPECIAL_NUMBERS: Readonly<Record<string, number>> = { NaN, Infinity, '-Infinity': -Infinity }

/** Validates the body of a report. Throws a `JobApiRefusal` 400 that says what is wrong. */
export function parseReport(value: unknown): ProgramReport {
  const { step = 0, metrics = {} } = (value ?? {}) as { step?: unknown; metrics?: unknown }
  if (typeof step !== 'number' || !Number.isSafeInteger(step) || step < 0)
    throw new JobApiRefusal(400, 'step is not a whole number of 0 or more')
  if (typeof metrics !== 'object' || metrics === null) throw new JobApiRefusal(400, 'metrics is not an object')
  const entries = Object.entries(metrics)
  if (entries.length > MAX_METRICS) throw new JobApiRefusal(400, `more than ${MAX_METRICS} metrics`)
  return { step, metrics: Object.fromEntries(entries.map(parseMetric)) }
}

function parseMetric([name, value]: [string, unknown]): [string, number] {
  if (!METRIC_PATTERN.test(name) || name === '__proto__')
    throw new JobApiRefusal(
      400,
      `the name ${JSON.stringify(name.slice(0, 80))} is not 1 to 64 ASCII characters without spaces`
    )
  const number = typeof value === 'string' ? SPECIAL_NUMBERS[value] : value
  if (typeof number !== 'number') throw new JobApiRefusal(400, `${name} is not a number`)
  return [name, number]
}
