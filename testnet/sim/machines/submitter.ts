/** Submits random jobs from random requesters. */
import type { World } from '../part.ts'
import type { Request } from '../scenario/modules.ts'
import { Purpose, type Stream } from '../math/random.ts'
import {
  arrivals,
  drawPlan,
  type JobPlan,
  type JobsSpec,
  jobIdentifiers,
  DEFAULT_JOBS_SPEC,
  specOf
} from '../workload/jobs.ts'
import { exchangeMs, linkBytesPerMs } from '../workload/exchange.ts'
import type { TrueSpeeds } from '../workload/true-speeds.ts'
import type { Role } from './adversaries.ts'
import type { Directory } from './directory.ts'
import type { Host } from './node.ts'
import type { Offers } from './offers.ts'
import type { PastRuns } from './past-runs.ts'

/** The ids of the random streams for arrival times, job parameters and programs. */
const ARRIVALS_STREAM_ID = -303
const JOBS_STREAM_ID = -304
const PROGRAMS_STREAM_ID = -305
/** The maximum number of random attempts to pick an online requester. */
const MAX_REQUESTER_TRIES = 64

/** The true program speeds, and the requesters' observations of them. */
export interface Learning {
  speeds: TrueSpeeds
  pastRuns: PastRuns
}

/** Submits the jobs of a run. */
export class Submitter {
  #host: Host
  #directory: Directory
  #world: World
  #spec: JobsSpec
  #arrivals: Iterator<number>
  #stream: Stream
  /** Honest nodes without GPUs; if there are none, all honest nodes. */
  #requesters: number[]
  #count = 0
  #learning: Learning | undefined

  /** @param learning undefined if programs are equally fast everywhere */
  constructor(
    host: Host,
    directory: Directory,
    offers: Offers,
    roles: ReadonlyMap<number, Role>,
    learning: Learning | undefined
  ) {
    this.#host = host
    this.#learning = learning
    this.#directory = directory
    this.#world = host.world
    const { jobs } = host.world.scenario.workload
    this.#spec = jobs ?? DEFAULT_JOBS_SPEC
    this.#arrivals = arrivals(this.#spec, host.world.stream(Purpose.workload, ARRIVALS_STREAM_ID))
    this.#stream = host.world.stream(Purpose.workload, JOBS_STREAM_ID)
    const honest = Array.from({ length: host.world.nodes }, (_, node) => node).filter((node) => !roles.has(node))
    const nonProviders = honest.filter((node) => offers.kindOf(node) === undefined)
    this.#requesters = nonProviders.length > 0 ? nonProviders : honest
  }

  /** When the next job is submitted. */
  next(): number | undefined {
    const { value, done } = this.#arrivals.next()
    return done === true ? undefined : value
  }

  /**
   * Submits a job.
   * @param request a request from a workload module
   * @returns false if no node could submit it
   */
  submit(request?: Extract<Request, { kind: 'job' }>): boolean {
    const basePlan = drawPlan(this.#spec, this.#count++, this.#stream, request)
    const plan = { ...basePlan, ...this.#pickProgram(), ...this.#planExchange(basePlan.nodes) }
    const node = request?.node ?? this.#pickRequester()
    if (node === undefined || this.#world.online[node] !== 1) return false
    const { job, trace } = jobIdentifiers(this.#host.peerId(node), plan.number)
    this.#host.programs.add(job, plan)
    const { speeds, pastRuns } = this.#learning ?? {}
    const family = this.#spec.speeds?.learns === true ? speeds?.families[plan.program?.family ?? -1] : undefined
    const command = { type: 'submitJob', job, trace, spec: specOf(plan, [], 1, family) } as const
    const machine = this.#host.machine(node)
    if (pastRuns !== undefined)
      machine.input({ type: 'report', report: { type: 'pastRuns', runs: pastRuns.of(machine.self) } })
    machine.input({ type: 'report', report: { type: 'networkSize', nodes: this.#directory.networkNodes(node) } })
    machine.input({ type: 'command', command })
    return true
  }

  /** Randomly picks the program that the next job runs. */
  #pickProgram(): Pick<JobPlan, 'program'> {
    if (this.#learning === undefined) return {}
    const { speeds } = this.#learning
    const family = this.#world.stream(Purpose.workload, PROGRAMS_STREAM_ID).below(speeds.families.length)
    return { program: { family, slowest: speeds.slowest(family) } }
  }

  #planExchange(members: number): Pick<JobPlan, 'exchange'> {
    const { exchange } = this.#spec
    if (exchange === undefined) return {}
    const bandwidths = this.#world.scenario.population.filter(({ gpu }) => gpu !== undefined).map(linkBytesPerMs)
    return { exchange: { ...exchange, longestMs: exchangeMs(exchange.bytes, Math.min(...bandwidths), members) } }
  }

  #pickRequester(): number | undefined {
    for (let tries = 0; tries < MAX_REQUESTER_TRIES; tries++) {
      const node = this.#requesters[this.#stream.below(this.#requesters.length)] as number
      if (this.#world.online[node] === 1) return node
    }
    return this.#requesters.find((node) => this.#world.online[node] === 1)
  }
}
