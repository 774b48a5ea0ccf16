/**
 * Types for a lease's GPU, CPU and memory utilization, as shown to users and sent to other nodes. The values are
 * self-reported by each member, and the requester cannot verify them.
 */
import type * as z from 'zod'
import type { LevelsSchema, MemberUsageSchema, MeterSchema, SeriesSchema } from './schema.ts'

/** One sample. A value that cannot be measured is absent. */
export type Levels = z.infer<typeof LevelsSchema>

export const LEVELS = ['utilisationPct', 'memoryMib', 'temperatureC', 'powerW'] as const

/** Samples over time. */
export type UsageSeries = z.infer<typeof SeriesSchema>

/** The name of the meter for a lease's CPU and memory. GPU meters are named after their units. */
export const CPU_METER = 'cpu'

/** The usage of one GPU, or of a lease's CPU and memory, since the job's program was able to start. */
export type UsageMeter = z.infer<typeof MeterSchema>

export type MemberUsage = z.infer<typeof MemberUsageSchema>

/** A usage report from a member. The first has the full history, and later ones only new samples. */
export interface UsagePiece {
  meters: Array<Omit<UsageMeter, 'series'> & { points: UsagePoint[] }>
  /** The download progress of the job's datasets. Absent if there are none, or they are complete. */
  dataPct?: number
  /** Not validated yet. */
  stepTimes?: unknown
}

/** A sample and its age. The time is relative, because the clocks of two nodes may differ. */
export interface UsagePoint extends Levels {
  agoMs: number
}

const MAX_METERS = 64
export const MAX_POINTS = 240
const MAX_TEXT = 100

/** Sanitizes an untrusted usage report, keeping only its valid parts. */
export function checkPiece(value: unknown): UsagePiece {
  const { meters, dataPct, stepTimes } = (value ?? {}) as Partial<UsagePiece>
  const rawMeters = Array.isArray(meters) ? meters.slice(0, MAX_METERS) : []
  return {
    meters: rawMeters.flatMap((each: unknown) => {
      const { unit, model, memoryTotalMib, now, mean, peak, points } = (each ?? {}) as UsagePiece['meters'][number]
      if (typeof unit !== 'string' || typeof model !== 'string') return []
      return [
        {
          unit: unit.slice(0, MAX_TEXT),
          model: model.slice(0, MAX_TEXT),
          ...(isLevel(memoryTotalMib) ? { memoryTotalMib } : {}),
          now: checkLevels(now),
          mean: checkLevels(mean),
          peak: checkLevels(peak),
          points: (Array.isArray(points) ? points.slice(-MAX_POINTS) : []).flatMap((point: unknown) => {
            const { agoMs } = (point ?? {}) as Partial<UsagePoint>
            return isLevel(agoMs) ? [{ agoMs, ...checkLevels(point) }] : []
          })
        }
      ]
    }),
    ...(isLevel(dataPct) && dataPct < 100 ? { dataPct } : {}),
    ...(stepTimes === undefined ? {} : { stepTimes })
  }
}

function checkLevels(value: unknown): Levels {
  const rawLevels = (value ?? {}) as Levels
  return Object.fromEntries(LEVELS.flatMap((name) => (isLevel(rawLevels[name]) ? [[name, rawLevels[name]]] : [])))
}

/**
 * No real value comes near the upper bound. Sums of larger ones could overflow to Infinity, which JSON cannot
 * represent.
 */
function isLevel(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value < 1e12
}
