/**
 * Runs nodes with a year's history, with jobs all the time and faults at random moments. At the end it says what was
 * lost, late, leaking or against the protocol.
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
import { writeYear } from './history.ts'
import { Load, type SoakJob } from './load.ts'
import { keepLogs } from './logs.ts'
import { patient } from './patience.ts'
import { type FaultKind, planFaults } from './plan.ts'
import { answersFinding, type AnswersReport, type FaultTime, memoryFindings, wentWithProvider } from './verdict.ts'
import { Watch } from './watch.ts'

/** Places of the nodes. */
const CLONED = 0
const SMALL = 1
const REQUESTER = 2
/** Jobs that have not ended this long after the last one was submitted are lost. */
const SETTLE_MS = 180_000
/** Timers of nodes may be this late. */
const SLACK_MS = 5_000
const FIND_MS = 60_000
const LOGS = 'logs'

export interface SoakOptions {
  /** Folder for everything. An earlier soak that was killed is removed from there. */
  dir: string
  seed: number
  durationMs: number
  /** Jobs of the year before. */
  history: number
  /** @default all */
  faults?: readonly FaultKind[]
  /** How late an answer may be, without the time in which the machine was busy. @default 500 */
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
  /** `unkept` results went with a provider that ended suddenly, and their jobs say so. */
  jobs: { ended: number; lost: number; unkept: number }
  faults: Array<{ kind: FaultKind; node: string; atMs: number; failure: string }>
  /** Faults that this machine does not allow, and why. */
  skipped: Array<{ kind: FaultKind; reason: string }>
  answers: AnswersReport
  /** Lines of event logs that were checked. */
  lines: number
  /** The folder with the logs of all nodes, if something broke. */
  logs: string
}

/** Does not reject if something breaks: the report says it. */
export async function soak(options: SoakOptions): Promise<SoakReport> {
  const { dir, seed, history, onProgress } = options
  const clone = new Clone(join(dir, 'clone'))
  const shape = {
    dir: join(dir, 'net'),
    providers: 2,
    requesters: 1,
    seed,
    env: (index: number): Record<string, string> => (index === REQUESTER ? {} : { SWARM_REGION: regionOf(index) }),
    main: (index: number) => (index === CLONED ? clone.main : undefined)
  }
  const planned = planTestnet(shape).nodes
  const disk = new SmallDisk(join(dir, 'disk'))
  await remove(dir, disk)
  rmSync(join(dir, LOGS), { recursive: true, force: true })
  mkdirSync(dir, { recursive: true })
  try {
    const noDisk = await disk.mount(planned[SMALL]?.dataDir ?? '')
    clone.restore()
    onProgress(`writing a year with ${history} jobs`)
    await writeYear(planned, history)
    const copy = join(dir, 'copy')
    cpSync(planned[CLONED]?.dataDir ?? '', copy, { recursive: true })
    const testnet = await Testnet.up(shape)
    onProgress(`${testnet.nodes.length} nodes are up`)
    await expectOffers(testnet)
    await waitForProviders(testnet, [testnet.node(REQUESTER)], patient(FIND_MS))
    const skipped = noDisk === undefined ? [] : [{ kind: 'full-disk' as const, reason: noDisk }]
    return await new Soak(options, { testnet, clone, disk, copy, skipped }).run()
  } finally {
    await remove(dir, disk)
  }
}

async function expectOffers(testnet: Testnet): Promise<void> {
  for (const node of testnet.nodes.filter(({ role }) => role === 'provider')) {
    const settings = (await testnet.status(node))?.provider.settings
    if (settings?.offering !== true)
      throw new TestnetError('ERR_SOAK_PROVIDERS', `${node.name} offers nothing: ${settings?.runtimeMissing}`)
  }
}

/** Removes a soak, also one that was killed. The folder may have other files, which stay. */
async function remove(dir: string, disk: SmallDisk): Promise<void> {
  const testnet = join(dir, 'net')
  if (readState(testnet) !== undefined) await Testnet.open(testnet).down()
  await disk.unmount()
  for (const part of ['net', 'disk', 'clone', 'copy', 'jobs']) rmSync(join(dir, part), { recursive: true, force: true })
}

const regionOf = (index: number): string => `soak-${index}`

interface SoakParts {
  testnet: Testnet
  clone: Clone
  disk: SmallDisk
  copy: string
  skipped: SoakReport['skipped']
}

class Soak {
  #options: SoakOptions
  #parts: SoakParts
  #load: Load
  #faults: SoakFaults
  #watch: Watch
  #done: SoakReport['faults'] = []
  #faultTimes: FaultTime[] = []
  #findings: string[] = []
  #startMs = performance.now()

  constructor(options: SoakOptions, parts: SoakParts) {
    this.#options = options
    this.#parts = parts
    const { testnet, clone, disk, copy } = parts
    const { signal, dir } = options
    this.#load = new Load({ client: testnet.client(testnet.node(REQUESTER)), dir: join(dir, 'jobs') })
    this.#faults = new SoakFaults({
      testnet,
      clone,
      disk,
      copy,
      signal,
      cloned: testnet.node(CLONED),
      small: testnet.node(SMALL),
      hasRunOn: ({ index }, at) => this.#load.hasRun(regionOf(index), at)
    })
    this.#watch = new Watch(
      testnet,
      (node) => this.#faults.isOut(node),
      async (node) => await this.#onDeath(node)
    )
  }

  async run(): Promise<SoakReport> {
    const { durationMs, signal, onProgress } = this.#options
    const ending = new AbortController()
    const settled = new AbortController()
    const watching = this.#watch.run(AbortSignal.any([settled.signal, signal]))
    const working = this.#load.run(ending.signal, AbortSignal.any([settled.signal, signal]))
    working.catch(() => {})
    await this.#breakThings()
    await this.#sleepUntil(durationMs)
    ending.abort()
    onProgress('waiting for the last jobs')
    const timer = setTimeout(() => settled.abort(new Error('not ended in time')), patient(SETTLE_MS))
    await working.catch((error: Error) => this.#find(`jobs did not end: ${error.message}`))
    clearTimeout(timer)
    settled.abort()
    await watching
    return this.#report()
  }

  async #breakThings(): Promise<void> {
    const { seed, durationMs, faults, signal, onProgress } = this.#options
    const { testnet, skipped } = this.#parts
    for (const fault of planFaults(seed, durationMs, testnet.nodes.length, faults)) {
      await this.#sleepUntil(fault.atMs)
      if (signal.aborted) return
      if (skipped.some(({ kind }) => kind === fault.kind)) continue
      const { name } = this.#faults.victimOf(fault)
      const atMs = Math.round(performance.now() - this.#startMs)
      onProgress(`${fault.kind} of ${name}`)
      const beganAt = Date.now()
      const failure = await this.#faults.do(fault).then(
        () => '',
        (error: Error) => error.message
      )
      this.#done.push({ kind: fault.kind, node: name, atMs, failure })
      this.#faultTimes.push({ kind: fault.kind, node: name, beganAt, endedAt: Date.now() })
      if (failure !== '') this.#find(`${fault.kind} of ${name}: ${failure}`)
    }
  }

  async #onDeath(node: NodePlan): Promise<void> {
    this.#find(`${node.name} ended by itself:\n${logTail(node, 12)}`)
    await this.#parts.testnet.start(node).catch((error: Error) => this.#find(error.message))
  }

  #report(): SoakReport {
    const { seed, durationMs, history, lateAfterMs, signal } = this.#options
    const { skipped } = this.#parts
    const failed = this.#load.ended.filter(({ failure }) => failure !== undefined)
    const isUnkept = (job: SoakJob): boolean => wentWithProvider(job, this.#faultTimes)
    const lost = failed.filter((job) => !isUnkept(job))
    for (const { job, failure } of lost) this.#find(`${job} was lost: ${failure}`)
    if (this.#load.ended.length === 0) this.#find('no job ended')
    const { answers, finding } = answersFinding(this.#watch.answers, lateAfterMs)
    const { lines, named } = this.#checkLogs()
    for (const each of [...finding, ...memoryFindings(this.#watch.memory), ...named]) this.#find(each)
    if (signal.aborted) this.#find('it was ended early')
    const ok = this.#findings.length === 0
    return {
      ok,
      seed,
      minutes: durationMs / 60_000,
      history,
      findings: this.#findings,
      faults: this.#done,
      skipped,
      answers,
      lines,
      logs: ok ? '' : keepLogs(this.#parts.testnet, join(this.#options.dir, LOGS)),
      jobs: { ended: this.#load.ended.length, lost: lost.length, unkept: failed.length - lost.length }
    }
  }

  #checkLogs(): { lines: number; named: string[] } {
    const { testnet } = this.#parts
    const dirs = testnet.nodes.flatMap((node) => testnet.dataDirsOf(node))
    try {
      return checkEventLogs(dirs, patient(SLACK_MS))
    } catch (error) {
      return { lines: 0, named: [(error as Error).message] }
    }
  }

  #find(text: string): void {
    this.#findings.push(text)
    this.#options.onProgress(`✗ ${text}`)
  }

  async #sleepUntil(atMs: number): Promise<void> {
    const leftMs = atMs - (performance.now() - this.#startMs)
    await sleep(Math.max(0, leftMs), undefined, { signal: this.#options.signal }).catch(() => {})
  }
}
