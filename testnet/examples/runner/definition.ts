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
  /** A one-sentence description of the example. */
  about: string
  /** The providers; one requester is always added. By default each provider offers one CPU core and 2,048 MiB. */
  network: Pick<TestnetOptions, 'providers' | 'cpus' | 'memoryMib' | 'env' | 'homes' | 'prepare'> & { seed?: number }
  /** Builds the environments without Ray, as for services, which allows other package versions. */
  withoutRay?: true
  /** The free memory required. With less, the example fails immediately. Default: no minimum. */
  needsMib?: number
  /**
   * Downloads anything needed besides the requirements files. Runs before the network starts, since its nodes have no
   * internet access.
   */
  prepare?: (context: PrepareContext) => Promise<void>
  steps: readonly Step[]
  /** If set, a failed step does not stop the others, and the returned lines are printed at the end. */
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

/** The argument of `prepare`. */
export interface PrepareContext {
  /** The example's own folder. */
  folder: string
  /** Prints a progress line. */
  say: (line: string) => void
  signal: AbortSignal
}

/** A `swarm …` command that runs as the requester's user, in the example's folder. */
export interface Step {
  /** The step's name, which is also the name of its folder for results. */
  name: string
  /** The arguments to `swarm`. For `run`, `finetune` and `tune`, `--output` defaults to `example-output/NAME/STEP`. */
  args: readonly string[] | ((network: ExampleNetwork) => readonly string[] | Promise<readonly string[]>)
  /** Passes the arguments to Python instead of `swarm`, for a program that the user runs locally. */
  program?: 'python'
  /** Extra environment variables for the command, for example for `--env KEY`. */
  env?: Variables | ((network: ExampleNetwork) => Variables | Promise<Variables>)
  /** Runs before the command, for example to generate a dataset in `network.scratch`. */
  before?: (network: ExampleNetwork) => void | Promise<void>
  faults?: readonly Fault[]
  /** Runs concurrently with the command. When it resolves, the command gets SIGINT. */
  until?: (context: UntilContext) => Promise<void>
  /** The expected exit code. Default: 0. */
  exitCode?: number
  /** If the command takes longer, it is ended and the example fails. Default: 900,000. */
  timeoutMs?: number
  /** Checks the results. Report failures with `expect` or by throwing. */
  check?: (run: StepRun, expect: Expect) => void | Promise<void>
}

/** Environment variables. */
export type Variables = Readonly<Record<string, string>>

/** The argument of `until`. `signal` aborts when the command exits by itself. */
export interface UntilContext {
  network: ExampleNetwork
  /** Prints a line, interleaved with the command's output. */
  say: (line: string) => void
  signal: AbortSignal
}

/**
 * When a fault fires: at the first matching output line (on either stream), or at the requester's first matching event
 * since the step began. `fits` is an extra filter on the event.
 */
export type Trigger = { line: RegExp } | { event: string; fits?: (event: LogEvent) => boolean }

/** A fault that is injected once while the step's command runs. */
export type Fault = NodeFault | ActionFault

/** A custom action, such as changing a link's bandwidth. */
export interface ActionFault {
  when: Trigger
  do: (network: ExampleNetwork) => Promise<void>
  /** A description of the action, for the output. */
  what: string
}

/** A provider fails. */
export interface NodeFault {
  when: Trigger
  /** `kill` sends the provider's node SIGKILL. `cut` disconnects it from the network. */
  do: 'kill' | 'cut'
  /**
   * The provider to fail, chosen by its role in the event's job, or in the step's latest job. `head` runs Ray's head
   * node, and `other` is the first member that is not the lead. A function can choose any node.
   */
  node: 'lead' | 'head' | 'other' | ((context: FaultContext) => NodePlan | Promise<NodePlan>)
}

/** The state when a fault fires. `view` describes the event's job, or the step's latest job. */
export interface FaultContext {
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
  /** Providers that the step's faults killed or disconnected. */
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
