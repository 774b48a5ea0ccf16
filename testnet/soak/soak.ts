/**
 * The soak test. Runs nodes with a year of history under continuous jobs and random faults, then reports lost jobs,
 * slow responses, memory leaks and protocol violations.
 */
import { cpSync, mkdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { TestnetError } from '../local/command.ts'
import { checkEventLogs } from '../local/history.ts'
import { logTail } from '../local/node-process.ts'
import { type NodePlan, planTestnet } from '../local/plan.ts'
import { waitForProviders } from '../local/providers.ts'
import { readState } from '../local/state.ts'
import { Testnet } from '../local/testnet.ts'
import { Clone } from './clone.ts'
import { SmallDisk } from './disk.ts'
import { SoakFaults } from './faults.ts'
import { writeYearOfHistory } from './history.ts'
import { Load, type SoakJob } from './load.ts'
import { keepLogs } from './logs.ts'
import { scaleTimeout } from './patience.ts'
import { type FaultKind, planFaults } from './plan.ts'
import {
  evaluateResponseTimes,
  type ResponseTimeReport,
  type FaultTime,
  memoryFindings,
  wasLostWithProvider
} from './verdict.ts'
import { Watch } from './watch.ts'

/**
 * Node indices: the provider that runs from a clone of the source, the provider with the small disk, and the requester.
 */
const CLONED_PROVIDER = 0
const SMALL_DISK_PROVIDER = 1
const REQUESTER = 2
/** Jobs still running this long after the last submission count as lost. */
const SETTLE_MS = 180_000
/** The tolerance for late timers in nodes. */
const SLACK_MS = 5_000
const DISCOVERY_TIMEOUT_MS = 60_000
const LOGS_DIR = 'logs'

export interface SoakOptions {
  /** The working directory. Leftovers of an earlier, killed run are removed from it. */
  dir: string
  seed: number
  durationMs: number
  /** The number of past jobs to seed the history with. */
  history: number
  /** @default all */
  faults?: readonly FaultKind[]
  /** The maximum response time, excluding delays caused by machine load. @default 500 */
  lateAfterMs?: number
  onProgress: (line: string) => void
  signal: AbortSignal
}

export interface SoakReport {
  ok: boolean
  seed: number
  minutes: number
  history: number
  /** What broke, one sentence each. */
  findings: string[]
  /** `unkept` counts results that were lost in a provider's abrupt exit, and whose jobs report that. */
  jobs: { ended: number; lost: number; unkept: number }
  faults: Array<{ kind: FaultKind; node: string; atMs: number; failure: string }>
  /** Faults that this machine does not allow, and why. */
  skipped: Array<{ kind: FaultKind; reason: string }>
  /** Statistics of the nodes' API response times. */
  answers: ResponseTimeReport
  /** The number of event log lines checked. */
  lines: number
  /** The folder with the logs of all nodes, if something broke. */
  logs: string
}

/** Runs the soak test. Problems that it finds go into the report instead of causing a rejection. */
export async function soak(options: SoakOptions): Promise<SoakReport> {
  const { dir, seed, history, onProgress } = options
  const clone = new Clone(join(dir, 'clone'))
  const testnetOptions = {
    dir: join(dir, 'net'),
    providers: 2,
    requesters: 1,
    seed,
    env: (index: number): Record<string, string> => (index === REQUESTER ? {} : { SWARM_REGION: regionOf(index) }),
    main: (index: number) => (index === CLONED_PROVIDER ? clone.main : undefined)
  }
  const planned = planTestnet(testnetOptions).nodes
  const disk = new SmallDisk(join(dir, 'disk'))
  await cleanUp(dir, disk)
  rmSync(join(dir, LOGS_DIR), { recursive: true, force: true })
  mkdirSync(dir, { recursive: true })
  try {
    const mountError = await disk.mount(planned[SMALL_DISK_PROVIDER]?.dataDir ?? '')
    clone.restore()
    onProgress(`writing a year with ${history} jobs`)
    await writeYearOfHistory(planned, history)
    const copy = join(dir, 'copy')
    cpSync(planned[CLONED_PROVIDER]?.dataDir ?? '', copy, { recursive: true })
    const testnet = await Testnet.up(testnetOptions)
    onProgress(`${testnet.nodes.length} nodes are up`)
    await expectOffers(testnet)
    await waitForProviders(testnet, [testnet.node(REQUESTER)], scaleTimeout(DISCOVERY_TIMEOUT_MS))
    const skipped = mountError === undefined ? [] : [{ kind: 'full-disk' as const, reason: mountError }]
    return await new Soak(options, { testnet, clone, disk, copy, skipped }).run()
  } finally {
    await cleanUp(dir, disk)
  }
}

async function expectOffers(testnet: Testnet): Promise<void> {
  for (const node of testnet.nodes.filter(({ role }) => role === 'provider')) {
    const settings = (await testnet.status(node))?.provider.settings
    if (settings?.offering !== true)
      throw new TestnetError('ERR_SOAK_PROVIDERS', `${node.name} offers nothing: ${settings?.runtimeMissing}`)
  }
}

/** Removes the nodes and files of a soak test, even a killed one. Other files in the directory are kept. */
async function cleanUp(dir: string, disk: SmallDisk): Promise<void> {
  const testnet = join(dir, 'net')
  if (readState(testnet) !== undefined) await Testnet.open(testnet).down()
  await disk.unmount()
  for (const part of ['net', 'disk', 'clone', 'copy', 'jobs']) rmSync(join(dir, part), { recursive: true, force: true })
}

const regionOf = (index: number): string => `soak-${index}`

interface SoakFixtures {
  testnet: Testnet
  clone: Clone
  disk: SmallDisk
  copy: string
  skipped: SoakReport['skipped']
}

class Soak {
  #options: SoakOptions
  #fixtures: SoakFixtures
  #load: Load
  #faults: SoakFaults
  #watch: Watch
  #injectedFaults: SoakReport['faults'] = []
  #faultTimes: FaultTime[] = []
  #findings: string[] = []
  #startMs = performance.now()

  constructor(options: SoakOptions, fixtures: SoakFixtures) {
    this.#options = options
    this.#fixtures = fixtures
    const { testnet, clone, disk, copy } = fixtures
    const { signal, dir } = options
    this.#load = new Load({ client: testnet.client(testnet.node(REQUESTER)), dir: join(dir, 'jobs') })
    this.#faults = new SoakFaults({
      testnet,
      clone,
      disk,
      copy,
      signal,
      cloned: testnet.node(CLONED_PROVIDER),
      small: testnet.node(SMALL_DISK_PROVIDER),
      hasRunOn: ({ index }, at) => this.#load.hasRun(regionOf(index), at)
    })
    this.#watch = new Watch(
      testnet,
      (node) => this.#faults.isFaulted(node),
      async (node) => await this.#onUnexpectedExit(node)
    )
  }

  async run(): Promise<SoakReport> {
    const { durationMs, signal, onProgress } = this.#options
    const stopSubmitting = new AbortController()
    const settled = new AbortController()
    const watchDone = this.#watch.run(AbortSignal.any([settled.signal, signal]))
    const loadDone = this.#load.run(stopSubmitting.signal, AbortSignal.any([settled.signal, signal]))
    loadDone.catch(() => {})
    await this.#injectFaults()
    await this.#sleepUntil(durationMs)
    stopSubmitting.abort()
    onProgress('waiting for the last jobs')
    const timer = setTimeout(() => settled.abort(new Error('not ended in time')), scaleTimeout(SETTLE_MS))
    await loadDone.catch((error: Error) => this.#addFinding(`jobs did not end: ${error.message}`))
    clearTimeout(timer)
    settled.abort()
    await watchDone
    return this.#report()
  }

  async #injectFaults(): Promise<void> {
    const { seed, durationMs, faults, signal, onProgress } = this.#options
    const { testnet, skipped } = this.#fixtures
    for (const fault of planFaults(seed, durationMs, testnet.nodes.length, faults)) {
      await this.#sleepUntil(fault.atMs)
      if (signal.aborted) return
      if (skipped.some(({ kind }) => kind === fault.kind)) continue
      const { name } = this.#faults.victimOf(fault)
      const atMs = Math.round(performance.now() - this.#startMs)
      onProgress(`${fault.kind} of ${name}`)
      const beganAt = Date.now()
      const failure = await this.#faults.inject(fault).then(
        () => '',
        (error: Error) => error.message
      )
      this.#injectedFaults.push({ kind: fault.kind, node: name, atMs, failure })
      this.#faultTimes.push({ kind: fault.kind, node: name, beganAt, endedAt: Date.now() })
      if (failure !== '') this.#addFinding(`${fault.kind} of ${name}: ${failure}`)
    }
  }

  async #onUnexpectedExit(node: NodePlan): Promise<void> {
    this.#addFinding(`${node.name} ended by itself:\n${logTail(node, 12)}`)
    await this.#fixtures.testnet.start(node).catch((error: Error) => this.#addFinding(error.message))
  }

  #report(): SoakReport {
    const { seed, durationMs, history, lateAfterMs, signal } = this.#options
    const { skipped } = this.#fixtures
    const failed = this.#load.ended.filter(({ failure }) => failure !== undefined)
    const isExpectedLoss = (job: SoakJob): boolean => wasLostWithProvider(job, this.#faultTimes)
    const lost = failed.filter((job) => !isExpectedLoss(job))
    for (const { job, failure } of lost) this.#addFinding(`${job} was lost: ${failure}`)
    if (this.#load.ended.length === 0) this.#addFinding('no job ended')
    const { answers, finding } = evaluateResponseTimes(this.#watch.answers, lateAfterMs)
    const { lines, named } = this.#checkLogs()
    for (const each of [...finding, ...memoryFindings(this.#watch.memory), ...named]) this.#addFinding(each)
    if (signal.aborted) this.#addFinding('it was ended early')
    const ok = this.#findings.length === 0
    return {
      ok,
      seed,
      minutes: durationMs / 60_000,
      history,
      findings: this.#findings,
      faults: this.#injectedFaults,
      skipped,
      answers,
      lines,
      logs: ok ? '' : keepLogs(this.#fixtures.testnet, join(this.#options.dir, LOGS_DIR)),
      jobs: { ended: this.#load.ended.length, lost: lost.length, unkept: failed.length - lost.length }
    }
  }

  /** Checks the protocol invariants in all event logs. `named` describes the violations. */
  #checkLogs(): { lines: number; named: string[] } {
    const { testnet } = this.#fixtures
    const dirs = testnet.nodes.flatMap((node) => testnet.dataDirsOf(node))
    try {
      return checkEventLogs(dirs, scaleTimeout(SLACK_MS))
    } catch (error) {
      return { lines: 0, named: [(error as Error).message] }
    }
  }

  #addFinding(text: string): void {
    this.#findings.push(text)
    this.#options.onProgress(`✗ ${text}`)
  }

  async #sleepUntil(atMs: number): Promise<void> {
    const remainingMs = atMs - (performance.now() - this.#startMs)
    await sleep(Math.max(0, remainingMs), undefined, { signal: this.#options.signal }).catch(() => {})
  }
}
