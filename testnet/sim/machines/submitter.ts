/** Submits jobs: draws each job and its requester. */
import type { World } from '../part.ts'
import type { Request } from '../scenario/modules.ts'
import { Purpose, type Stream } from '../math/random.ts'
import { arrivals, drawPlan, type JobPlan, type JobsSpec, named, PLAIN_JOBS, specOf } from '../workload/jobs.ts'
import { exchangeMs, lineBytesPerMs } from '../workload/exchange.ts'
import type { TrueSpeeds } from '../workload/true-speeds.ts'
import type { Role } from './adversaries.ts'
import type { Directory } from './directory.ts'
import type { Host } from './node.ts'
import type { Offers } from './offers.ts'
import type { PastRuns } from './past-runs.ts'

/** Numbers of its own random streams: for the times of jobs, for the jobs themselves, and for their programs. */
const ARRIVALS = -303
const JOBS = -304
const PROGRAMS = -305
/** How often a requester is drawn until an online one is found. */
const TRIES = 64

/** How fast programs are, and what requesters have seen of it. */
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
    this.#spec = jobs ?? PLAIN_JOBS
    this.#arrivals = arrivals(this.#spec, host.world.stream(Purpose.workload, ARRIVALS))
    this.#stream = host.world.stream(Purpose.workload, JOBS)
    const honest = Array.from({ length: host.world.nodes }, (_, node) => node).filter((node) => !roles.has(node))
    const plain = honest.filter((node) => offers.kindOf(node) === undefined)
    this.#requesters = plain.length > 0 ? plain : honest
  }

  /** When the next job is submitted. */
  next(): number | undefined {
    const { value, done } = this.#arrivals.next()
    return done === true ? undefined : value
  }

  /** Submits a job. @param own the request of a workload module @returns false if no node could submit it */
  submit(own?: Extract<Request, { kind: 'job' }>): boolean {
    const drawn = drawPlan(this.#spec, this.#count++, this.#stream, own)
    const plan = { ...drawn, ...this.#program(), ...this.#exchange(drawn.nodes) }
    const node = own?.node ?? this.#requester()
    if (node === undefined || this.#world.online[node] !== 1) return false
    const { job, trace } = named(this.#host.peerId(node), plan.number)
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

  /** Draws which program the next job runs. */
  #program(): Pick<JobPlan, 'program'> {
    if (this.#learning === undefined) return {}
    const { speeds } = this.#learning
    const family = this.#world.stream(Purpose.workload, PROGRAMS).below(speeds.families.length)
    return { program: { family, slowest: speeds.slowest(family) } }
  }

  #exchange(members: number): Pick<JobPlan, 'exchange'> {
    const { exchange } = this.#spec
    if (exchange === undefined) return {}
    const lines = this.#world.scenario.population.filter(({ gpu }) => gpu !== undefined).map(lineBytesPerMs)
    return { exchange: { ...exchange, longestMs: exchangeMs(exchange.bytes, Math.min(...lines), members) } }
  }

  #requester(): number | undefined {
    for (let tries = 0; tries < TRIES; tries++) {
      const node = this.#requesters[this.#stream.below(this.#requesters.length)] as number
      if (this.#world.online[node] === 1) return node
    }
    return this.#requesters.find((node) => this.#world.online[node] === 1)
  }
}
