/** A testnet for benches, with a reader of its nodes' events and a way to submit jobs. */
import { execFile } from 'node:child_process'
import { closeSync, fstatSync, mkdtempSync, openSync, readdirSync, readSync, rmSync } from 'node:fs'
import { cpus, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { LogEvent } from '../../node/core/events/events.ts'
import { responseJson } from '../../node/app/http/client.ts'
import { ownerName } from '../../node/lease/work/names.ts'
import type { HomeOptions, NodePlan, TestnetOptions } from '../../testnet/local/plan.ts'
import { Testnet } from '../../testnet/local/testnet.ts'

const run = promisify(execFile)

/** A running testnet, with the handles that benchmarks need. */
export interface BenchTestnet {
  testnet: Testnet
  requester: NodePlan
  providers: NodePlan[]
  /** Folder for programs and results. */
  folder: string
  events: EventReader
  /** Stops the testnet and deletes its files. */
  down: () => Promise<void>
}

/** How long to wait for each step of a run. */
const TIMEOUT_MS = 60_000

/** Starts a testnet. Cleans up on failure. */
export async function startBenchTestnet({
  env,
  ...options
}: {
  providers: number
  /** Default: 1. */
  requesters?: number
  cpus: number
  memoryMib: number
  main?: TestnetOptions['main']
  /** Puts the nodes in emulated home networks, behind NAT. */
  homes?: HomeOptions
  /** Extra environment variables for every node. `folder` is the benchmark's temporary directory. */
  env?: (folder: string) => Record<string, string>
}): Promise<BenchTestnet> {
  const base = mkdtempSync(join(tmpdir(), 'swarm-bench-'))
  let testnet: Testnet | undefined
  let events: EventReader | undefined
  const down = async (): Promise<void> => {
    events?.close()
    await testnet?.down()
    rmSync(base, { recursive: true, force: true })
  }
  try {
    const extraEnv = env?.(base)
    const settings = extraEnv === undefined ? options : { ...options, env: () => extraEnv }
    testnet = await Testnet.up({ dir: join(base, 'testnet'), requesters: 1, seed: 1, isTemporary: true, ...settings })
    const requester = testnet.nodes.find(({ role }) => role === 'requester')
    const providers = testnet.nodes.filter(({ role }) => role === 'provider')
    if (requester === undefined) throw new Error('the benchmark testnet has no requester')
    // Behind NAT, the requester may know a provider only through a public node.
    const connected = options.homes === undefined ? providers.length : 1
    await waitForProviders(testnet, requester, { matched: providers.length, connected })
    events = new EventReader(testnet)
    return { testnet, requester, providers, folder: base, events, down }
  } catch (error) {
    await down()
    throw error
  }
}

/** The resource requirements of every benchmark job. All testnet providers meet them. */
const NEEDS = {
  nodes: 1,
  cpus: 1,
  memoryMib: 512,
  region: '',
  maxPriceMicroPerGpuHour: 0,
  acceptClaimed: false,
  durationMs: 0,
  termMs: 600_000,
  ray: '',
  python: ''
}

/** Waits until the requester is connected and finds all providers, which takes a moment in a newly started network. */
async function waitForProviders(
  testnet: Testnet,
  requester: NodePlan,
  wanted: { matched: number; connected: number }
): Promise<void> {
  const client = testnet.client(requester)
  const deadline = performance.now() + TIMEOUT_MS
  for (;;) {
    const { connectedPeers } = await responseJson(client.status.$get())
    const { matched } = await responseJson(client.providers.search.$post({ json: { needs: NEEDS } }))
    if (matched >= wanted.matched && connectedPeers >= wanted.connected) return
    if (performance.now() > deadline)
      throw new Error(
        `the requester found ${matched} of ${wanted.matched} providers and is connected to ${connectedPeers}`
      )
    await sleep(250)
  }
}

/** The machine counts as idle below this CPU utilization. Each idle node uses 1 to 2% of one core. */
const MAX_IDLE_UTILIZATION = 0.2
const SAMPLE_MS = 250

/**
 * Waits until the providers and the machine are idle. An idle provider keeps a spare network namespace for its next
 * job, which it creates a second after the previous one was used. The spare is ready once it has a network device. The
 * kernel also needs a few seconds of CPU time to remove the previous job's namespaces.
 */
export async function waitUntilIdle(benchNet: BenchTestnet, signal = AbortSignal.timeout(TIMEOUT_MS)): Promise<void> {
  await waitForSpareNetworks(benchNet, signal)
  while ((await cpuUtilization()) > MAX_IDLE_UTILIZATION) signal.throwIfAborted()
}

/** Waits until each provider has a spare network namespace for the next job. */
export async function waitForSpareNetworks(
  { testnet, providers }: BenchTestnet,
  signal = AbortSignal.timeout(TIMEOUT_MS)
): Promise<void> {
  for (const node of providers) {
    const { peer } = await responseJson(testnet.client(node).status.$get())
    const prefix = `swarm-${ownerName(peer)}-w`
    for (;;) {
      const spareNamespace = readdirSync('/run/netns').find((name) => name.startsWith(prefix))
      if (spareNamespace !== undefined && (await hasDevice(spareNamespace))) break
      await sleep(50, undefined, { signal })
    }
  }
}

/** The mean utilization of all CPUs over the next `SAMPLE_MS`, from 0 to 1. */
async function cpuUtilization(): Promise<number> {
  const startCpus = cpus()
  await sleep(SAMPLE_MS)
  const utilizations = cpus().map(({ times }, index) => {
    const startTimes = startCpus[index]?.times ?? times
    const used =
      times.user +
      times.nice +
      times.sys +
      times.irq -
      (startTimes.user + startTimes.nice + startTimes.sys + startTimes.irq)
    return used / (used + times.idle - startTimes.idle || 1)
  })
  return utilizations.reduce((sum, utilization) => sum + utilization, 0) / utilizations.length
}

async function hasDevice(namespace: string): Promise<boolean> {
  const { stdout } = await run('ip', ['-n', namespace, '-o', 'link']).catch(() => ({ stdout: '' }))
  return stdout.includes(': sw')
}

/** Interval in which the event logs are read. */
const READ_INTERVAL_MS = 20

/**
 * Collects all nodes' events by job, starting when it is constructed. It tails the log files that the nodes write
 * anyway, because streaming from every node would take CPU time from the code being measured.
 */
export class EventReader {
  readonly #logs: Array<{ fd: number; at: number }>
  readonly #byJob = new Map<string, LogEvent[]>()

  constructor(testnet: Testnet) {
    this.#logs = testnet.nodes.map(({ dataDir }) => {
      const fd = openSync(join(dataDir, 'events.ndjson'), 'r')
      return { fd, at: fstatSync(fd).size }
    })
  }

  /** The events of a job so far. Each node's events are in chronological order. */
  of(job: string): LogEvent[] {
    this.#read()
    return this.#byJob.get(job) ?? []
  }

  /**
   * Waits until `find` returns something for a job's events. Rejects after `timeoutMs`, with the names of the last events.
   */
  async until<T>(
    description: string,
    job: string,
    find: (events: LogEvent[]) => T | undefined,
    timeoutMs = TIMEOUT_MS
  ): Promise<T> {
    const deadline = performance.now() + timeoutMs
    for (;;) {
      const events = this.of(job)
      const found = find(events)
      if (found !== undefined) return found
      if (performance.now() > deadline) {
        const last = events.slice(-12).map(({ event }) => event)
        throw new Error(`${description}: timed out after ${timeoutMs / 1000} s; last events: ${last.join(', ')}`)
      }
      await sleep(READ_INTERVAL_MS)
    }
  }

  /** Drops the events of a job. */
  forget(job: string): void {
    this.#byJob.delete(job)
  }

  /** Closes the logs. */
  close(): void {
    for (const { fd } of this.#logs.splice(0)) closeSync(fd)
  }

  #read(): void {
    for (const log of this.#logs) {
      const bytes = Buffer.alloc(fstatSync(log.fd).size - log.at)
      readSync(log.fd, bytes, 0, bytes.length, log.at)
      // The last line may be incomplete, and is read again the next time.
      const completeLines = bytes.subarray(0, bytes.lastIndexOf('\n') + 1)
      log.at += completeLines.length
      for (const line of completeLines.toString().split('\n'))
        if (line !== '') this.#record(JSON.parse(line) as LogEvent)
    }
  }

  #record(event: LogEvent): void {
    if (event.job === undefined) return
    const jobEvents = this.#byJob.get(event.job)
    if (jobEvents === undefined) this.#byJob.set(event.job, [event])
    else jobEvents.push(event)
  }
}

/** A job that a benchmark submits. */
export interface BenchJob {
  nodes: number
  /** Version of Ray, as in `--ray`. Default: any. */
  ray?: string
  /** The job's working directory. */
  dir: string
  command: string[]
  /** Requirements file. */
  requirements?: string
}

/** Submits a job to the requester, and resolves with its ID. */
export async function submit(
  { testnet, requester, folder }: BenchTestnet,
  { nodes, ray = '', dir, command, requirements }: BenchJob
): Promise<string> {
  const json = {
    name: 'bench',
    needs: { ...NEEDS, nodes, ray },
    command,
    ...(requirements === undefined ? {} : { requirements }),
    source: { dir },
    env: {},
    output: join(folder, 'results'),
    waitMs: 60_000,
    dryRun: false,
    confirm: false
  }
  const { job } = await responseJson(testnet.client(requester).jobs.$post({ json }))
  return job
}
