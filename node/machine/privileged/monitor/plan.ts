/** What `swarm start` tells the monitor that it becomes. */
import type { Policy } from '../arguments/policy.ts'
import type { LaunchSpec } from './launch.ts'

/** The variable that holds the plan as JSON. Unlike arguments, it is hidden from other users. */
export const PLAN = 'PLAN_OF_SWARM'

export interface Plan {
  owner: string
  stateDir: string
  policy: Policy
  /** Its `env` is added to the monitor's. */
  node: LaunchSpec
  /** Files of which the node gets a current copy. */
  copied: string[]
  /** How `swarm start` runs again. `logFile` gets its output if the terminal has been closed. */
  restart: { argv: string[]; env: Record<string, string>; logFile: string }
}
