/**
 * Types for a lease's GPU, CPU and memory utilization, as shown to users and sent to other nodes. The values are
 * self-reported by each member, and the requester cannot verify them.
 */
import type * as z from 'zod'
import type { UsageSampleSchema, MemberUsageSchema, MeterSchema, SeriesSchema } from './schema.ts'

/** One sample. A value that cannot be measured is absent. */
export type UsageSample = z.infer<typeof UsageSampleSchema>

export const USAGE_METRICS = ['utilisationPct', 'memoryMib', 'temperatureC', 'powerW'] as const

/** Samples over time. */
export type UsageSeries = z.infer<typeof SeriesSchema>

/** The name of the meter for a lease's CPU and memory. GPU meters are named after their units. */
export const CPU_METER = 'cpu'

/** The usage of one GPU, or of a lease's CPU and memory, since the job's program was able to start. */
export type UsageMeter = z.infer<typeof MeterSchema>

export type MemberUsage = z.infer<typeof MemberUsageSchema>

/** A usage report from a member. The first has the full history, and later ones only new samples. */
export interface UsageUpdate {
  meters: Array<Omit<UsageMeter, 'series'> & { points: UsagePoint[] }>
  /** The download progress of the job's datasets. Absent if there are none, or they are complete. */
  dataPct?: number
  /** Not validated yet. */
  stepTimes?: unknown
}

/** A sample and its age. The time is relative, because the clocks of two nodes may differ. */
export interface UsagePoint extends UsageSample {
  agoMs: number
}

const MAX_METERS = 64
export const MAX_POINTS = 240
const MAX_TEXT = 100

/** Sanitizes an untrusted usage report, keeping only its valid parts. */
export function sanitizeUsageUpdate(value: unknown): UsageUpdate {
  const { meters, dataPct, stepTimes } = (value ?? {}) as Partial<UsageUpdate>
  const rawMeters = Array.isArray(meters) ? meters.slice(0, MAX_METERS) : []
  return {
    meters: rawMeters.flatMap((each: unknown) => {
      const { unit, model, memoryTotalMib, now, mean, peak, points } = (each ?? {}) as UsageUpdate['meters'][number]
      if (typeof unit !== 'string' || typeof model !== 'string') return []
      return [
        {
          unit: unit.slice(0, MAX_TEXT),
          model: model.slice(0, MAX_TEXT),
          ...(isValidMeasurement(memoryTotalMib) ? { memoryTotalMib } : {}),
          now: sanitizeSample(now),
          mean: sanitizeSample(mean),
          peak: sanitizeSample(peak),
          points: (Array.isArray(points) ? points.slice(-MAX_POINTS) : []).flatMap((point: unknown) => {
            const { agoMs } = (point ?? {}) as Partial<UsagePoint>
            return isValidMeasurement(agoMs) ? [{ agoMs, ...sanitizeSample(point) }] : []
          })
        }
      ]
    }),
    ...(isValidMeasurement(dataPct) && dataPct < 100 ? { dataPct } : {}),
    ...(stepTimes === undefined ? {} : { stepTimes })
  }
}

function sanitizeSample(value: unknown): UsageSample {
  const rawLevels = (value ?? {}) as UsageSample
  return Object.fromEntries(
    USAGE_METRICS.flatMap((name) => (isValidMeasurement(rawLevels[name]) ? [[name, rawLevels[name]]] : []))
  )
}

/**
 * No real value comes near the upper bound. Sums of larger ones could overflow to Infinity, which JSON cannot
 * represent.
 */
function isValidMeasurement(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value < 1e12
}
