/**
 * Receives scalar metrics from `node/python/_swarm_scalars` at `POST /scalars`, and downsamples them for the requester.
 */
import * as z from 'zod'
import {
  curveKey,
  isCurve,
  valueDistance,
  lossesFirst,
  MAX_BATCH_CURVES,
  MAX_CURVE_NAME_BYTES,
  type ScalarCurve,
  downsampleCurve
} from '../../../protocol/messages/scalars.ts'
import { JobApiRefusal, type JobApiRoute, jsonOf, reply } from './route.ts'

const MAX_BODY_BYTES = 4 << 20
const MAX_CURVES = 1000
const TOO_MANY_CURVES_WARNING = `only the first ${MAX_CURVES} logged scalars are shown`
/**
 * One point is kept per bucket, and each bucket spans 1/250 of the points logged so far. A million points become about
 * 2,300.
 */
const BUCKET_DIVISOR = 250
/** Limits the size of a curve whose step counter keeps going backwards. */
const MAX_POINTS_AFTER_REWIND = 20_000
/**
 * The size limits of one report. They keep it within the protocol's Scalars and Result messages, even with the longest
 * curve names.
 */
const BATCH_POINTS = 4000
const SUMMARY_CURVES = 64
const SUMMARY_POINTS = 1000
/**
 * Updates become less frequent for long runs and many curves, because the requester writes each message to its event
 * log.
 */
const FIRST_INTERVAL_MS = 1000
const MAX_INTERVAL_MS = 10_000
const INTERVAL_GROWTH = 1.02
const CURVES_PER_INTERVAL = 32

const NameSchema = z.string().transform((name) => name.toWellFormed())
const PostedCurvesSchema = z.array(
  z
    .object({ run: NameSchema, tag: NameSchema, steps: z.array(z.int()), values: z.array(z.number().nullable()) })
    .refine((curve) => isCurve(curve) && Buffer.byteLength(curve.run + curve.tag) <= MAX_CURVE_NAME_BYTES)
)

/** A downsampled curve, which always ends with the latest point. */
class SampledCurve {
  readonly curve: ScalarCurve
  #loggedCount = 0
  #loggedAtBucketStart = 0
  /**
   * The number of finalized points. The next point is the current bucket's candidate: the one with the largest jump so
   * far.
   */
  #finalCount = 0
  #sentCount = 0

  constructor(run: string, tag: string) {
    this.curve = { run, tag, steps: [], values: [] }
  }

  add(step: number, value: number): void {
    const { steps, values } = this.curve
    const isRewind = step < (steps.at(-1) ?? step)
    if (isRewind) {
      // The step went backwards. The requester truncates its curve at this point too, so the point is always kept.
      this.#finalCount = Math.min(MAX_POINTS_AFTER_REWIND, steps.findLastIndex((earlier) => earlier < step) + 1)
      this.#loggedCount = this.#finalCount
      this.#loggedAtBucketStart = this.#finalCount
    }
    const lastFinalValue = values[this.#finalCount - 1]
    const isLargestJump =
      this.#loggedAtBucketStart === this.#loggedCount ||
      valueDistance(lastFinalValue, value) >= valueDistance(lastFinalValue, values[this.#finalCount])
    const at = this.#finalCount + (isLargestJump ? 0 : 1)
    steps.splice(at, Infinity, step)
    values.splice(at, Infinity, value)
    this.#sentCount = Math.min(this.#sentCount, at)
    this.#loggedCount++
    if (!isRewind && this.#loggedCount - this.#loggedAtBucketStart < this.#loggedCount / BUCKET_DIVISOR) return
    this.#loggedAtBucketStart = this.#loggedCount
    this.#finalCount++
  }

  takeUnsent(): ScalarCurve {
    const { steps, values } = this.curve
    const unsent = { ...this.curve, steps: steps.slice(this.#sentCount), values: values.slice(this.#sentCount) }
    this.#sentCount = steps.length
    return unsent
  }
}

type Send = (report: { curves: ScalarCurve[]; summary: ScalarCurve[] }) => void

export class ScalarCollector {
  readonly #send: Send
  readonly #samples = new Map<string, SampledCurve>()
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
      const { data: curves } = PostedCurvesSchema.safeParse(await jsonOf(request, MAX_BODY_BYTES))
      if (this.#isStopped) throw new JobApiRefusal(409, 'scalars are no longer collected')
      if (curves === undefined) throw new JobApiRefusal(400, 'the body is not a list of curves')
      const refused = curves.filter((curve) => !this.#addCurve(curve))
      if (this.#timer === undefined) this.flush()
      reply(response, 200, refused.length === 0 ? {} : { warning: TOO_MANY_CURVES_WARNING })
    }
  }

  /** Sends the pending points. */
  flush(): void {
    clearTimeout(this.#timer)
    this.#timer = undefined
    const samples = [...this.#samples.values()]
    const unsent = samples.map((sample) => sample.takeUnsent()).filter(({ steps }) => steps.length > 0)
    if (unsent.length === 0) return
    const summary = downsampleToBudget(
      SUMMARY_POINTS,
      lossesFirst(samples.map(({ curve }) => curve)).slice(0, SUMMARY_CURVES)
    )
    for (let at = 0; at < unsent.length; at += MAX_BATCH_CURVES)
      this.#send({ curves: downsampleToBudget(BATCH_POINTS, unsent.slice(at, at + MAX_BATCH_CURVES)), summary })
    this.#timer = setTimeout(() => this.flush(), this.#intervalMs * Math.ceil(unsent.length / CURVES_PER_INTERVAL))
    this.#intervalMs = Math.min(MAX_INTERVAL_MS, this.#intervalMs * INTERVAL_GROWTH)
  }

  /** Discards pending points, and rejects further ones. */
  stop(): void {
    clearTimeout(this.#timer)
    this.#samples.clear()
    this.#isStopped = true
  }

  #addCurve(curve: ScalarCurve<number | null>): boolean {
    const key = curveKey(curve)
    if (!this.#samples.has(key) && this.#samples.size >= MAX_CURVES) return false
    const sample = this.#samples.get(key) ?? new SampledCurve(curve.run, curve.tag)
    this.#samples.set(key, sample)
    for (const [at, step] of curve.steps.entries()) sample.add(step, curve.values[at] ?? NaN)
    return true
  }
}

/**
 * Downsamples copies of the curves to at most `points` points in total. Budget that short curves do not use goes to the
 * long ones.
 */
function downsampleToBudget(points: number, curves: readonly ScalarCurve[]): ScalarCurve[] {
  const lengths = curves.map(({ steps }) => steps.length).sort((a, b) => b - a)
  let remaining = points
  while (lengths.length > 1 && (lengths.at(-1) ?? 0) <= remaining / lengths.length) remaining -= lengths.pop() ?? 0
  return curves.map((curve) => downsampleCurve(curve, remaining / lengths.length))
}
