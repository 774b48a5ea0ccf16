/**
 * Plays a churn schedule with the real nodes of a testnet. It is the kind of schedule that the simulator plays. Place i
 * of the schedule is the i-th provider. A crash is SIGKILL, a hang SIGSTOP and its end SIGCONT. A node with a new
 * identity starts with an empty data folder.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { ChurnKind, type ChurnEvent, type Schedule } from '../sim/churn/schedule.ts'
import { TestnetError } from './command.ts'
import { type CheckResult, checkEventLogs } from './history.ts'
import type { NodePlan } from './plan.ts'
import type { Testnet } from './testnet.ts'

/** Options of `playSchedule`. */
export interface ChurnOptions {
  /** Plays the schedule this many times as fast. Default: 1. */
  speed?: number
  /** Called after each event. */
  onEvent?: (done: DoneEvent) => void
  /** Ends the schedule early. Events that have begun are finished, and the logs are checked. */
  signal?: AbortSignal
}

/** An event of the schedule that was carried out, or that failed. */
export interface DoneEvent {
  node: NodePlan
  event: ChurnKind
  /** The node started with a new identity. */
  isNew: boolean
  /** When the event began, by the wall clock, from the beginning of the schedule. */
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
  places: number
  wallMs: number
  /** The schedule was ended early. */
  partial: boolean
  /** Providers that had to be stopped or started first, so that the right ones ran at the schedule's beginning. */
  prepared: { stopped: number; started: number }
  /** For each kind of event, how many were planned, done, and failed. */
  events: Record<ChurnKind, { asked: number; done: number; failed: number }>
  newIdentities: number
  /** How late events began, by the wall clock. */
  lateMs: { mean: number; max: number }
  failures: string[]
  /** Lines of event logs that were checked. */
  lines: number
  /** Invariants that they break. */
  violations: string[]
}

/** On a busy machine, timers of nodes may be this late. */
const SLACK_MS = 5_000

/** Plays one schedule with one testnet. */
class SchedulePlayer {
  #testnet: Testnet
  #schedule: Schedule
  #options: ChurnOptions
  #places: NodePlan[]
  #identity: Int32Array
  #hungSince = new Map<number, number>()
  #longestHangMs = 0
  /** The last event of each place, which the next one waits for. */
  #queue: Array<Promise<void>>
  #done: DoneEvent[] = []

  constructor(testnet: Testnet, schedule: Schedule, options: ChurnOptions) {
    this.#testnet = testnet
    this.#schedule = schedule
    this.#options = options
    this.#places = testnet.nodes.filter(({ role }) => role === 'provider').slice(0, schedule.nodes)
    if (this.#places.length < schedule.nodes)
      throw new TestnetError(
        'ERR_TESTNET_CHURN',
        `the schedule has ${schedule.nodes} nodes, but the testnet has ${this.#places.length} providers: stop it and start a new one with \`swarm-testnet up --peers ${schedule.nodes}\``
      )
    this.#identity = new Int32Array(schedule.nodes)
    this.#queue = this.#places.map(() => Promise.resolve())
  }

  /** Plays the whole schedule. */
  async run(): Promise<ChurnReport> {
    const { speed = 1, signal } = this.#options
    const prepared = await this.#prepare()
    const begun = performance.now()
    for (const event of this.#schedule.events) {
      const dueMs = begun + event.t / speed
      await this.#wait(dueMs - performance.now())
      if (signal?.aborted === true) break
      this.#queue[event.node] = this.#after(this.#queue[event.node] as Promise<void>, event, dueMs, begun)
    }
    await this.#wait(begun + this.#schedule.durationMs / speed - performance.now())
    await Promise.all(this.#queue)
    this.#resumeAll()
    return this.#report(prepared, performance.now() - begun, this.#check())
  }

  async #wait(ms: number): Promise<void> {
    const { signal } = this.#options
    if (ms > 0 && signal?.aborted !== true)
      await sleep(ms, undefined, signal === undefined ? {} : { signal }).catch(() => {})
  }

  /** Starts and stops providers, so that those run that are online at the schedule's beginning. */
  async #prepare(): Promise<ChurnReport['prepared']> {
    const online = new Set(this.#schedule.online)
    const wrong = this.#places.filter((node, place) => this.#testnet.running(node) !== online.has(place))
    const started = wrong.filter((node) => !this.#testnet.running(node))
    const stopped = wrong.filter((node) => this.#testnet.running(node))
    await Promise.all(stopped.map(async (node) => await this.#testnet.stop(node)))
    await Promise.all(started.map(async (node) => await this.#testnet.start(node)))
    return { stopped: stopped.length, started: started.length }
  }

  /** Carries out an event, after the previous one of its place. */
  async #after(before: Promise<void>, event: ChurnEvent, dueMs: number, begun: number): Promise<void> {
    await before
    const node = this.#places[event.node] as NodePlan
    const isNew = event.event === ChurnKind.up && event.identity !== this.#identity[event.node]
    const now = performance.now()
    const done: DoneEvent = {
      node,
      event: event.event,
      isNew,
      atMs: Math.round(now - begun),
      lateMs: Math.max(0, Math.round(now - dueMs))
    }
    try {
      await this.#act(event, node, isNew)
    } catch (error) {
      done.error = (error as Error).message
    }
    this.#done.push(done)
    this.#options.onEvent?.(done)
  }

  async #act({ event, node: place, identity }: ChurnEvent, node: NodePlan, isNew: boolean): Promise<void> {
    if (event === ChurnKind.hang) {
      await this.#testnet.hang(node)
      this.#hungSince.set(place, performance.now())
    } else this.#endHang(place)
    if (event === ChurnKind.resume) this.#testnet.signal(node, 'SIGCONT')
    if (event === ChurnKind.leave) await this.#testnet.stop(node)
    if (event === ChurnKind.crash) await this.#testnet.kill(node)
    if (event !== ChurnKind.up) return
    if (isNew) await this.#testnet.replaceNode(node)
    this.#identity[place] = identity
    await this.#testnet.start(node)
  }

  #endHang(place: number): void {
    const since = this.#hungSince.get(place)
    this.#hungSince.delete(place)
    if (since !== undefined) this.#longestHangMs = Math.max(this.#longestHangMs, performance.now() - since)
  }

  /** Ends all hangs, since the testnet continues after the schedule. */
  #resumeAll(): void {
    for (const place of this.#hungSince.keys()) {
      this.#testnet.signal(this.#places[place] as NodePlan, 'SIGCONT')
      this.#endHang(place)
    }
  }

  /**
   * Checks the event logs. Timers may be late by the longest hang, because a hanging node cannot end its holds in
   * time.
   */
  #check(): CheckResult {
    const homes = this.#testnet.nodes.flatMap((node) => this.#testnet.dataDirsOf(node))
    return checkEventLogs(homes, SLACK_MS + Math.ceil(this.#longestHangMs))
  }

  #report(prepared: ChurnReport['prepared'], wallMs: number, { lines, named }: CheckResult): ChurnReport {
    const { model, seed, nodes, events } = this.#schedule
    const counted = (kind: ChurnKind): { asked: number; done: number; failed: number } => {
      const mine = this.#done.filter(({ event }) => event === kind)
      const failed = mine.filter(({ error }) => error !== undefined).length
      return { asked: events.filter(({ event }) => event === kind).length, done: mine.length - failed, failed }
    }
    const late = this.#done.map(({ lateMs }) => lateMs)
    return {
      model,
      seed,
      speed: this.#options.speed ?? 1,
      places: nodes,
      wallMs: Math.round(wallMs),
      partial: this.#options.signal?.aborted === true,
      prepared,
      events: {
        up: counted('up'),
        leave: counted('leave'),
        crash: counted('crash'),
        hang: counted('hang'),
        resume: counted('resume')
      },
      newIdentities: this.#done.filter(({ isNew, error }) => isNew && error === undefined).length,
      lateMs: {
        mean: Math.round(late.reduce((sum, each) => sum + each, 0) / Math.max(1, late.length)),
        max: late.reduce((most, each) => Math.max(most, each), 0)
      },
      failures: this.#done.flatMap(({ node, event, error }) =>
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
