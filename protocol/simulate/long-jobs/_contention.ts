/** Endless maps that compete with jobs. They grow and yield by the same decisions as a node's maps. */
import type { ExecutionContext } from 'ava'
import { jobIdOf } from '../../job-id.ts'
import type { JobSpec } from '../../job-spec.ts'
import { asMember } from '../limits/scenario.ts'
import { DEFAULT_TERM_MS } from '../../limits.ts'
import { Yielding } from '../../map/yielding.ts'
import { contestedLease, othersWaiting } from '../../requester/running/contention.ts'
import { hash } from '../_seeds.ts'
import type { SimNode } from '../node.ts'
import { simulate } from '../run.ts'
import { gangSpec, providerSettings } from '../scenario.ts'

export interface Work {
  user: string
  /** Times are in seconds. */
  at: number
  /** Absent for a map. */
  runs?: number
  gpus?: number
  nodes?: number
  /** A study keeps this many jobs submitted, and a map has at most this many workers. */
  parallel?: number
  /** Only this one of a map's workers ever finishes a piece. */
  quickWorker?: number
}

export interface Lab {
  /** The GPUs of the providers `p0`, `p1`, …, or 0 for a CPU. */
  gpus: number[]
  work: Work[]
  /** Makes it an open network. */
  friends?: string[]
  seconds?: number
  /** How many GPUs each user may hold. */
  gpuLimit?: number
}

const PIECE_S = 7

function specOf({ runs, gpus = 1, nodes = 1 }: Work): JobSpec {
  const spec = gangSpec(nodes, [String((runs ?? 9000) * 1000), '0'])
  const request = gpus === 0 ? undefined : { ...spec.needs.gpus!, count: gpus }
  const needs = {
    ...spec.needs,
    gpus: request,
    termMs: DEFAULT_TERM_MS,
    ...(runs === undefined && { divisible: true })
  }
  return { ...spec, needs, waitMs: DEFAULT_TERM_MS }
}

class User {
  readonly result = { held: 0, returned: 0, othersWaiting: 0 }
  readonly #work: Work
  readonly #yielding = new Yielding(1)
  readonly #jobs: string[] = []
  readonly #idleAt = new Map<string, number>()

  constructor(work: Work) {
    this.#work = work
  }

  tick(node: SimNode, second: number, trace: string): void {
    if (second < this.#work.at) return
    const state = node.state.requester
    const jobs = this.#jobs.flatMap((id) => state.jobs[id] ?? []).filter((job) => job.state !== 'ended')
    const active = jobs.filter((job) => ['forming', 'running'].includes(job.state) && !job.stopAsked)
    const queued = jobs.filter((job) => !active.includes(job) && !job.stopAsked)
    this.result.held = active.length
    this.result.othersWaiting = Math.max(0, ...active.map((job) => othersWaiting(state, job)))
    const { runs, at, parallel, quickWorker } = this.#work
    if (runs !== undefined)
      return second === at || jobs.length < (parallel ?? 0) ? this.#submit(node, trace) : undefined
    const workers = jobs.map((job) => ({
      id: job.job,
      isActive: active.includes(job),
      isIdle:
        (this.#idleAt.get(job.job) ?? 0) <= second &&
        (quickWorker === undefined || job.job === this.#jobs[quickWorker]),
      lease: contestedLease(state, job.job)
    }))
    const { drain, stop } = this.#yielding.decide(workers, second * 1000)
    for (const { id, isIdle } of workers) if (isIdle && !drain.includes(id)) this.#idleAt.set(id, second + PIECE_S)
    this.result.returned += stop.length
    if (!this.#yielding.mayGrow(second * 1000)) this.stop(node, [...queued.map(({ job }) => job), ...stop])
    else if (queued.length === 0 && jobs.length < (parallel ?? Infinity)) this.#submit(node, trace)
  }

  stop(node: SimNode, jobs = this.#jobs): void {
    for (const job of jobs) node.input({ type: 'command', command: { type: 'stopJob', job } })
  }

  #submit(node: SimNode, trace: string): void {
    const job = jobIdOf(hash, node.self, trace)
    this.#jobs.push(job)
    node.input({ type: 'command', command: { type: 'submitJob', job, trace, spec: specOf(this.#work) } })
  }
}

/** Returns the state of each piece of work when the time is over. */
export function runLab(
  t: ExecutionContext,
  { gpus, work, friends, seconds = 200, gpuLimit }: Lab
): Array<User['result']> {
  const peers = new Set([...gpus.map((_, at) => `p${at}`), ...work.map(({ user }) => user)])
  const members = Object.fromEntries([...peers].map((peer) => [peer, peer]))
  const nodes = [...peers].map((self, at) => {
    const plain = providerSettings(self, at < gpus.length)
    const unit = plain.units[0]!
    const units =
      gpus[at] === 0
        ? [{ ...unit, unit: 'cpu:0', model: '' }]
        : Array.from({ length: gpus[at] ?? 1 }, (_, index) => ({ ...unit, unit: `${self}:${index}` }))
    const settings = { ...plain, units, friends: friends ?? [], maxTermMs: DEFAULT_TERM_MS }
    const node = { self, settings, skewMs: 0, driftPpm: 0 }
    return gpuLimit === undefined ? node : asMember(node, members, { gpus: gpuLimit })
  })
  const users = work.map((each) => new User(each))
  const network = { dropPerMille: 0, duplicatePerMille: 0, slowPerMille: 0, slowMs: 0 }
  const { problems } = simulate(1, {
    hash,
    faulty: false,
    scenario: { seed: 1, nodes, jobs: [], network, faults: [], healAtMs: (seconds + 60) * 1000 },
    extend: ({ kernel }) => {
      const start = (node: SimNode): void => {
        const isPrivate = friends === undefined
        node.input({ type: 'report', report: { type: 'paymentPolicy', monthlyLimit: undefined, isPrivate } })
        for (const [index, user] of users.entries()) {
          if (work[index]?.user !== node.self) continue
          for (let second = 1; second < seconds; second++)
            kernel.after(second * 1000, () => user.tick(node, second, `${index} ${second}`))
          kernel.after(seconds * 1000, () => user.stop(node))
        }
      }
      return { forNode: () => ({ start, handle: () => {}, observe: () => [] }), finish: () => {} }
    }
  })
  t.deepEqual(problems, [])
  return users.map(({ result }) => result)
}
