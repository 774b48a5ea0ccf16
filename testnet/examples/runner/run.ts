/**
 * Runs an example: starts its network, runs its steps with faults and checks, removes the network, and checks that
 * nothing is left.
 */
import { globSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { findPython } from '../../../node/lease/environment/python.ts'
import { leftovers } from '../../../node/machine/privileged/_leftovers.ts'
import { jobName, ownerName } from '../../../node/lease/work/names.ts'
import { checkHistory, describeViolation } from '../../../protocol/checker/checker.ts'
import type { NodePlan } from '../../local/plan.ts'
import { Testnet } from '../../local/testnet.ts'
import { type CommandEnd, runCommand, runSwarm } from './command.ts'
import { buildEnvironment, requirementsIn } from './environment.ts'
import type { Example, Expect, Step, StepResult, StepRun } from './definition.ts'
import { Faults } from './faults.ts'
import { ExampleError } from './find.ts'
import { ExampleNetwork } from './network.ts'

/** Time limit of a step. It is long because the machine may be busy, and the step may build an environment. */
const DEFAULT_TIMEOUT_MS = 900_000

/** What the runner reports while it works. */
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
  /** Further flags of each `swarm run`. */
  runFlags?: readonly string[]
  /** Keeps the network running. Default: false. */
  keep?: boolean
  /** A running network to use, which is not removed. Default: one of its own. */
  testnet?: Testnet
  onEvent: (event: ExampleEvent) => void
  signal?: AbortSignal
}

/** The result of one check. */
export interface CheckResult {
  step: string
  what: string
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
  #step = ''

  constructor(options: RunOptions) {
    this.#options = options
    const { name, output } = options
    this.#report = { example: name, ok: false, reason: '', ms: 0, steps: [], checks: [], output }
  }

  async run(): Promise<ExampleReport> {
    const startedAt = performance.now()
    try {
      await this.#all()
      this.#report.ok = true
    } catch (error) {
      this.#report.reason = (error as Error).message
    }
    this.#report.ms = performance.now() - startedAt
    return this.#report
  }

  async #all(): Promise<void> {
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
    const shared = this.#options.testnet
    const testnet = shared ?? (await startNetwork(example.network, join(dir, 'net'), keep))
    const network = new ExampleNetwork(testnet, folder, join(dir, 'scratch'))
    mkdirSync(network.scratch, { recursive: true })
    try {
      await network.rememberPeers()
      onEvent({ kind: 'step', text: `${testnet.nodes.length} nodes are up` })
      await this.#doAll(example, network, signal)
      this.#step = 'history'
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
      else if (shared === undefined) await this.#takeDown(network)
    }
  }

  async #doAll({ steps, summary }: Example, network: ExampleNetwork, signal: AbortSignal): Promise<void> {
    let failure: Error | undefined
    for (const step of steps) {
      signal.throwIfAborted()
      try {
        await this.#do(step, network)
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

  async #do(step: Step, network: ExampleNetwork): Promise<void> {
    const { output, folder, onEvent, signal = new AbortController().signal } = this.#options
    this.#step = step.name
    await step.before?.(network)
    const results = join(output, step.name)
    const given = typeof step.args === 'function' ? await step.args(network) : step.args
    const args = step.program === undefined ? this.#withFlags(given, results) : given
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
    const run = this.#stepRun(ended, results, network, sinceAt, faults.lost)
    this.#report.steps.push({ name: step.name, args, code: run.code, ms: run.ms, jobs: run.jobs, reason: '' })
    if (ended.timedOut) this.#expect(`ended within ${(step.timeoutMs ?? DEFAULT_TIMEOUT_MS) / 1000} s`, false)
    const wanted = step.exitCode ?? 0
    this.#expect(`exit code ${wanted}`, ended.code === wanted, `it was ${ended.code}`)
    await faults.close()
    await step.check?.(run, this.#expect)
  }

  /** Adds the flags of all runs and a folder for results. */
  #withFlags([verb = '', ...rest]: readonly string[], results: string): readonly string[] {
    const more = verb === 'run' ? (this.#options.runFlags ?? []) : []
    return withOutput([verb, ...more, ...rest], results)
  }

  /** Runs a command, and interrupts it when the step's `until` resolves or fails. */
  async #runUntil(
    { until }: Step,
    network: ExampleNetwork,
    run: (interrupt: AbortSignal) => Promise<CommandEnd>
  ): Promise<CommandEnd> {
    const { onEvent } = this.#options
    const interrupt = new AbortController()
    const ended = new AbortController()
    const say = (text: string): void => onEvent({ kind: 'fault', text })
    let failure: Error | undefined
    const beside = until?.({ network, say, signal: ended.signal })
      .catch((error: Error) => void (failure = error))
      .finally(() => interrupt.abort())
    const command = await run(interrupt.signal)
    // After a command that ended by itself, its exit code and output say what was wrong.
    const isInterrupted = interrupt.signal.aborted
    ended.abort()
    await beside
    if (isInterrupted && failure !== undefined) throw failure
    return command
  }

  #stepRun(ended: CommandEnd, output: string, network: ExampleNetwork, sinceAt: number, lost: NodePlan[]): StepRun {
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
    this.#report.checks.push({ step: this.#step, what, holds })
    this.#options.onEvent({ kind: 'check', text: what, holds, detail: holds ? '' : detail })
    if (!holds)
      throw new ExampleError(
        'ERR_EXAMPLE_FAILED',
        `${this.#step}: not so: ${what}${detail === '' ? '' : ` (${detail})`}`
      )
  }

  /** Leftovers count as a failure only if everything else was well, so that the first failure is reported. */
  async #takeDown(network: ExampleNetwork): Promise<void> {
    const left = await removeNetwork(network)
    rmSync(this.#options.dir, { recursive: true, force: true })
    this.#step = 'end'
    if (this.#report.checks.every(({ holds }) => holds))
      this.#expect('nothing is left on this machine', left.length === 0, left.join('; '))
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

/** Removes a network. @returns what its jobs have left on this machine, which should be nothing */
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

/** @throws ExampleError ERR_EXAMPLE_MEMORY if less memory is free */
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

/** Adds `--output` to the arguments of `run` and `tune`, unless they have one. */
export function withOutput(args: readonly string[], folder: string): readonly string[] {
  const [verb = '', ...rest] = args
  const own = args.slice(0, args.includes('--') ? args.indexOf('--') : undefined)
  const says = own.some((arg) => arg === '-o' || arg === '--output' || arg.startsWith('--output='))
  const isStart =
    verb === 'run' || verb === 'finetune' || (verb === 'tune' && !['show', 'list'].includes(rest[0] ?? ''))
  return isStart && !says ? [verb, '--output', folder, ...rest] : args
}
