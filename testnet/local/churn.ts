/**
 * Replays one of the simulator's churn schedules on the real nodes of a testnet. Slot i of the schedule is the i-th
 * provider. A crash is SIGKILL, a hang is SIGSTOP, and a resume is SIGCONT. A node with a new identity starts with an
 * empty data directory.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { ChurnKind, type ChurnEvent, type Schedule } from '../sim/churn/schedule.ts'
import { TestnetError } from './command.ts'
import { type CheckResult, checkEventLogs } from './history.ts'
import type { NodePlan } from './plan.ts'
import type { Testnet } from './testnet.ts'

/** Options of `playSchedule`. */
export interface ChurnOptions {
  /** The playback speed factor. Default: 1. */
  speed?: number
  /** The node of each slot. Default: the providers. */
  nodes?: readonly NodePlan[]
  /** Called at time 0 of the schedule. */
  onBegin?: () => void
  /** Called before a node starts with an empty data directory. */
  onNewIdentity?: (node: NodePlan) => void
  /** Called after each event. */
  onEvent?: (done: ExecutedEvent) => void
  /** Stops the playback early. Events in progress still finish, and the logs are still checked. */
  signal?: AbortSignal
}

/** A schedule event that was executed, successfully or not. */
export interface ExecutedEvent {
  node: NodePlan
  event: ChurnKind
  /** True if the node started with a new identity. */
  isNew: boolean
  /** When the event began, in wall-clock time since the start of the schedule. */
  atMs: number
  /** How much later than planned it began. */
  lateMs: number
  error?: string
}

/** The result of a schedule. */
export interface ChurnReport {
  model: string
  seed: number
  speed: number
  /** The number of node slots in the schedule. */
  places: number
  wallMs: number
  /** The schedule was ended early. */
  partial: boolean
  /** How many providers had to be stopped or started to match the schedule's initial state. */
  prepared: { stopped: number; started: number }
  /** For each kind of event, how many were planned (`asked`), succeeded and failed. */
  events: Record<ChurnKind, { asked: number; done: number; failed: number }>
  newIdentities: number
  /** How late events began, by the wall clock. */
  lateMs: { mean: number; max: number }
  failures: string[]
  /** The number of event log lines that were checked. */
  lines: number
  /** The invariant violations found in those lines. */
  violations: string[]
}

/** On a busy machine, timers of nodes may be this late. */
const SLACK_MS = 5_000

/** Plays one schedule with one testnet. */
class SchedulePlayer {
  #testnet: Testnet
  #schedule: Schedule
  #options: ChurnOptions
  #slotNodes: NodePlan[]
  #identities: Int32Array
  #hungSince = new Map<number, number>()
  #longestHangMs = 0
  /** Each slot's latest event, which its next event waits for. */
  #queue: Array<Promise<void>>
  #executed: ExecutedEvent[] = []

  constructor(testnet: Testnet, schedule: Schedule, options: ChurnOptions) {
    this.#testnet = testnet
    this.#schedule = schedule
    this.#options = options
    this.#slotNodes = (options.nodes ?? testnet.nodes.filter(({ role }) => role === 'provider')).slice(
      0,
      schedule.nodes
    )
    if (this.#slotNodes.length < schedule.nodes)
      throw new TestnetError(
        'ERR_TESTNET_CHURN',
        `the schedule has ${schedule.nodes} nodes, but the testnet has ${this.#slotNodes.length} providers: stop it and start a new one with \`swarm-testnet up --peers ${schedule.nodes}\``
      )
    this.#identities = new Int32Array(schedule.nodes)
    this.#queue = this.#slotNodes.map(() => Promise.resolve())
  }

  /** Plays the entire schedule. */
  async run(): Promise<ChurnReport> {
    const { speed = 1, signal } = this.#options
    const prepared = await this.#prepare()
    const startMs = performance.now()
    this.#options.onBegin?.()
    for (const event of this.#schedule.events) {
      const dueMs = startMs + event.t / speed
      await this.#wait(dueMs - performance.now())
      if (signal?.aborted === true) break
      this.#queue[event.node] = this.#executeAfter(this.#queue[event.node] as Promise<void>, event, dueMs, startMs)
    }
    await this.#wait(startMs + this.#schedule.durationMs / speed - performance.now())
    await Promise.all(this.#queue)
    this.#resumeAll()
    return this.#report(prepared, performance.now() - startMs, this.#checkLogs())
  }

  async #wait(ms: number): Promise<void> {
    const { signal } = this.#options
    if (ms > 0 && signal?.aborted !== true)
      await sleep(ms, undefined, signal === undefined ? {} : { signal }).catch(() => {})
  }

  /** Starts and stops providers to match the schedule's initial state. */
  async #prepare(): Promise<ChurnReport['prepared']> {
    const online = new Set(this.#schedule.online)
    const mismatched = this.#slotNodes.filter((node, slot) => this.#testnet.running(node) !== online.has(slot))
    const started = mismatched.filter((node) => !this.#testnet.running(node))
    const stopped = mismatched.filter((node) => this.#testnet.running(node))
    await Promise.all(stopped.map(async (node) => await this.#testnet.stop(node)))
    await Promise.all(started.map(async (node) => await this.#testnet.start(node)))
    return { stopped: stopped.length, started: started.length }
  }

  /** Executes an event once its slot's previous event has finished. */
  async #executeAfter(previous: Promise<void>, event: ChurnEvent, dueMs: number, startMs: number): Promise<void> {
    await previous
    const node = this.#slotNodes[event.node] as NodePlan
    const isNew = event.event === ChurnKind.up && event.identity !== this.#identities[event.node]
    const now = performance.now()
    const done: ExecutedEvent = {
      node,
      event: event.event,
      isNew,
      atMs: Math.round(now - startMs),
      lateMs: Math.max(0, Math.round(now - dueMs))
    }
    try {
      await this.#applyEvent(event, node, isNew)
    } catch (error) {
      done.error = (error as Error).message
    }
    this.#executed.push(done)
    this.#options.onEvent?.(done)
  }

  async #applyEvent({ event, node: slot, identity }: ChurnEvent, node: NodePlan, isNew: boolean): Promise<void> {
    if (event === ChurnKind.hang) {
      await this.#testnet.hang(node)
      this.#hungSince.set(slot, performance.now())
    } else this.#endHang(slot)
    if (event === ChurnKind.resume) this.#testnet.signal(node, 'SIGCONT')
    if (event === ChurnKind.leave) await this.#testnet.stop(node)
    if (event === ChurnKind.crash) await this.#testnet.kill(node)
    if (event !== ChurnKind.up) return
    if (isNew) {
      await this.#testnet.replaceNode(node)
      this.#options.onNewIdentity?.(node)
    }
    this.#identities[slot] = identity
    await this.#testnet.start(node)
  }

  #endHang(slot: number): void {
    const since = this.#hungSince.get(slot)
    this.#hungSince.delete(slot)
    if (since !== undefined) this.#longestHangMs = Math.max(this.#longestHangMs, performance.now() - since)
  }

  /** Resumes all hung nodes, since the testnet keeps running after the schedule. */
  #resumeAll(): void {
    for (const slot of this.#hungSince.keys()) {
      this.#testnet.signal(this.#slotNodes[slot] as NodePlan, 'SIGCONT')
      this.#endHang(slot)
    }
  }

  /**
   * Checks the event logs. Timers may be late by up to the longest hang, because a hung node cannot expire its
   * reservations on time.
   */
  #checkLogs(): CheckResult {
    const dataDirs = this.#testnet.nodes.flatMap((node) => this.#testnet.dataDirsOf(node))
    return checkEventLogs(dataDirs, SLACK_MS + Math.ceil(this.#longestHangMs))
  }

  #report(prepared: ChurnReport['prepared'], wallMs: number, { lines, named }: CheckResult): ChurnReport {
    const { model, seed, nodes, events } = this.#schedule
    const countEvents = (kind: ChurnKind): { asked: number; done: number; failed: number } => {
      const ofKind = this.#executed.filter(({ event }) => event === kind)
      const failed = ofKind.filter(({ error }) => error !== undefined).length
      return { asked: events.filter(({ event }) => event === kind).length, done: ofKind.length - failed, failed }
    }
    const delaysMs = this.#executed.map(({ lateMs }) => lateMs)
    return {
      model,
      seed,
      speed: this.#options.speed ?? 1,
      places: nodes,
      wallMs: Math.round(wallMs),
      partial: this.#options.signal?.aborted === true,
      prepared,
      events: {
        up: countEvents('up'),
        leave: countEvents('leave'),
        crash: countEvents('crash'),
        hang: countEvents('hang'),
        resume: countEvents('resume')
      },
      newIdentities: this.#executed.filter(({ isNew, error }) => isNew && error === undefined).length,
      lateMs: {
        mean: Math.round(delaysMs.reduce((sum, each) => sum + each, 0) / Math.max(1, delaysMs.length)),
        max: delaysMs.reduce((most, each) => Math.max(most, each), 0)
      },
      failures: this.#executed.flatMap(({ node, event, error }) =>
        error === undefined ? [] : [`${event} of ${node.name}: ${error}`]
      ),
      lines,
      violations: named
    }
  }
}

/**
 * Plays a schedule with a testnet, then checks the event logs of its nodes.
 * @throws TestnetError ERR_TESTNET_CHURN if the testnet has too few providers, ERR_TESTNET_LOG for a damaged log
 */
export async function playSchedule(
  testnet: Testnet,
  schedule: Schedule,
  options: ChurnOptions = {}
): Promise<ChurnReport> {
  return await new SchedulePlayer(testnet, schedule, options).run()
}
