/** Formats a job's estimated run time and start delay, for `swarm run` and the dashboard. */
import type { RunTime } from '../../../protocol/market/run-time.ts'
import { roughly } from './units.ts'

export interface ExpectedTimes {
  /** Absent if there is neither an earlier run nor an estimate from the user. */
  run?: RunTime | undefined
  /** Delay until the program starts. Absent if unknown. */
  startMs?: number | undefined
  /** Transfer time of the datasets unless they are cached. The program runs during the transfer. */
  dataMs?: number | undefined
}

/** Shorter transfers are not mentioned. */
const MIN_SHOWN_TRANSFER_MS = 5000

/** `expected time: 42 min (30 min to 60 min), starts in 4 s` */
export function expectedTime({ run, startMs, dataMs = 0 }: ExpectedTimes): string {
  const start = startMs === undefined ? '' : `, starts ${startMs < 100 ? 'immediately' : `in ${roughly(startMs)}`}`
  const data = dataMs < MIN_SHOWN_TRANSFER_MS ? '' : `, data transfer takes ${roughly(dataMs)} unless cached`
  return `expected time: ${run === undefined ? 'unknown until the first run' : runTimeText(run)}${start}${data}`
}

/** `42 min (30 min to 60 min)` */
export function runTimeText({ ms, leastMs, mostMs }: RunTime): string {
  return `${roughly(ms)} (${roughly(leastMs)} to ${roughly(mostMs)})`
}
