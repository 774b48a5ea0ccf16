/** `sim schedule`: exports a scenario's churn schedule, for replay with real processes or in other programs. */
import { scheduleOf } from '../../sim/scenario/schedule.ts'
import { scheduleLines } from '../../sim/churn/schedule-file.ts'
import { loadModules } from '../../sim/scenario/load-modules.ts'
import { readSingleScenario } from '../../experiment/read.ts'
import { runAction } from './action.ts'

/** Flags of `sim schedule`. */
export interface ScheduleFlags {
  seed?: number
  set?: string[]
  json?: true
}

/** Runs the command. The schedule goes to stdout, and a summary of it to stderr. */
export function writeSchedule(file: string, flags: ScheduleFlags): Promise<void> {
  return runAction(flags.json, async ({ out, err }) => {
    const { scenario } = readSingleScenario(file, flags.set)
    if (scenario.faults.some(({ kind }) => kind === 'partition'))
      err.line(err.colors.yellow('warning: partitions are left out of a schedule; `sim testnet` replays them'))
    const seed = flags.seed ?? scenario.seed
    const { churn } = await loadModules(scenario.modules)
    const schedule = scheduleOf(scenario, seed, { churn })
    for (const line of scheduleLines(schedule)) out.line(line)
    const { model, nodes, online, events, durationMs } = schedule
    err.line(
      `${model}, seed ${seed}: ${nodes} nodes, ${online.length} online at the start, ${events.length} events in ${durationMs / 1000} s`
    )
  })
}
