/**
 * How busy the GPUs, cores and memory of a lease are, as people and other nodes see it. Each member measures itself and
 * tells its requester, which has to take its word.
 */
import type * as z from 'zod'
import type { LevelsSchema, MemberUsageSchema, MeterSchema, SeriesSchema } from './schema.ts'

/** One sample. A value that cannot be measured is absent. */
export type Levels = z.infer<typeof LevelsSchema>

export const LEVELS = ['utilisationPct', 'memoryMib', 'temperatureC', 'powerW'] as const

/** Samples over time. */
export type UsageSeries = z.infer<typeof SeriesSchema>

/** Name of the meter for all cores and the memory of a lease. Those of GPUs have the names of their units. */
export const CPU_METER = 'cpu'

/** One GPU, or the cores and the memory of a lease, since the job's program could start. */
export type UsageMeter = z.infer<typeof MeterSchema>

export type MemberUsage = z.infer<typeof MemberUsageSchema>

/** What a member says: first all it knows, then what is new. */
export interface UsagePiece {
  meters: Array<Omit<UsageMeter, 'series'> & { points: UsagePoint[] }>
  /** How much of the job's data sets the member has. Absent if there are none, or all is there. */
  dataPct?: number
  /** Not checked yet. */
  stepTimes?: unknown
}

/** Some values, and how long ago they were measured: the clocks of two nodes may differ. */
export interface UsagePoint extends Levels {
  agoMs: number
}

const MAX_METERS = 64
export const MAX_POINTS = 240
const MAX_TEXT = 100

/** The sound part of what a member says. */
export function checkPiece(value: unknown): UsagePiece {
  const { meters, dataPct, stepTimes } = (value ?? {}) as Partial<UsagePiece>
  const given = Array.isArray(meters) ? meters.slice(0, MAX_METERS) : []
  return {
    meters: given.flatMap((each: unknown) => {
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
  const given = (value ?? {}) as Levels
  return Object.fromEntries(LEVELS.flatMap((name) => (isLevel(given[name]) ? [[name, given[name]]] : [])))
}

/** No real value comes near the limit. Sums of larger ones could become infinite, which JSON cannot hold. */
function isLevel(value: unknown): value is number {
  return typeof value === 'number' && value >= 0 && value < 1e12
}
