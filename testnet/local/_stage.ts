/** A testnet for system tests, with real node processes, WireGuard and Ray, and with what tests do with it. */
import { spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import ava, { type ExecutionContext } from 'ava'
import { findEnvironment } from '../../node/lease/environment/environment.ts'
import { responseJson, responseBytes, serverEvents } from '../../node/app/http/client.ts'
import type { ReceiptJson } from '../../node/app/schema/receipts.ts'
import type { LogEvent } from '../../node/core/events/events.ts'
import type { JobView } from '../../node/jobs/job.ts'
import { findPrerequisites, hasPrivilege } from '../../node/machine/privileged/capabilities.ts'
import type { ProcessId } from '../../node/machine/privileged/host/process-table.ts'
import { checkHistory, describeViolation, type LogLine } from '../../protocol/checker/checker.ts'
import { NO_RAY } from '../../protocol/fit/versions.ts'
import { inventory } from './_inventory.ts'
import { programOf } from './_processes.ts'
import { programFolder } from './_programs.ts'
import { type CommandResult, TIMEOUT_MS, Running, withTimeout } from './_running.ts'
import { eventLines } from './history.ts'
import { logTail } from './node-process.ts'
import { type NodePlan, planTestnet, type TestnetOptions } from './plan.ts'
import { cliMain, inNamespace, testnetEnvironment, until } from './process.ts'
import { waitForProviders } from './providers.ts'
import { Testnet } from './testnet.ts'

/** Found here, because a test file cannot await anything once `_shared-stage.ts` has declared its hooks. */
export const ENVIRONMENT = await findEnvironment()
const missing = hasPrivilege()
  ? [...(await findPrerequisites()).missing, ...(ENVIRONMENT === undefined ? ['Ray is not installed'] : [])]
  : ['no right to create namespaces']

/** AVA's serial test, which is skipped if this host cannot run jobs. */
export const test = missing.length === 0 ? ava.serial : ava.serial.skip
/** Begins the titles of such tests, and says what is missing if they are skipped. */
export const NEEDS = `[needs root, WireGuard, Ray${missing.length === 0 ? '' : `: ${missing.join('; ')}`}]`

/** Options of a job. */
export interface JobOptions {
  nodes?: number
  env?: Record<string, string>
  needs?: Record<string, unknown>
  waitMs?: number
  only?: string
  /** The job waits until its plan is confirmed. Default: false. */
  confirm?: boolean
  /** Starts Ray, which costs each member seconds of CPU time. Default: false. */
  ray?: boolean
}

/** An empty list. No testnet reaches PyTorch's index, and a provider that allows it starts pip to ask for a mirror. */
const NO_INDEXES = { SWARM_PACKAGE_INDEXES: ',' }

/** A testnet that tests share. */
export class Stage {
  readonly dir: string
  readonly testnet: Testnet
  #idleInventories = new Map<number, string[]>()
  #peers = new Map<number, string>()
  #count = 0

  private constructor(dir: string, testnet: Testnet) {
    this.dir = dir
    this.testnet = testnet
  }

  /**
   * Starts a testnet, and takes an inventory of each idle node to compare later ones with.
   * @param prepare called with the nodes before any of them starts
   */
  static async up(
    options: Omit<TestnetOptions, 'dir' | 'seed'> & { seed?: number },
    prepare: (nodes: readonly NodePlan[]) => void = () => {}
  ): Promise<Stage> {
    const dir = mkdtempSync(join(tmpdir(), `swarm-stage-${process.pid}-`))
    const env: TestnetOptions['env'] = (index, role) => ({
      ...NO_INDEXES,
      ...options.env?.(index, role)
    })
    const whole = { seed: 1, ...options, env, dir: join(dir, 'net'), isTemporary: true }
    prepare(planTestnet(whole).nodes)
    const stage = new Stage(dir, await Testnet.up(whole))
    try {
      await stage.#prepare()
      return stage
    } catch (error) {
      // The caller has nothing yet that it could take down, and the next tests need the machine.
      await stage.down()
      throw error
    }
  }

  async #prepare(): Promise<void> {
    const { nodes } = this.testnet
    for (const node of nodes) await this.rememberPeer(node)
    await this.waitForProviders()
    for (const node of nodes) this.#idleInventories.set(node.index, await this.#idleInventory(node))
  }

  async down(): Promise<void> {
    await this.testnet.down()
    rmSync(this.dir, { recursive: true, force: true })
  }

  get providers(): NodePlan[] {
    return this.testnet.nodes.filter(({ role }) => role === 'provider')
  }
  get requesters(): NodePlan[] {
    return this.testnet.nodes.filter(({ role }) => role === 'requester')
  }
  get requester(): NodePlan {
    return this.requesters[0] ?? this.testnet.node(0)
  }

  async rememberPeer(node: NodePlan): Promise<void> {
    const status = await this.testnet.status(node)
    if (status !== undefined) this.#peers.set(node.index, status.peer)
  }

  peerOf(node: NodePlan): string {
    return this.#peers.get(node.index) ?? ''
  }

  /** The node with this peer id. */
  byPeer(peer: string | undefined): NodePlan {
    const found = this.testnet.nodes.find((node) => this.peerOf(node) === peer)
    if (found === undefined) throw new Error(`no node has the peer id ${peer}`)
    return found
  }

  /** Waits until the requesters find all providers that offer something. */
  async waitForProviders(requesters: readonly NodePlan[] = this.requesters): Promise<void> {
    await waitForProviders(this.testnet, requesters, TIMEOUT_MS)
  }

  /** Makes a working directory that has the program as `main.py`. */
  folder(text: string): string {
    return programFolder(this.dir, String(this.#count++), text)
  }

  /** A new folder for results. */
  output(): string {
    return join(this.dir, 'outputs', String(this.#count++))
  }

  /** Arguments of `swarm run` for a program that needs little CPU and memory. A `--ray` in `flags` overrides `ray`. */
  program(text: string, flags: string[] = [], { ray = false }: Pick<JobOptions, 'ray'> = {}): string[] {
    const runtime = ray || flags.includes('--ray') ? [] : ['--ray', NO_RAY]
    const places = ['--working-dir', this.folder(text), '--output', this.output()]
    return ['run', ...runtime, ...flags, '--cpus', '1', '--memory', '800MB', ...places, '--', 'python', 'main.py']
  }

  /** Starts `swarm …args` as the node's user. Timeouts for providers are longer, because the machine may be busy. */
  start(node: NodePlan, args: string[], cwd = this.dir, more: Record<string, string> = {}): Running {
    const [verb = '', ...flags] = args
    const patient = verb === 'run' ? [verb, ...PATIENT_FLAGS, ...flags] : args
    const [file = '', ...rest] = inNamespace(node.namespace, [process.execPath, node.main ?? cliMain, ...patient])
    return new Running(
      spawn(file, rest, { cwd, env: testnetEnvironment({ ...node.env, ...more }), stdio: ['ignore', 'pipe', 'pipe'] })
    )
  }

  /** Runs `swarm …args` to its end. */
  async swarm(node: NodePlan, ...args: string[]): Promise<CommandResult> {
    const running = this.start(node, args)
    return await withTimeout(
      running.ended,
      () => `swarm ${args.join(' ')} to end; the output was:\n${running.stdout}\n${running.stderr}`
    )
  }

  /** Submits a program over the API, and resolves with the job's id. */
  async submit(node: NodePlan, text: string, options: JobOptions = {}): Promise<string> {
    const { nodes = 1, env = {}, needs = {}, waitMs = 0, confirm = false, ray = false, only } = options
    const json = {
      name: 'main',
      needs: { ...NEEDS_LITTLE, nodes, ray: ray ? '' : NO_RAY, ...needs },
      command: ['python', 'main.py'],
      source: { dir: this.folder(text) },
      env,
      output: this.output(),
      waitMs,
      dryRun: false,
      confirm,
      only,
      times: PATIENT_TIMES
    }
    const { job } = await responseJson(this.testnet.client(node).jobs.$post({ json }))
    return job
  }

  async view(node: NodePlan, job: string): Promise<JobView> {
    return (await responseJson(this.testnet.client(node).jobs[':job'].$get({ param: { job } }))) as JobView
  }

  /** Waits for an event of a node. Past events since the node's start count too. */
  async event(node: NodePlan, fits: (event: LogEvent) => boolean, what: string): Promise<LogEvent> {
    const left = new AbortController()
    const find = async (): Promise<LogEvent> => {
      for await (const event of serverEvents<LogEvent>(
        this.testnet.client(node).events.$get({ query: { sinceAt: '0' } }, { init: { signal: left.signal } })
      )) {
        if (fits(event)) return event
      }
      throw new Error(`the events of ${node.name} ended before ${what}`)
    }
    return await withTimeout(find(), () => `${what} at ${node.name}; its log says last:\n${logTail(node)}`).finally(
      () => left.abort()
    )
  }

  /** Waits for an event of a job at a node. Rejects if the job ends before. */
  async waitForJobEvent(node: NodePlan, job: string, name: string): Promise<LogEvent> {
    const fits = (event: LogEvent): boolean =>
      event.job === job && (event.event === name || event.event === 'job:ended')
    const event = await this.event(node, fits, `${name} of ${job}`)
    if (event.event === name) return event
    const { outcome, funnel } = await this.view(node, job)
    throw new Error(`${job} ended without ${name}: ${JSON.stringify({ outcome, funnel })}`)
  }

  /** Waits until the job's program has printed something, and resolves with its process and the job's members. */
  async waitForProgram(
    node: NodePlan,
    job: string
  ): Promise<{ view: JobView; lead: NodePlan; others: NodePlan[]; program: ProcessId }> {
    await this.waitForJobEvent(node, job, 'job:started')
    const view = await this.view(node, job)
    const lead = this.byPeer(view.members.find(({ roles }) => roles.includes('driver'))?.peer)
    const others = view.members.map(({ peer }) => this.byPeer(peer)).filter((other) => other !== lead)
    await this.waitForJobEvent(lead, job, 'program:running')
    await withTimeout(this.#waitForOutput(node, job), () => `${job} to say something`)
    const program = await until(
      `the program of ${job}`,
      () => programOf(this.peerOf(lead), job, view.attempt),
      TIMEOUT_MS
    )
    return { view, lead, others, program }
  }

  async #waitForOutput(node: NodePlan, job: string): Promise<void> {
    const log = this.testnet.client(node).jobs[':job'].logs.$get({ param: { job }, query: { follow: 'true' } })
    for await (const piece of responseBytes(log)) if (piece.length > 0) return
  }

  /** Waits for the end of a job, and resolves with its last state. */
  async waitForEnd(node: NodePlan, job: string): Promise<JobView> {
    await this.waitForJobEvent(node, job, 'job:ended')
    return await this.view(node, job)
  }

  /**
   * Waits until a job has so many receipts with both signatures. A provider repeats the end of its lease until it is
   * acknowledged, so the last receipt may come half a minute after the result.
   */
  async waitForReceipts(node: NodePlan, job: string, count: number): Promise<ReceiptJson[]> {
    const areThere = async (): Promise<ReceiptJson[] | undefined> => {
      const { receipts } = await responseJson(this.testnet.client(node).receipts.$get({ query: { job } }))
      return receipts.length === count && receipts.every(({ signed }) => signed === 'both') ? receipts : undefined
    }
    return await until(`${count} receipts of ${job} to be signed by both sides`, areThere, TIMEOUT_MS)
  }

  /**
   * Cleans up after a failed test: starts stopped providers and stops running jobs, so that the next test has free
   * providers.
   */
  async cleanUp(requesters: readonly NodePlan[] = this.requesters): Promise<void> {
    for (const node of this.providers) if (!this.testnet.running(node)) await this.testnet.start(node)
    for (const node of requesters) {
      for (const job of (await this.testnet.status(node))?.activeJobs ?? []) await this.swarm(node, 'job', 'stop', job)
    }
  }

  /** The lines of a node's event log. */
  history(node: NodePlan): LogLine[] {
    return eventLines(node.dataDir)
  }

  /** Lists what a node has on this host now. */
  async inventory(plan: NodePlan): Promise<string[]> {
    const leases = this.history(plan).flatMap(({ event, job, attempt }) =>
      event === 'hold:granted' ? [`${job}/${attempt}`] : []
    )
    const lines = await inventory({ plan, peer: this.peerOf(plan), leases: [...new Set(leases)] })
    // A node at a home opens UDP sockets as it needs them, to ask how others see it and for direct connections.
    return this.testnet.routerOf(plan) === undefined ? lines : lines.filter((line) => !line.startsWith('socket udp'))
  }

  /**
   * Lists what an idle node has on this host. A provider that has just started still makes the network that its next job will
   * take: a namespace, and a link that moves into it. Only the full sandbox has such a network.
   */
  async #idleInventory(node: NodePlan): Promise<string[]> {
    const sandbox = (await this.testnet.status(node))?.provider.isolation?.sandbox
    const makesNetwork = node.role === 'provider' && sandbox === 'full'
    let before: string[] = []
    const isWhole = (lines: string[]): boolean =>
      !makesNetwork ||
      (lines.some((line) => /^namespace .*READY$/.test(line)) && !lines.some((line) => /^link .*READY$/.test(line)))
    return await until(
      `${node.name} to be idle`,
      async () => {
        const now = await this.inventory(node)
        const isDone = isWhole(now) && areEqual(now, before)
        before = now
        return isDone ? now : undefined
      },
      LEFT_OVER_MS
    ).catch(() => before)
  }

  /**
   * Asserts that nothing is left of any job: each node has what it had on its host before the first one (I10). Waits
   * for leases that are still ending.
   * @param except nodes that are not checked
   */
  async expectNothingLeft(t: ExecutionContext, except: readonly NodePlan[] = []): Promise<void> {
    // A public node keeps what it relays with for some minutes.
    const isChecked = (node: NodePlan): boolean => node.role !== 'meeting-point' && !except.includes(node)
    for (const node of this.testnet.nodes.filter(isChecked)) {
      await until(
        `all leases of ${node.name} to end`,
        async () => (await this.testnet.status(node))?.provider.leases.length === 0 || undefined,
        TIMEOUT_MS
      )
      const before = this.#idleInventories.get(node.index) ?? []
      // A node replaces its spare network a second after it was used, and helper processes may need a moment to
      // end.
      const now = await until(
        'nothing to be left',
        async () => {
          const now = await this.inventory(node)
          return areEqual(now, before) ? now : undefined
        },
        LEFT_OVER_MS
      ).catch(async () => await this.inventory(node))
      t.deepEqual(now, before, `what ${node.name} has on its host is what it had before the job`)
    }
  }

  /** Asserts that the event logs of all nodes break no invariant. @param complete every job has to end */
  async checkHistory(t: ExecutionContext, complete = true): Promise<void> {
    // A stopped job outlives its leases while its requester downloads the result.
    for (const node of complete ? this.testnet.nodes.filter((each) => this.testnet.running(each)) : [])
      await until(
        `all jobs of ${node.name} to end`,
        async () => ((await this.testnet.status(node))?.activeJobs.length ?? 0) === 0 || undefined,
        TIMEOUT_MS
      )
    const lines = this.testnet.nodes.flatMap((node) => this.history(node))
    const violations = checkHistory(lines, { complete, slackMs: 5_000 }).map(describeViolation)
    t.deepEqual(violations, [], 'no invariant is broken in the event logs')
  }
}

/**
 * How long requesters wait for bids and for a start. A call for bids ends as soon as all have answered, so a quiet
 * machine is no slower with it; a busy one takes longer than the 3 s that are the default.
 */
const PATIENT_TIMES = { bidsMs: 50_000, startMs: 110_000 }
/** The same for `swarm run`. */
export const PATIENT_FLAGS = ['--timeout', 'bids=50s', '--timeout', 'start=110s']

/** The needs of a small job: one CPU core and no GPU. */
const NEEDS_LITTLE = {
  nodes: 1,
  cpus: 1,
  memoryMib: 800,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  acceptClaimed: false,
  durationMs: 0,
  termMs: 600_000,
  python: ''
}

/** How long a node may take to be as it was before its first job, after its last lease has ended. */
const LEFT_OVER_MS = 60_000

function areEqual(a: string[], b: string[]): boolean {
  return a.length === b.length && a.every((line, at) => line === b[at])
}
