/** Plays the jobs, churn and partitions of a simulated run on real nodes, in real time. */
import { setTimeout as sleep } from 'node:timers/promises'
import type { LogLine } from '../../protocol/checker/checker.ts'
import { playSchedule } from '../local/churn.ts'
import { eventLines } from '../local/history.ts'
import type { NodePlan } from '../local/plan.ts'
import { HOST_NAMESPACE } from '../local/namespaces.ts'
import { sentBytes } from '../local/sent-bytes.ts'
import { until } from '../local/process.ts'
import type { ChurnEvent } from '../sim/churn/schedule.ts'
import { type PartitionChange, partitionChanges, Partitions } from '../sim/net/partitions.ts'
import type { RunResult } from '../sim/result.ts'
import { measuredFromMs, type Scenario } from '../sim/scenario/scenario.ts'
import type { JobRow } from '../sim/workload/job-row.ts'
import type { ScenarioNodes } from './nodes.ts'
import { partitionsOf } from '../sim/population.ts'

/** What happened on the testnet. `t` is in ms since the run began. */
export interface Recording {
  churn: ChurnEvent[]
  partitions: PartitionChange[]
  /** A job has no id if its requester was offline. */
  jobs: Array<Pick<JobRow, 'plan' | 'node'> & { t: number; id?: string }>
  /** The event log of each node. */
  logs: LogLine[][]
  /** What left each node's interface in the measured phase. Empty on loopback, where all nodes share one. */
  wireBytes: number[]
  /** What could not be done. */
  failures: string[]
  violations: string[]
}

export interface PlayOptions {
  signal: AbortSignal
  onProgress: (text: string) => void
}

export class Player {
  #scenario: Scenario
  #run: RunResult
  #real: ScenarioNodes
  #options: PlayOptions
  #beganAt = 0
  #recording: Recording = { churn: [], partitions: [], jobs: [], logs: [], wireBytes: [], failures: [], violations: [] }

  constructor(scenario: Scenario, run: RunResult, real: ScenarioNodes, options: PlayOptions) {
    this.#scenario = scenario
    this.#run = run
    this.#real = real
    this.#options = options
  }

  async play(): Promise<Recording> {
    const { testnet, nodes, prepare } = this.#real
    let tasks: Array<Promise<void>> = []
    const { failures, violations } = await playSchedule(testnet, this.#run.schedule, {
      nodes,
      signal: this.#options.signal,
      onNewIdentity: prepare,
      onBegin: () => {
        this.#beganAt = Date.now()
        const jobs = this.#run.jobs.map((row) =>
          this.#attempt(`job ${row.plan.id ?? row.plan.number}`, this.#submit(row))
        )
        tasks = [
          ...jobs,
          this.#attempt('a partition', this.#playPartitions()),
          this.#attempt('counting bytes', this.#countWireBytes())
        ]
      },
      onEvent: ({ node, event, atMs }) => {
        this.#recording.churn.push({ t: atMs, node: nodes.indexOf(node), event, identity: 0 })
        this.#say(`node ${nodes.indexOf(node)}: ${event}`)
      }
    })
    await Promise.all(tasks)
    const logs = nodes.map((node) => testnet.dataDirsOf(node).flatMap(eventLines))
    for (const line of logs.flat()) line.t -= this.#beganAt
    return { ...this.#recording, logs, violations, failures: [...failures, ...this.#recording.failures] }
  }

  async #submit({ plan, node, submittedMs, outcome }: JobRow): Promise<void> {
    await this.#waitUntil(submittedMs)
    const job: Recording['jobs'][number] = { t: submittedMs, plan, node }
    this.#recording.jobs.push(job)
    if (outcome === 'requester-offline') return
    const requester = this.#real.nodes[node] as NodePlan
    // A node that has just come back takes some seconds to start.
    await until(`${requester.name} to answer`, () => this.#real.testnet.status(requester))
    job.id = await this.#real.submit(requester, plan)
    this.#say(`job ${this.#recording.jobs.indexOf(job) + 1} of ${this.#run.jobs.length} submitted`)
  }

  async #playPartitions(): Promise<void> {
    const { testnet, nodes } = this.#real
    const partitions = new Partitions(nodes.length, this.#run.seed)
    let islands: NodePlan[][] = []
    for (const change of partitionChanges(partitionsOf(this.#scenario.faults)).filter(
      ({ t }) => t < this.#run.endedMs
    )) {
      await this.#waitUntil(change.t)
      partitions.apply(change)
      for (const island of islands) await testnet.setUplink(island, true)
      const sideOf = (node: number): number => nodes.findIndex((_, other) => !partitions.isCut(node, other))
      islands = [...Map.groupBy(nodes, (_, node) => sideOf(node)).values()].slice(1)
      for (const island of islands) await testnet.setUplink(island, false)
      this.#recording.partitions.push({ ...change, t: Date.now() - this.#beganAt })
      this.#say(`a partition ${change.begins ? 'begins' : 'ends'}`)
    }
  }

  async #countWireBytes(): Promise<void> {
    const { nodes } = this.#real
    if (nodes.some(({ namespace }) => namespace === HOST_NAMESPACE)) return
    await this.#waitUntil(measuredFromMs(this.#scenario))
    const before = nodes.map(sentBytes)
    await this.#waitUntil(this.#run.endedMs)
    this.#recording.wireBytes = nodes.map((node, index) => sentBytes(node) - (before[index] ?? 0))
  }

  async #attempt(what: string, task: Promise<void>): Promise<void> {
    await task.catch((error: Error) => this.#recording.failures.push(`${what}: ${error.message}`))
  }

  async #waitUntil(atMs: number): Promise<void> {
    // Each wait gets a signal of its own, since one signal warns about many listeners.
    await sleep(Math.max(0, this.#beganAt + atMs - Date.now()), undefined, {
      signal: AbortSignal.any([this.#options.signal])
    })
  }

  #say(text: string): void {
    this.#options.onProgress(`${((Date.now() - this.#beganAt) / 1000).toFixed(0).padStart(5)} s  ${text}`)
  }
}
