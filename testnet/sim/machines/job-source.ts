/** The jobs of a run and their requesters. They depend on the seed, and not on the scheduler. */
import { Purpose, type Stream } from '../math/random.ts'
import type { World } from '../part.ts'
import type { Request } from '../scenario/modules.ts'
import { exchangeMs, linkBytesPerMs } from '../workload/exchange.ts'
import { gpusByNode } from '../workload/job-row.ts'
import { arrivals, DEFAULT_JOBS_SPEC, drawPlan, type JobPlan, type JobsSpec } from '../workload/jobs.ts'
import { TrueSpeeds } from '../workload/true-speeds.ts'
import type { Role } from './adversaries.ts'

/** The ids of the random streams for arrival times, job parameters, programs and their speeds. */
const ARRIVALS_STREAM_ID = -303
const JOBS_STREAM_ID = -304
const PROGRAMS_STREAM_ID = -305
const SPEEDS_STREAM_ID = -306
/** The maximum number of random attempts to pick an online requester. */
const MAX_REQUESTER_TRIES = 64

/** A job that a workload module submits. */
export type JobRequest = Extract<Request, { kind: 'job' }>

export class JobSource {
  /** Undefined if programs are equally fast everywhere. */
  readonly speeds: TrueSpeeds | undefined
  #world: World
  #spec: JobsSpec
  #arrivals: Iterator<number>
  #stream: Stream
  /** Honest nodes without GPUs; if there are none, all honest nodes. */
  #requesters: number[]
  #nodesByUser = new Map<string, number>()
  #count = 0
  #tracePosition = 0

  constructor(world: World, roles: ReadonlyMap<number, Role>) {
    this.#world = world
    this.#spec = world.scenario.workload.jobs ?? DEFAULT_JOBS_SPEC
    this.#arrivals = arrivals(this.#spec, world.stream(Purpose.workload, ARRIVALS_STREAM_ID))
    this.#stream = world.stream(Purpose.workload, JOBS_STREAM_ID)
    const gpus = gpusByNode(world.scenario)
    const honest = Array.from({ length: world.nodes }, (_, node) => node).filter((node) => !roles.has(node))
    const nonProviders = honest.filter((node) => !gpus[node])
    this.#requesters = nonProviders.length > 0 ? nonProviders : honest
    this.speeds = speedsOf(world)
  }

  /** When the next job arrives. */
  nextArrival(): number | undefined {
    const { value, done } = this.#arrivals.next()
    return done === true ? undefined : value
  }

  /** The job that arrives now, or the one that a workload module requests. Its requester may be offline. */
  draw(request?: JobRequest): { plan: JobPlan; node: number } {
    const given = request ?? this.#spec.trace?.jobs[this.#tracePosition++]
    const basePlan = drawPlan(this.#spec, this.#count++, this.#stream, given)
    const plan = { ...basePlan, ...this.#pickProgram(), ...this.#planExchange(basePlan.nodes) }
    if (request?.models !== undefined) plan.models = request.models
    return { plan, node: request?.node ?? (plan.user === undefined ? this.#pickRequester() : this.#nodeOf(plan.user)) }
  }

  /** Randomly picks the program that the next job runs. */
  #pickProgram(): Pick<JobPlan, 'program'> {
    const { speeds } = this
    if (speeds === undefined) return {}
    const family = this.#world.stream(Purpose.workload, PROGRAMS_STREAM_ID).below(speeds.families.length)
    return { program: { family, slowest: speeds.slowest(family) } }
  }

  #planExchange(members: number): Pick<JobPlan, 'exchange'> {
    const { exchange } = this.#spec
    if (exchange === undefined) return {}
    const bandwidths = this.#world.scenario.population.filter(({ gpu }) => gpu !== undefined).map(linkBytesPerMs)
    return { exchange: { ...exchange, longestMs: exchangeMs(exchange.bytes, Math.min(...bandwidths), members) } }
  }

  /** A user keeps one node, since providers take turns between nodes. */
  #nodeOf(user: string): number {
    const node = this.#nodesByUser.get(user) ?? this.#requesters[this.#nodesByUser.size % this.#requesters.length] ?? -1
    this.#nodesByUser.set(user, node)
    return node
  }

  #pickRequester(): number {
    for (let tries = 0; tries < MAX_REQUESTER_TRIES; tries++) {
      const node = this.#requesters[this.#stream.below(this.#requesters.length)] as number
      if (this.#world.online[node] === 1) return node
    }
    return this.#requesters.find((node) => this.#world.online[node] === 1) ?? this.#requesters[0] ?? -1
  }
}

function speedsOf(world: World): TrueSpeeds | undefined {
  const { scenario, classOf } = world
  const spec = scenario.workload.jobs?.speeds
  if (spec === undefined) return undefined
  const gpuModels = Array.from(classOf, (index) => scenario.population[index]?.gpu?.model ?? '')
  return new TrueSpeeds(spec, gpuModels, world.stream(Purpose.topology, SPEEDS_STREAM_ID))
}
