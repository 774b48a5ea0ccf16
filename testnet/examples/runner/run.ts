/**
 * Runs an example: starts its network, runs its steps with faults and checks, removes the network, and checks for
 * leaked resources.
 */
import { globSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { findPython } from '../../../node/lease/environment/python.ts'
import { leftovers } from '../../../node/machine/privileged/_leftovers.ts'
import { jobName, ownerName } from '../../../node/lease/work/names.ts'
import { checkHistory, describeViolation } from '../../../protocol/checker/checker.ts'
import type { NodePlan } from '../../local/plan.ts'
import { Testnet } from '../../local/testnet.ts'
import { type CommandOutcome, runCommand, runSwarm } from './command.ts'
import { buildEnvironment, requirementsIn } from './environment.ts'
import type { Example, Expect, Step, StepResult, StepRun } from './definition.ts'
import { Faults } from './faults.ts'
import { ExampleError } from './find.ts'
import { ExampleNetwork } from './network.ts'

/** Time limit of a step. It is long because the machine may be busy, and the step may build an environment. */
const DEFAULT_TIMEOUT_MS = 900_000

/**
 * What the runner reports while it works. `about` is the example's description, and `kept` gives the directory of a
 * network that is left running.
 */
export type ExampleEvent =
  | { kind: 'about'; text: string }
  | { kind: 'step'; text: string }
  | { kind: 'line'; text: string; stream: 'stdout' | 'stderr' }
  | { kind: 'fault'; text: string }
  | { kind: 'check'; text: string; holds: boolean; detail: string }
  | { kind: 'summary'; text: string }
  | { kind: 'kept'; text: string }

/** Options of `runExample`. */
export interface RunOptions {
  name: string
  example: Example
  /** The example's own folder. */
  folder: string
  /** Folder for the testnet. It is removed at the end. */
  dir: string
  /** Folder for the results, with a folder for each step. Earlier results are removed first. */
  output: string
  /** Extra flags for every `swarm run`. */
  runFlags?: readonly string[]
  /** Keeps the network running. Default: false. */
  keep?: boolean
  /** A running network to reuse, which is not removed. By default the example starts its own. */
  testnet?: Testnet
  onEvent: (event: ExampleEvent) => void
  signal?: AbortSignal
}

/** The result of one check. */
export interface CheckResult {
  step: string
  /** The check's description. */
  what: string
  /** Whether the check passed. */
  holds: boolean
}

/** The result of an example. `reason` is empty if it succeeded. */
export interface ExampleReport {
  example: string
  ok: boolean
  reason: string
  ms: number
  steps: StepResult[]
  checks: CheckResult[]
  output: string
}

/** Runs an example. Does not reject if it fails: the report has the reason. */
export async function runExample(options: RunOptions): Promise<ExampleReport> {
  return await new ExampleRun(options).run()
}

class ExampleRun {
  #options: RunOptions
  #report: ExampleReport
  #currentStep = ''

  constructor(options: RunOptions) {
    this.#options = options
    const { name, output } = options
    this.#report = { example: name, ok: false, reason: '', ms: 0, steps: [], checks: [], output }
  }

  async run(): Promise<ExampleReport> {
    const startedAt = performance.now()
    try {
      await this.#runWithNetwork()
      this.#report.ok = true
    } catch (error) {
      this.#report.reason = (error as Error).message
    }
    this.#report.ms = performance.now() - startedAt
    return this.#report
  }

  async #runWithNetwork(): Promise<void> {
    const { example, dir, output, folder, keep, onEvent, signal = new AbortController().signal } = this.#options
    onEvent({ kind: 'about', text: example.about })
    checkMemory(example.needsMib ?? 0)
    rmSync(output, { recursive: true, force: true })
    mkdirSync(output, { recursive: true })
    const say = (text: string): void => onEvent({ kind: 'line', text, stream: 'stderr' })
    for (const file of await requirementsIn(folder)) {
      onEvent({ kind: 'step', text: `environment of ${file}` })
      await buildEnvironment(join(folder, file), say, signal, example.withoutRay)
    }
    await example.prepare?.({ folder, say, signal })
    signal.throwIfAborted()
    const sharedTestnet = this.#options.testnet
    const testnet = sharedTestnet ?? (await startNetwork(example.network, join(dir, 'net'), keep))
    const network = new ExampleNetwork(testnet, folder, join(dir, 'scratch'))
    mkdirSync(network.scratch, { recursive: true })
    try {
      await network.rememberPeers()
      onEvent({ kind: 'step', text: `${testnet.nodes.length} nodes are up` })
      await this.#runSteps(example, network, signal)
      this.#currentStep = 'history'
      const violations = checkHistory(
        testnet.nodes.flatMap((node) => network.history(node)),
        { slackMs: 5_000 }
      )
      this.#expect(
        'the event logs of all nodes satisfy the invariants',
        violations.length === 0,
        violations.map(describeViolation).join('; ')
      )
    } finally {
      if (keep === true) onEvent({ kind: 'kept', text: testnet.dir })
      else if (sharedTestnet === undefined) await this.#tearDown(network)
    }
  }

  async #runSteps({ steps, summary }: Example, network: ExampleNetwork, signal: AbortSignal): Promise<void> {
    let failure: Error | undefined
    for (const step of steps) {
      signal.throwIfAborted()
      try {
        await this.#runStep(step, network)
      } catch (error) {
        if (summary === undefined || signal.aborted) throw error
        failure ??= error as Error
        const result = this.#report.steps.at(-1)
        if (result?.name !== step.name) throw error
        result.reason = (error as Error).message
      }
    }
    for (const text of summary?.(this.#report.steps) ?? []) this.#options.onEvent({ kind: 'summary', text })
    if (failure !== undefined) throw failure
  }

  async #runStep(step: Step, network: ExampleNetwork): Promise<void> {
    const { output, folder, onEvent, signal = new AbortController().signal } = this.#options
    this.#currentStep = step.name
    await step.before?.(network)
    const resultsDir = join(output, step.name)
    const stepArgs = typeof step.args === 'function' ? await step.args(network) : step.args
    const args = step.program === undefined ? this.#withFlags(stepArgs, resultsDir) : stepArgs
    onEvent({ kind: 'step', text: [step.program ?? 'swarm', ...args].join(' ') })
    const sinceAt = Date.now()
    const faults = new Faults(network, step.faults ?? [], (text) => onEvent({ kind: 'fault', text }))
    const python = step.program === undefined ? undefined : (await findPython()).executable
    const env = typeof step.env === 'function' ? await step.env(network) : (step.env ?? {})
    const ended = await this.#runUntil(step, network, async (interrupt) => {
      const options = {
        node: network.requester,
        cwd: folder,
        env,
        signal,
        interrupt,
        timeoutMs: step.timeoutMs ?? DEFAULT_TIMEOUT_MS,
        onLine: (text: string, stream: 'stdout' | 'stderr') => {
          faults.line(text)
          onEvent({ kind: 'line', text, stream })
        }
      }
      return await (python === undefined
        ? runSwarm({ ...options, args })
        : runCommand({ ...options, command: [python, ...args] }))
    })
    signal.throwIfAborted()
    const run = this.#buildStepRun(ended, resultsDir, network, sinceAt, faults.lost)
    this.#report.steps.push({ name: step.name, args, code: run.code, ms: run.ms, jobs: run.jobs, reason: '' })
    if (ended.timedOut) this.#expect(`ended within ${(step.timeoutMs ?? DEFAULT_TIMEOUT_MS) / 1000} s`, false)
    const expectedCode = step.exitCode ?? 0
    this.#expect(`exit code ${expectedCode}`, ended.code === expectedCode, `it was ${ended.code}`)
    await faults.close()
    await step.check?.(run, this.#expect)
  }

  /** Adds `runFlags` and the `--output` flag. */
  #withFlags([subcommand = '', ...rest]: readonly string[], resultsDir: string): readonly string[] {
    const extraFlags = subcommand === 'run' ? (this.#options.runFlags ?? []) : []
    return withOutput([subcommand, ...extraFlags, ...rest], resultsDir)
  }

  /** Runs a command, and interrupts it when the step's `until` resolves or fails. */
  async #runUntil(
    { until }: Step,
    network: ExampleNetwork,
    run: (interrupt: AbortSignal) => Promise<CommandOutcome>
  ): Promise<CommandOutcome> {
    const { onEvent } = this.#options
    const interrupt = new AbortController()
    const ended = new AbortController()
    const say = (text: string): void => onEvent({ kind: 'fault', text })
    let failure: Error | undefined
    const untilTask = until?.({ network, say, signal: ended.signal })
      .catch((error: Error) => void (failure = error))
      .finally(() => interrupt.abort())
    const command = await run(interrupt.signal)
    // If the command exited by itself, ignore a failure of `until`: the exit code and output explain the problem.
    const isInterrupted = interrupt.signal.aborted
    ended.abort()
    await untilTask
    if (isInterrupted && failure !== undefined) throw failure
    return command
  }

  #buildStepRun(
    ended: CommandOutcome,
    output: string,
    network: ExampleNetwork,
    sinceAt: number,
    lost: NodePlan[]
  ): StepRun {
    const { code, stdout, stderr, ms } = ended
    const events = network.events(network.requester, sinceAt)
    const jobs = [...new Set(events.filter(({ event }) => event === 'job:submitted').flatMap(({ job }) => job ?? []))]
    const find = (name: string): string[] => globSync(`**/${name}`, { cwd: output }).sort()
    const read = (name: string): string => {
      const [found, ...others] = find(name)
      if (found === undefined) throw new Error(`no ${name} was downloaded to ${output}`)
      if (others.length > 0)
        throw new Error(`several files named ${name} were downloaded: ${[found, ...others].join(', ')}`)
      return readFileSync(join(output, found), 'utf8')
    }
    const json = (name: string): unknown => JSON.parse(read(name))
    return { code, stdout, stderr, ms, output, jobs, events, lost, network, find, read, json }
  }

  #expect: Expect = (what, holds, detail = '') => {
    this.#report.checks.push({ step: this.#currentStep, what, holds })
    this.#options.onEvent({ kind: 'check', text: what, holds, detail: holds ? '' : detail })
    if (!holds)
      throw new ExampleError(
        'ERR_EXAMPLE_FAILED',
        `${this.#currentStep}: not so: ${what}${detail === '' ? '' : ` (${detail})`}`
      )
  }

  /**
   * Removes the network. Leaked resources fail the run only if all other checks passed, so that the first failure is
   * the one reported.
   */
  async #tearDown(network: ExampleNetwork): Promise<void> {
    const leaked = await removeNetwork(network)
    rmSync(this.#options.dir, { recursive: true, force: true })
    this.#currentStep = 'end'
    if (this.#report.checks.every(({ holds }) => holds))
      this.#expect('nothing is left on this machine', leaked.length === 0, leaked.join('; '))
  }
}

/** Starts the network that an example asks for. */
export async function startNetwork(
  { seed = 7, ...network }: Example['network'],
  dir: string,
  keep = false
): Promise<Testnet> {
  return await Testnet.up({ ...network, dir, requesters: 1, seed, isTemporary: !keep })
}

/**
 * Removes a network.
 * @returns the resources that its jobs leaked on this machine, which should be none
 */
export async function removeNetwork(network: ExampleNetwork): Promise<string[]> {
  const owners = network.providers.map((node) => ({
    owner: ownerName(network.peerOf(node)),
    names: leasesOf(network, node).map(([job, attempt]) => jobName(network.peerOf(node), job, attempt))
  }))
  await network.testnet.down()
  const filters = owners.flatMap(({ owner, names }) => [
    { owner, ready: true },
    { owner, names }
  ])
  return (await Promise.all(filters.map(leftovers))).flat()
}

/** @throws ExampleError ERR_EXAMPLE_MEMORY if less than `neededMib` is free */
function checkMemory(neededMib: number): void {
  const freeMib = Math.floor(process.availableMemory() / 2 ** 20)
  if (freeMib < neededMib)
    throw new ExampleError(
      'ERR_EXAMPLE_MEMORY',
      `this example needs ${neededMib} MiB of free memory, but only ${freeMib} MiB are free: close other programs, or use a larger machine`
    )
}

/** Job and attempt of each lease that a provider has granted. */
function leasesOf(network: ExampleNetwork, node: NodePlan): Array<[job: string, attempt: number]> {
  return network
    .history(node)
    .flatMap(({ event, job, attempt }) => (event === 'hold:granted' ? [[String(job), Number(attempt)]] : []))
}

/** Adds `--output` to the arguments of `run`, `finetune` and `tune`, unless they already have it. */
export function withOutput(args: readonly string[], folder: string): readonly string[] {
  const [subcommand = '', ...rest] = args
  const swarmArgs = args.slice(0, args.includes('--') ? args.indexOf('--') : undefined)
  const hasOutputFlag = swarmArgs.some((arg) => arg === '-o' || arg === '--output' || arg.startsWith('--output='))
  const startsJob =
    subcommand === 'run' ||
    subcommand === 'finetune' ||
    (subcommand === 'tune' && !['show', 'list'].includes(rest[0] ?? ''))
  return startsJob && !hasOutputFlag ? [subcommand, '--output', folder, ...rest] : args
}
