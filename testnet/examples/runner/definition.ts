/**
 * The definition of an example. `testnet/examples/NAME/example.ts` exports an `Example` as `example`. The runner starts
 * its network, runs and checks its steps in order, and removes the network.
 */
import type { LogEvent } from '../../../node/core/events/events.ts'
import type { JobView } from '../../../node/jobs/job.ts'
import type { NodePlan, TestnetOptions } from '../../local/plan.ts'
import type { ExampleNetwork } from './network.ts'

/** An example: a network, and commands with checks. */
export interface Example {
  /** Says in a sentence what the example shows. */
  about: string
  /** The providers. There is one requester besides. Each provider offers one CPU core and 2,048 MiB by default. */
  network: Pick<TestnetOptions, 'providers' | 'cpus' | 'memoryMib' | 'env' | 'homes' | 'prepare'> & { seed?: number }
  /** Its jobs have no Ray, as those of services. So they can have other versions of packages. */
  withoutRay?: true
  /** The free memory that it needs. With less, the example ends at once and says so. Default: any will do. */
  needsMib?: number
  /** Fetches what is needed besides requirements files. It runs before the network starts, whose nodes have no internet. */
  prepare?: (now: Preparation) => Promise<void>
  steps: readonly Step[]
  /** Runs the other steps too if one fails, and prints these lines about all of them at the end. */
  summary?: (results: readonly StepResult[]) => string[]
}

/** How a step ended. `reason` is empty if it succeeded. */
export interface StepResult {
  name: string
  args: readonly string[]
  code: number
  ms: number
  jobs: string[]
  reason: string
}

/** What `prepare` may use. */
export interface Preparation {
  /** The example's own folder. */
  folder: string
  /** Prints a line about the progress. */
  say: (line: string) => void
  signal: AbortSignal
}

/** A `swarm …` command, as the requester's user types it in the example's folder. */
export interface Step {
  /** The step's name, which is also the name of its folder for results. */
  name: string
  /** The arguments of `swarm`. If `run`, `finetune` and `tune` have no `--output`, it is `example-output/NAME/STEP`. */
  args: readonly string[] | ((network: ExampleNetwork) => readonly string[] | Promise<readonly string[]>)
  /** Runs Python with these arguments instead of `swarm`, for a program that the user starts on the own machine. */
  program?: 'python'
  /** More environment variables of the command, for example for `--env KEY`. */
  env?: Variables | ((network: ExampleNetwork) => Variables | Promise<Variables>)
  /** Runs before the command, for example to make a data set in `network.scratch`. */
  before?: (network: ExampleNetwork) => void | Promise<void>
  faults?: readonly Fault[]
  /** Runs beside the command. When it resolves, the command gets Ctrl+C. */
  until?: (now: Beside) => Promise<void>
  /** The expected exit code. Default: 0. */
  exitCode?: number
  /** If the command takes longer, it is ended and the example fails. Default: 900,000. */
  timeoutMs?: number
  /** Checks what came back. Failures are reported with `expect` or by throwing. */
  check?: (run: StepRun, expect: Expect) => void | Promise<void>
}

/** Environment variables. */
export type Variables = Readonly<Record<string, string>>

/** What `until` may use. `signal` aborts when the command has ended by itself. */
export interface Beside {
  network: ExampleNetwork
  /** Prints a line between those of the command. */
  say: (line: string) => void
  signal: AbortSignal
}

/**
 * When something happens: the first line that the command prints (either stream), or the first event of the requester
 * since the step began.
 */
export type Trigger = { line: RegExp } | { event: string; fits?: (event: LogEvent) => boolean }

/** Something that happens once while the step's command runs. */
export type Fault = NodeFault | ActionFault

/** Any other action, such as a change of a line's rate. */
export interface ActionFault {
  when: Trigger
  do: (network: ExampleNetwork) => Promise<void>
  /** Says in the output what was done. */
  what: string
}

/** A provider fails. */
export interface NodeFault {
  when: Trigger
  /** `kill` ends the provider's node with SIGKILL. `cut` takes its network away. */
  do: 'kill' | 'cut'
  /**
   * Which provider: a member of the event's job, or of the step's latest one, by its part in the job. `other` is the
   * first member that is not the lead. A function can choose any node.
   */
  node: 'lead' | 'head' | 'other' | ((now: FaultMoment) => NodePlan | Promise<NodePlan>)
}

/** The situation when a fault is triggered. `view` is the state of the event's job, or of the step's latest one. */
export interface FaultMoment {
  network: ExampleNetwork
  view: JobView | undefined
}

/** The result of a step's command. */
export interface StepRun {
  code: number
  stdout: string
  stderr: string
  ms: number
  /** Folder of the results, with a folder for each provider and `log.txt`. */
  output: string
  /** Ids of the jobs that the requester has submitted since the step began, oldest first. */
  jobs: string[]
  /** Events of the requester's node since the step began. */
  events: LogEvent[]
  /** Providers that were killed or cut by the step's faults. */
  lost: NodePlan[]
  network: ExampleNetwork
  /** Paths of all files with this name below `output`, sorted. */
  find: (name: string) => string[]
  /** The text of the only result file with this name. Throws if there is none, or more than one. */
  read: (name: string) => string
  /** The content of the only result file with this name, parsed as JSON. */
  json: (name: string) => unknown
}

/** Reports a check. If it does not hold, the example ends with exit code 1. `detail` explains the failure. */
export type Expect = (what: string, holds: boolean, detail?: string) => void
