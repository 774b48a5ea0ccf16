/**
 * Replays requests against the real `Scaler` and `Yielding` in virtual time. Only their surroundings are simulated:
 * replicas that take a fixed time to start, and one provider that serves its queue in order.
 */
import type { Requirements, UnitOffer } from '../../../../protocol/messages/messages.ts'
import { parseGpuRequest } from '../../../../protocol/fit/gpu-grammar.ts'
import { ReplicaState } from '../../base/replicas/state.ts'
import { MAX_HELD_MS } from '../gateway/held-requests.ts'
import { Scaler, type ScalerOptions } from './scaler.ts'
import { Yielding, type YieldingReplica, type YieldingService } from './yielding.ts'

const TICK_MS = 1_000
/** While nothing happens, the scaler is asked only at each full minute. */
const QUIET_TICK_MS = 60_000
/** Longer than the scaler's load window, and than the wait before a replica yields. */
const ACTIVE_MS = 15_000
/** From the decision to stop a replica until its GPU is free. */
const STOP_MS = 3_000
const PROVIDER = 'provider'
/** As in a job's view, which has only the model. */
export const GPU: UnitOffer = {
  unit: 'gpu:0',
  model: 'l4',
  vramMib: 0,
  memoryGb: 0,
  claimed: false,
  cpus: 0,
  memoryMib: 0
}

export interface TracedRequest {
  at: number
  durationMs: number
}

export interface ServiceTrace extends Partial<ReturnType<ScalerOptions['plan']>> {
  /** In order of arrival. */
  requests: readonly TracedRequest[]
  /** As in `--gpus`. The provider's GPUs have 24 GB. */
  gpus?: string
  affordable?: number
}

export interface ReplayOptions {
  fromAt: number
  toAt: number
  /** Earlier requests and GPU time are not counted. Default: `fromAt` */
  countsFromAt?: number
  gpus: number
  startMs: number
  mayYield?: boolean
  /** Another user's job is always first in the provider's queue. */
  isBehindOthers?: boolean
}

export interface ReplayResult {
  requests: number
  /** Requests that found no ready replica, and those of them that got 503. */
  cold: number
  refused: number
  waitedMs: number
  gpuMs: number
  starts: number
}

class ReplayedReplica implements YieldingReplica {
  readonly id: string
  readonly load = { inFlightCount: 0 }
  state: ReplicaState = ReplicaState.waiting
  isPlaced = false
  /** When it becomes ready, or has stopped. */
  dueAt = Infinity
  readonly #now: () => number

  constructor(id: string, now: () => number) {
    this.id = id
    this.#now = now
  }

  async leave(): Promise<void> {
    this.state = ReplicaState.leaving
    this.dueAt = this.#now() + (this.isPlaced ? STOP_MS : 0)
  }
}

class ReplayedService implements YieldingService {
  readonly setup: YieldingService['setup']
  readonly scaler: Scaler
  readonly replicas: { all: ReplayedReplica[] } = { all: [] }
  readonly result: ReplayResult = { requests: 0, cold: 0, refused: 0, waitedMs: 0, gpuMs: 0, starts: 0 }
  readonly #requests: readonly TracedRequest[]
  readonly #countsFromAt: number
  #arrived = 0
  #held: TracedRequest[] = []
  /** When each request in flight ends. */
  #endsAt: number[] = []
  #activeAt = -Infinity

  constructor(name: string, trace: ServiceTrace, options: ReplayOptions, now: () => number) {
    const { requests, gpus = '1', affordable = Infinity, ...fields } = trace
    const plan = { replicas: { min: 0, max: 1 }, maxRequests: 100, hasAnswered: true, ...fields }
    const needs = { nodes: 1, gpus: parseGpuRequest(gpus), cpus: 0, memoryMib: 0 } as Requirements
    this.setup = { name, job: { needs } }
    this.#requests = requests
    this.#countsFromAt = options.countsFromAt ?? options.fromAt
    this.scaler = new Scaler({
      plan: () => plan,
      takeRequests: () => this.#endsAt.length,
      held: () => this.#held.length,
      startMs: () => options.startMs,
      forBatches: () => 0,
      affordable: () => affordable,
      now,
      wallNow: now,
      onUsedHours: (usedHours) => {
        plan.usedHours = usedHours
      },
      onDecision: () => {}
    })
  }

  /** When something next happens to it. */
  nextEventAt(nowAt: number): number {
    if (nowAt - this.#activeAt < ACTIVE_MS) return nowAt
    return Math.min(this.#requests[this.#arrived]?.at ?? Infinity, ...this.replicas.all.map(({ dueAt }) => dueAt))
  }

  advance(previousAt: number, nowAt: number): void {
    const { replicas, result } = this
    if (previousAt >= this.#countsFromAt)
      result.gpuMs += (nowAt - previousAt) * replicas.all.filter(({ isPlaced }) => isPlaced).length
    for (const replica of replicas.all.filter(({ dueAt }) => dueAt <= nowAt)) {
      if (replica.state === ReplicaState.leaving) replicas.all = replicas.all.filter((other) => other !== replica)
      else replica.state = ReplicaState.ready
      replica.dueAt = Infinity
      this.#activeAt = nowAt
    }
    this.#serve(nowAt)
    this.scaler.tick()
  }

  #serve(nowAt: number): void {
    const ready = this.replicas.all.find(({ state }) => state === ReplicaState.ready)
    for (let next = this.#requests[this.#arrived]; next && next.at <= nowAt; next = this.#requests[++this.#arrived]) {
      this.#held.push(next)
      if (next.at < this.#countsFromAt) continue
      this.result.requests += 1
      if (ready === undefined) this.result.cold += 1
    }
    this.#endsAt = this.#endsAt.filter((endsAt) => endsAt > nowAt)
    const done = ready === undefined ? this.#held.filter(({ at }) => nowAt - at >= MAX_HELD_MS) : this.#held
    this.#held = this.#held.slice(done.length)
    for (const { at, durationMs } of done) {
      if (ready !== undefined) this.#endsAt.push(nowAt + durationMs)
      if (at < this.#countsFromAt) continue
      this.result.waitedMs += nowAt - at
      if (ready === undefined) this.result.refused += 1
    }
    if (ready !== undefined) ready.load.inFlightCount = this.#endsAt.length
    if (this.#held.length + this.#endsAt.length > 0) this.#activeAt = nowAt
  }
}

/** The results are in the order of the services. */
export function replay(traces: readonly ServiceTrace[], options: ReplayOptions): ReplayResult[] {
  const { fromAt, toAt, gpus, startMs, mayYield = true, isBehindOthers = false } = options
  let nowAt = fromAt
  let submitted = 0
  let queue: ReplayedReplica[] = []
  const now = (): number => nowAt
  const services = traces.map((trace, index) => new ReplayedService(`service-${index}`, trace, options, now))
  const yielding = new Yielding({
    services: () => services,
    nextAt: (job) => (queue[0]?.id === job && !isBehindOthers ? [PROVIDER] : []),
    membersOf: () => [{ peer: PROVIDER, units: [GPU] }],
    now
  })
  const keepUp = ({ replicas, scaler, result }: ReplayedService): void => {
    const staying = replicas.all.filter(({ state }) => state !== ReplicaState.leaving)
    for (const replica of staying.slice(scaler.wanted)) void replica.leave()
    if (staying.length >= scaler.wanted) return
    const replica = new ReplayedReplica(`job-${++submitted}`, now)
    replicas.all.push(replica)
    queue.push(replica)
    result.starts += 1
  }
  const place = (): void => {
    queue = queue.filter(({ state }) => state === ReplicaState.waiting)
    if (queue.length === 0) return
    const taken = services.flatMap(({ replicas }) => replicas.all).filter(({ isPlaced }) => isPlaced).length
    for (const replica of queue.splice(0, gpus - taken)) {
      replica.isPlaced = true
      replica.state = ReplicaState.loading
      replica.dueAt = nowAt + startMs
    }
  }
  for (let previousAt = nowAt; nowAt <= toAt; ) {
    for (const service of services) {
      service.advance(previousAt, nowAt)
      keepUp(service)
    }
    place()
    if (mayYield) for (const service of services) yielding.makeRoomFor(service)
    previousAt = nowAt
    const minuteAt = nowAt - (nowAt % QUIET_TICK_MS) + QUIET_TICK_MS
    const eventAt = Math.min(minuteAt, ...services.map((service) => service.nextEventAt(previousAt)))
    nowAt = Math.max(nowAt + TICK_MS, eventAt)
  }
  return services.map(({ result }) => result)
}
