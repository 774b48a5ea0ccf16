/** The configuration that `swarm start` passes to the monitor, the root process that supervises a confined node. */
import type { Policy } from '../arguments/policy.ts'
import type { LaunchSpec } from './launch.ts'

/** The environment variable that holds the configuration as JSON. Unlike arguments, it is hidden from other users. */
export const MONITOR_PLAN_VARIABLE = 'PLAN_OF_SWARM'

export interface MonitorConfig {
  /** A short hash of the node ID, used in the names of its resources on the host. */
  owner: string
  stateDir: string
  policy: Policy
  /** How to launch the node. Its `env` is added to the monitor's. */
  node: LaunchSpec
  /** Files that the node gets as regularly refreshed copies. */
  copied: string[]
  /** The command that restarts `swarm start`. `logFile` gets its output if the terminal has been closed. */
  restart: { argv: string[]; env: Record<string, string>; logFile: string }
}
