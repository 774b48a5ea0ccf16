/** What the node sends to `launch.py`, and how it reads the lines that `launch.py` writes. */
import { RayPort } from './ports.ts'

/**
 * How long Ray's helpers wait if every member runs the job's command (`--per-node`), s. The command is seldom a Ray
 * driver, and this leaves the cores to its start: on two cores that two members share, torchrun prints its first line
 * after 1.3 s instead of 3.0. If a rank is a Ray driver, the helpers start as soon as it connects.
 */
const RANKS_HELPERS_AFTER_S = 5
/**
 * The same if the program starts while Ray still does. The helper for log lines does not wait, since a short program
 * would end before it has seen its tasks' output.
 */
const PROGRAM_HELPERS_AFTER_S = 10

/** The line of JSON on which a launcher starts Ray. It may contain secrets, because it goes over stdin. */
export interface StartMessage {
  /** The cluster's token, which the launcher writes to `/ray/token` with mode 0600. */
  token: string
  /** The arguments of `ray`. */
  args: string[]
  /** Further variables for Ray's processes, and so for the job's actors. */
  env?: Record<string, string>
  /** How long Ray's helpers for runtime environments and metrics wait before they start, s. */
  helpersAfterS: number
  /** The same for the helper that brings the output of tasks to the program. */
  logsAfterS: number
  /** Whether Ray's processes run with SCHED_BATCH (see sched(7)), so that they do not interrupt the job's command. */
  givesWay: boolean
  /** Whether the helper for runtime environments starts only on demand, whatever `helpersAfterS` says. */
  defersEnvAgent?: boolean
  /** For a worker: the address of the head's GCS. Ray starts once it answers. */
  waitFor?: { host: string; port: number }
  /** For a head: the address of its GCS. The launcher reports `listening` once it answers. */
  announce?: { host: string; port: number }
  /** For a head: the port of the dashboard, once somebody wants one. */
  dashboardPort?: number
}

/**
 * The line on which `plain.py` writes the token and reports these events. It is not JSON, whose import would double the
 * time that this program takes to start.
 * @param listen where it reports a client as `wanted`, until its input ends
 */
export function plainLine(
  token: string,
  events: Array<LauncherLine['type']>,
  listen?: StartMessage['announce']
): string {
  const address = listen === undefined ? [] : [listen.host, listen.port]
  return `${[token, events.join(), ...address].join(' ')}\n`
}

/** What of Ray gives way to the job's program. */
export type LauncherWaits = Pick<StartMessage, 'helpersAfterS' | 'logsAfterS' | 'givesWay'>

/** @param start see `StartOptions` */
export function waitsFor({
  perNode = false,
  programAhead = false,
  onDemand = false
}: {
  perNode?: boolean
  programAhead?: boolean
  onDemand?: boolean
}): LauncherWaits {
  if (perNode && onDemand) return { helpersAfterS: 0, logsAfterS: 0, givesWay: true }
  if (perNode) return { helpersAfterS: RANKS_HELPERS_AFTER_S, logsAfterS: RANKS_HELPERS_AFTER_S, givesWay: true }
  return { helpersAfterS: programAhead ? PROGRAM_HELPERS_AFTER_S : 0, logsAfterS: 0, givesWay: false }
}

/** A line of the launcher's log. All types but `log` come from the launcher or from `ray start`. */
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
 * Parses a line of the launcher's log. A job may be able to write such lines too, but they concern only its own
 * cluster.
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

/** Says how `ray start --block` ended. A negative code is the number of a signal. */
export function describeEnd(code: number, memoryMib: number): string {
  if (code === -9) return `killed, most likely out of memory: limit ${memoryMib} MiB`
  return code < 0 ? `by signal ${-code}` : `exit code ${code}`
}
