/** A testnet for benches, with a reader of its nodes' events and a way to submit jobs. */
import { execFile } from 'node:child_process'
import { closeSync, fstatSync, mkdtempSync, openSync, readdirSync, readSync, rmSync } from 'node:fs'
import { cpus, tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import type { LogEvent } from '../../node/core/events/events.ts'
import { answer } from '../../node/app/http/client.ts'
import { ownerName } from '../../node/lease/work/names.ts'
import type { HomeOptions, NodePlan, TestnetOptions } from '../../testnet/local/plan.ts'
import { Testnet } from '../../testnet/local/testnet.ts'

const run = promisify(execFile)

/** A testnet and what benches need of it. */
export interface BenchTestnet {
  testnet: Testnet
  requester: NodePlan
  providers: NodePlan[]
  /** Folder for programs and results. */
  folder: string
  events: EventReader
  /** Removes everything. */
  down: () => Promise<void>
}

/** How long to wait for each step of a run. */
const TIMEOUT_MS = 60_000

/** Starts a testnet. If that fails, everything is removed again. */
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
  /** Puts the nodes at homes. */
  homes?: HomeOptions
  /** More settings of every node. `folder` is that of the bench. */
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
    const more = env?.(base)
    const settings = more === undefined ? options : { ...options, env: () => more }
    testnet = await Testnet.up({ dir: join(base, 'testnet'), requesters: 1, seed: 1, isTemporary: true, ...settings })
    const requester = testnet.nodes.find(({ role }) => role === 'requester')
    const providers = testnet.nodes.filter(({ role }) => role === 'provider')
    if (requester === undefined) throw new Error('the benchmark testnet has no requester')
    // At homes the requester may know a provider only over a public node.
    const connected = options.homes === undefined ? providers.length : 1
    await waitForProviders(testnet, requester, { matched: providers.length, connected })
    events = new EventReader(testnet)
    return { testnet, requester, providers, folder: base, events, down }
  } catch (error) {
    await down()
    throw error
  }
}

/** The needs of all jobs. Every provider here fits. */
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

/** Waits until the requester is connected and finds all providers. In a young network that takes a moment. */
async function waitForProviders(
  testnet: Testnet,
  requester: NodePlan,
  wanted: { matched: number; connected: number }
): Promise<void> {
  const client = testnet.client(requester)
  const deadline = performance.now() + TIMEOUT_MS
  for (;;) {
    const { connectedPeers } = await answer(client.status.$get())
    const { matched } = await answer(client.providers.search.$post({ json: { needs: NEEDS } }))
    if (matched >= wanted.matched && connectedPeers >= wanted.connected) return
    if (performance.now() > deadline)
      throw new Error(
        `the requester found ${matched} of ${wanted.matched} providers and is connected to ${connectedPeers}`
      )
    await sleep(250)
  }
}

/** The machine counts as idle if less of its processors is busy. Each idle node takes 1 to 2 % of one processor. */
const IDLE_SHARE = 0.2
const SAMPLE_MS = 250

/**
 * Waits until the providers and the machine are idle. An idle provider has a network ready for the next job, which it
 * makes a second after the last one was taken. It shows as a namespace that has a device. The kernel also needs some
 * seconds of CPU time to remove the namespaces of the previous job.
 */
export async function waitUntilIdle(world: BenchTestnet, signal = AbortSignal.timeout(TIMEOUT_MS)): Promise<void> {
  await waitForSpareNetworks(world, signal)
  while ((await busyShare()) > IDLE_SHARE) signal.throwIfAborted()
}

/** Waits until each provider has a network ready for the next job. */
export async function waitForSpareNetworks(
  { testnet, providers }: BenchTestnet,
  signal = AbortSignal.timeout(TIMEOUT_MS)
): Promise<void> {
  for (const node of providers) {
    const { peer } = await answer(testnet.client(node).status.$get())
    const prefix = `swarm-${ownerName(peer)}-w`
    for (;;) {
      const ready = readdirSync('/run/netns').find((name) => name.startsWith(prefix))
      if (ready !== undefined && (await hasDevice(ready))) break
      await sleep(50, undefined, { signal })
    }
  }
}

/** The part of all processors' time that is used in the next quarter of a second, from 0 to 1. */
async function busyShare(): Promise<number> {
  const before = cpus()
  await sleep(SAMPLE_MS)
  const shares = cpus().map(({ times }, index) => {
    const was = before[index]?.times ?? times
    const used = times.user + times.nice + times.sys + times.irq - (was.user + was.nice + was.sys + was.irq)
    return used / (used + times.idle - was.idle || 1)
  })
  return shares.reduce((sum, share) => sum + share, 0) / shares.length
}

async function hasDevice(namespace: string): Promise<boolean> {
  const { stdout } = await run('ip', ['-n', namespace, '-o', 'link']).catch(() => ({ stdout: '' }))
  return stdout.includes(': sw')
}

/** Interval in which the event logs are read. */
const READ_INTERVAL_MS = 20

/**
 * Collects the events of all nodes by job, from its construction on. It reads the files that the nodes write anyway.
 * Streams from all nodes would take CPU time from what is measured.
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

  /** The events of a job so far. Those of each node are in the order in which they happened. */
  of(job: string): LogEvent[] {
    this.#read()
    return this.#byJob.get(job) ?? []
  }

  /**
   * Waits until `find` returns something for a job's events. Rejects after `timeoutMs`, with the names of the last events.
   */
  async until<T>(
    what: string,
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
        throw new Error(`${what}: timed out after ${timeoutMs / 1000} s; last events: ${last.join(', ')}`)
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
      const whole = bytes.subarray(0, bytes.lastIndexOf('\n') + 1)
      log.at += whole.length
      for (const line of whole.toString().split('\n')) if (line !== '') this.#take(JSON.parse(line) as LogEvent)
    }
  }

  #take(event: LogEvent): void {
    if (event.job === undefined) return
    const known = this.#byJob.get(event.job)
    if (known === undefined) this.#byJob.set(event.job, [event])
    else known.push(event)
  }
}

/** A job of a bench. */
export interface BenchJob {
  nodes: number
  /** Version of Ray, as in `--ray`. Default: any. */
  ray?: string
  /** Folder of the program. */
  dir: string
  command: string[]
  /** Requirements file. */
  requirements?: string
}

/** Submits a job at the requester, and resolves with its id. */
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
  const { job } = await answer(testnet.client(requester).jobs.$post({ json }))
  return job
}
