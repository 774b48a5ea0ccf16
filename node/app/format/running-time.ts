/** Says how long a program will run and how soon it begins, for the plan of `swarm run` and for the page. */
import type { RunTime } from '../../../protocol/market/run-time.ts'
import { roughly } from './units.ts'

export interface ExpectedTimes {
  /** Absent if no earlier run tells, and nobody said it. */
  run?: RunTime | undefined
  /** Until the program begins. Absent if that is not known either. */
  startMs?: number | undefined
  /** For its data sets to arrive, while the program runs already. They may be there from earlier runs. */
  dataMs?: number | undefined
}

/** Less is not worth a word. */
const LONG_MS = 5000

/** `expected time: 42 min (30 min to 60 min), begins in 4 s` */
export function expectedTime({ run, startMs, dataMs = 0 }: ExpectedTimes): string {
  const start = startMs === undefined ? '' : `, starts ${startMs < 100 ? 'immediately' : `in ${roughly(startMs)}`}`
  const data = dataMs < LONG_MS ? '' : `, data transfer takes ${roughly(dataMs)} unless cached`
  return `expected time: ${run === undefined ? 'unknown until the first run' : runTimeText(run)}${start}${data}`
}

/** `42 min (30 min to 60 min)` */
export function runTimeText({ ms, leastMs, mostMs }: RunTime): string {
  return `${roughly(ms)} (${roughly(leastMs)} to ${roughly(mostMs)})`
}
