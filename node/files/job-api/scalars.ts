/** Receives the scalars of `node/python/_swarm_scalars` as `POST /scalars`, and limits what goes to the requester. */
import * as z from 'zod'
import {
  curveKey,
  isCurve,
  jump,
  lossesFirst,
  MAX_BATCH_CURVES,
  MAX_CURVE_NAME_BYTES,
  type ScalarCurve,
  thinned
} from '../../../protocol/messages/scalars.ts'
import { JobApiRefusal, type JobApiRoute, jsonOf, reply } from './route.ts'

const MAX_BODY_BYTES = 4 << 20
const MAX_CURVES = 1000
const TOO_MANY = `only the first ${MAX_CURVES} logged scalars are shown`
/** One point is kept of each stretch of 1/250 of the curve so far, so a million points become about 2,300. */
const DETAIL = 250
/** Bounds a curve whose steps go back all the time. */
const MAX_KEPT = 20_000
/** With the longest names, these still fit into a Scalars message and into a Result. */
const BATCH_POINTS = 4000
const SUMMARY_CURVES = 64
const SUMMARY_POINTS = 1000
/** Long runs and many curves are sent less often, because the requester writes each message to its event log. */
const FIRST_INTERVAL_MS = 1000
const LAST_INTERVAL_MS = 10_000
const SLOWDOWN = 1.02
const CURVES_PER_INTERVAL = 32

const Name = z.string().transform((name) => name.toWellFormed())
const Posted = z.array(
  z
    .object({ run: Name, tag: Name, steps: z.array(z.int()), values: z.array(z.number().nullable()) })
    .refine((curve) => isCurve(curve) && Buffer.byteLength(curve.run + curve.tag) <= MAX_CURVE_NAME_BYTES)
)

/** A sample of a curve, which always ends with its latest point. */
class Sample {
  readonly curve: ScalarCurve
  #logged = 0
  #keptAt = 0
  /** So many points are final. The next one is the current stretch's best so far. */
  #kept = 0
  #sent = 0

  constructor(run: string, tag: string) {
    this.curve = { run, tag, steps: [], values: [] }
  }

  add(step: number, value: number): void {
    const { steps, values } = this.curve
    const isBack = step < (steps.at(-1) ?? step)
    if (isBack) {
      // The requester cuts its curve at this point too, so it is always kept.
      this.#kept = Math.min(MAX_KEPT, steps.findLastIndex((earlier) => earlier < step) + 1)
      this.#logged = this.#kept
      this.#keptAt = this.#kept
    }
    const from = values[this.#kept - 1]
    const isBest = this.#keptAt === this.#logged || jump(from, value) >= jump(from, values[this.#kept])
    const at = this.#kept + (isBest ? 0 : 1)
    steps.splice(at, Infinity, step)
    values.splice(at, Infinity, value)
    this.#sent = Math.min(this.#sent, at)
    this.#logged++
    if (!isBack && this.#logged - this.#keptAt < this.#logged / DETAIL) return
    this.#keptAt = this.#logged
    this.#kept++
  }

  takeUnsent(): ScalarCurve {
    const { steps, values } = this.curve
    const unsent = { ...this.curve, steps: steps.slice(this.#sent), values: values.slice(this.#sent) }
    this.#sent = steps.length
    return unsent
  }
}

type Send = (report: { curves: ScalarCurve[]; summary: ScalarCurve[] }) => void

export class ScalarCollector {
  readonly #send: Send
  readonly #samples = new Map<string, Sample>()
  #intervalMs = FIRST_INTERVAL_MS
  #timer: NodeJS.Timeout | undefined
  #isStopped = false

  constructor(send: Send) {
    this.#send = send
  }

  readonly route: JobApiRoute = {
    prefix: '/scalars',
    handle: async (request, response) => {
      if (request.method !== 'POST') throw new JobApiRefusal(405, 'scalars must use POST')
      const { data: curves } = Posted.safeParse(await jsonOf(request, MAX_BODY_BYTES))
      if (this.#isStopped) throw new JobApiRefusal(409, 'scalars are no longer collected')
      if (curves === undefined) throw new JobApiRefusal(400, 'the body is not a list of curves')
      const refused = curves.filter((curve) => !this.#take(curve))
      if (this.#timer === undefined) this.flush()
      reply(response, 200, refused.length === 0 ? {} : { warning: TOO_MANY })
    }
  }

  /** Sends the points that wait. */
  flush(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const samples = [...this.#samples.values()]
    const unsent = samples.map((sample) => sample.takeUnsent()).filter(({ steps }) => steps.length > 0)
    if (unsent.length === 0) return
    const summary = within(SUMMARY_POINTS, lossesFirst(samples.map(({ curve }) => curve)).slice(0, SUMMARY_CURVES))
    for (let at = 0; at < unsent.length; at += MAX_BATCH_CURVES)
      this.#send({ curves: within(BATCH_POINTS, unsent.slice(at, at + MAX_BATCH_CURVES)), summary })
    this.#timer = setTimeout(() => this.flush(), this.#intervalMs * Math.ceil(unsent.length / CURVES_PER_INTERVAL))
    this.#intervalMs = Math.min(LAST_INTERVAL_MS, this.#intervalMs * SLOWDOWN)
  }

  /** Discards what waits, and refuses more. */
  stop(): void {
    clearTimeout(this.#timer)
    this.#samples.clear()
    this.#isStopped = true
  }

  #take(curve: ScalarCurve<number | null>): boolean {
    const key = curveKey(curve)
    if (!this.#samples.has(key) && this.#samples.size >= MAX_CURVES) return false
    const sample = this.#samples.get(key) ?? new Sample(curve.run, curve.tag)
    this.#samples.set(key, sample)
    for (const [at, step] of curve.steps.entries()) sample.add(step, curve.values[at] ?? NaN)
    return true
  }
}

/** Copies of the curves with at most so many points in all. What short curves leave over goes to the long ones. */
function within(points: number, curves: readonly ScalarCurve[]): ScalarCurve[] {
  const lengths = curves.map(({ steps }) => steps.length).sort((a, b) => b - a)
  let left = points
  while (lengths.length > 1 && (lengths.at(-1) ?? 0) <= left / lengths.length) left -= lengths.pop() ?? 0
  return curves.map((curve) => thinned(curve, left / lengths.length))
}
