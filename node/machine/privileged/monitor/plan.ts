/** The configuration that `swarm start` passes to the monitor when it execs it. */
import type { Policy } from '../arguments/policy.ts'
import type { LaunchSpec } from './launch.ts'

/** The environment variable that holds the plan as JSON. Unlike arguments, it is hidden from other users. */
export const MONITOR_PLAN_VARIABLE = 'PLAN_OF_SWARM'

export interface Plan {
  owner: string
  stateDir: string
  policy: Policy
  /** Its `env` is added to the monitor's. */
  node: LaunchSpec
  /** Files that the node gets as regularly refreshed copies. */
  copied: string[]
  /** The command that restarts `swarm start`. `logFile` gets its output if the terminal has been closed. */
  restart: { argv: string[]; env: Record<string, string>; logFile: string }
}
