/** The protocol between the node and `launch.py`: the start message, and the lines that `launch.py` writes. */
import { RayPort } from './ports.ts'

/**
 * How long Ray's helper processes are delayed with `--per-node`. Such a command is rarely a Ray driver, and the delay
 * frees the CPUs for its startup: with two members on two cores, torchrun prints its first line after 1.3 s instead of
 * 3.0 s. If a rank is a Ray driver, the helpers start as soon as it connects.
 */
const PER_NODE_HELPER_DELAY_S = 5
/**
 * The helper delay if the program starts while Ray is still starting. The log helper is not delayed, since a short
 * program would exit before seeing its tasks' output.
 */
const EARLY_PROGRAM_HELPER_DELAY_S = 10

/** The JSON line that makes the launcher start Ray. It may contain secrets, because it is sent over stdin. */
export interface StartMessage {
  /** The cluster's token, which the launcher writes to `/ray/token` with mode 0600. */
  token: string
  /** The arguments of `ray`. */
  args: string[]
  /** Further variables for Ray's processes, and so for the job's actors. */
  env?: Record<string, string>
  /** The startup delay of Ray's runtime environment and metrics helpers, in seconds. */
  helpersAfterS: number
  /** The startup delay of the helper that forwards task output to the program, in seconds. */
  logsAfterS: number
  /** Whether Ray's processes run with SCHED_BATCH (see sched(7)), so that they do not interrupt the job's command. */
  givesWay: boolean
  /** Whether the runtime environment helper starts only on demand, regardless of `helpersAfterS`. */
  defersEnvAgent?: boolean
  /** For a worker: the address of the head's GCS. Ray starts once it accepts connections. */
  waitFor?: { host: string; port: number }
  /** For a head: the address of its GCS. The launcher reports `listening` once it accepts connections. */
  announce?: { host: string; port: number }
  /** For a head: the dashboard's port, used once the dashboard is requested. */
  dashboardPort?: number
  /** For the head of a job with a range of nodes. It drains workers that have been idle for `idleMs`. */
  autoscaler?: { minNodes: number; maxNodes: number; idleMs: number } | undefined
  /** Where the lead serves its files to Ray's libraries. By default, each member uses its own files. */
  leadFiles?: { host: string; port: number; isLead: boolean } | undefined
}

/**
 * Builds the input line for `plain.py`, which takes the launcher's place in a sandbox that has no Ray, or starts it on
 * demand. The line makes it write the token and report these events. It is not JSON, since importing `json` would
 * double that script's startup time.
 * @param listen an address to listen on until stdin closes. A connection to it is reported as `wanted`.
 */
export function plainLine(
  token: string,
  events: Array<LauncherLine['type']>,
  listen?: StartMessage['announce']
): string {
  const address = listen === undefined ? [] : [listen.host, listen.port]
  return `${[token, events.join(), ...address].join(' ')}\n`
}

/** The settings that delay or deprioritize Ray's processes in favor of the job's program. */
export type LauncherDelays = Pick<StartMessage, 'helpersAfterS' | 'logsAfterS' | 'givesWay'>

/** @param start see `StartOptions` */
export function launcherDelaysFor({
  perNode = false,
  programAhead = false,
  onDemand = false
}: {
  perNode?: boolean
  programAhead?: boolean
  onDemand?: boolean
}): LauncherDelays {
  if (perNode && onDemand) return { helpersAfterS: 0, logsAfterS: 0, givesWay: true }
  if (perNode) return { helpersAfterS: PER_NODE_HELPER_DELAY_S, logsAfterS: PER_NODE_HELPER_DELAY_S, givesWay: true }
  return { helpersAfterS: programAhead ? EARLY_PROGRAM_HELPER_DELAY_S : 0, logsAfterS: 0, givesWay: false }
}

/**
 * A line of the launcher's log. All types but `log` come from the launcher or from `ray start`. See `RayEvent` for the
 * meaning of `ready`, `open`, `wanted`, `listening` and `started`.
 */
export type LauncherLine =
  | { type: 'ready' }
  | { type: 'open' }
  | { type: 'wanted' }
  | { type: 'listening' }
  | { type: 'started' }
  | { type: 'died'; process: 'raylet' | 'gcs_server' }
  | { type: 'ended'; code: number }
  | { type: 'log'; line: string }

const PREFIX = 'swarm-launcher '
const PLAIN_EVENTS = ['ready', 'open', 'wanted', 'listening', 'started'] as const

/** `ray start` prints this 0.14-0.35 s after the GCS lists the node as ALIVE. */
const STARTED = /(?:^|\s)Ray runtime started\.$/

/**
 * Parses a line of the launcher's log. A job may be able to forge such lines, but that affects only its own cluster.
 */
export function parseLauncherLine(line: string): LauncherLine {
  if (STARTED.test(line)) return { type: 'started' }
  if (!line.startsWith(PREFIX)) return { type: 'log', line }
  try {
    const { event, process, code } = JSON.parse(line.slice(PREFIX.length)) as Record<string, unknown>
    const type = PLAIN_EVENTS.find((each) => each === event)
    if (type !== undefined) return { type }
    if (event === 'died' && (process === 'raylet' || process === 'gcs_server')) return { type: 'died', process }
    if (event === 'ended' && typeof code === 'number') return { type: 'ended', code }
  } catch {}
  return { type: 'log', line }
}

/** The address of the GCS of the head at `host`. */
export function gcsOf(host: string): { host: string; port: number } {
  return { host, port: RayPort.gcs }
}

/** Describes how `ray start --block` exited. A negative code is a signal number. */
export function describeEnd(code: number, memoryMib: number): string {
  if (code === -9) return `killed, most likely out of memory: limit ${memoryMib} MiB`
  return code < 0 ? `by signal ${-code}` : `exit code ${code}`
}
