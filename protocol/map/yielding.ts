/**
 * Decides which workers a map returns for queued jobs (README, section 5.7). A job waits at many providers, so only the
 * map can see how many are enough. Times are monotonic.
 */
import { WAITING_MS } from '../limits.ts'
import type { JobId, PeerId, Rival } from '../messages/messages.ts'

/** Long enough for a heartbeat of every worker, and for a job to take free units. */
const SETTLE_MS = 4_000
/** How long the map leaves returned units alone. A gang may also need those of another map. */
const PAUSE_MS = 10_000
const GANG_PAUSE_MS = 30_000
/** The backoff for a job that did not start on the returned units. */
const BACKOFF_FACTOR = 3
const MAX_BACKOFF_MS = 30 * 60_000
/** For this long after a return, the map asks for no unit that it would have to return again. */
const RESTRAINT_MS = 15 * 60_000

export interface WorkerLease {
  provider: PeerId
  /** The units that the map's user holds in all. */
  inUse: number
  rivals: Array<Rival & { isOwn: boolean }>
}

export interface YieldingWorker {
  id: JobId
  /** Whether it has a provider and is not leaving. */
  isActive: boolean
  /** Whether it has no piece. */
  isIdle: boolean
  lease: WorkerLease | undefined
}

type Request = WorkerLease['rivals'][number] & WorkerLease & { worker: Omit<YieldingWorker, 'lease'> }

export class Yielding {
  readonly #unitsPerWorker: number
  /** When each rival was last reported, when workers may be returned for it, and how often they were. */
  readonly #rivals = new Map<JobId, { seenAt: number; dueAt: number; tries: number }>()
  /** The recently returned workers. `at` advances until a worker's job has ended, within a limit. */
  readonly #returned = new Map<JobId, { stoppedAt: number; at: number; pauseMs: number }>()
  #returnedAt = -Infinity
  #hasItsShare = false

  constructor(unitsPerWorker: number) {
    this.#unitsPerWorker = unitsPerWorker
  }

  /** False while a new worker could take the returned units back. */
  mayGrow(now: number): boolean {
    if (this.#hasItsShare && now < this.#returnedAt + RESTRAINT_MS) return false
    return [...this.#returned.values()].every(({ at, pauseMs }) => now >= at + pauseMs)
  }

  /** The workers that get no more pieces for now, and those of them to stop. A rival's workers stop together. */
  decide(workers: readonly YieldingWorker[], now: number): { drain: JobId[]; stop: JobId[] } {
    const ids = new Set(workers.map(({ id }) => id))
    this.#expire(ids, now)
    const active = workers.filter(({ id, isActive }) => isActive && !this.#returned.has(id))
    const requests = active.flatMap(
      ({ lease, ...worker }): Request[] => lease?.rivals.map((rival) => ({ ...lease, ...rival, worker })) ?? []
    )
    const drain: JobId[] = []
    const stop: JobId[] = []
    const standby: JobId[] = []
    const returned = [...this.#returned.values()].map(({ at }) => at)
    /** @param won the workers that the map is assumed to take over from the rival's user */
    const isEntitled = ({ aboveUnits, isOwn, inUse, ageMs }: Request, won = 0): boolean => {
      if (aboveUnits === undefined) return true
      const units = this.#unitsPerWorker
      // The rival's user may have got whatever was returned since she counted.
      const gained = units * (drain.length + returned.filter((at) => at + SETTLE_MS > now - (isOwn ? 0 : ageMs)).length)
      const held = isOwn ? units * active.length : inUse - units * returned.filter((at) => at === now).length
      return aboveUnits + (isOwn ? inUse - held : 0) + gained < held + units * (2 * won - drain.length)
    }
    this.#hasItsShare = requests.some(
      (request) =>
        request.aboveUnits !== undefined && this.#rivals.get(request.job)?.tries === 0 && isEntitled(request, 1)
    )
    for (const [job, all] of Map.groupBy(requests, (request) => request.job)) {
      if (ids.has(job)) continue
      const rival = this.#rivals.get(job) ?? { seenAt: now, dueAt: now + SETTLE_MS, tries: 0 }
      this.#rivals.set(job, Object.assign(rival, { seenAt: now }))
      const nodes = Math.min(...all.map((request) => request.nodes))
      const groups = [...Map.groupBy(all, ({ provider }) => provider).values()].filter((group) =>
        group.every((request) => isEntitled(request))
      )
      // Between two of her jobs, a user holds fewer units for a moment.
      if (groups.length === 0) rival.dueAt = Math.max(rival.dueAt, now + SETTLE_MS)
      if (now < rival.dueAt) continue
      const providers = groups
        .map((group) => firstFree(group, drain))
        .filter((group) => group.length > 0)
        .sort((a, b) => busyIds(a).length - busyIds(b).length || a.length - b.length)
        .slice(0, nodes)
      const chosen = providers.flat().map(({ worker }) => worker)
      // Another worker may finish its piece first, so none gets a piece in advance.
      if (!chosen.every(({ isIdle }) => isIdle)) standby.push(...groups.flatMap(busyIds))
      drain.push(...chosen.map(({ id }) => id))
      if (chosen.length === 0 || !chosen.every(({ isIdle }) => isIdle)) continue
      const pauseMs = providers.length < nodes ? GANG_PAUSE_MS : PAUSE_MS
      rival.dueAt = now + Math.min(MAX_BACKOFF_MS, pauseMs * BACKOFF_FACTOR ** ++rival.tries)
      this.#returnedAt = now
      for (const { id } of chosen) {
        stop.push(id)
        this.#returned.set(id, { stoppedAt: now, at: now, pauseMs })
      }
    }
    return { drain: [...new Set([...drain, ...standby])], stop }
  }

  #expire(workers: ReadonlySet<JobId>, now: number): void {
    for (const [job, { seenAt, dueAt }] of this.#rivals)
      if (now > Math.max(seenAt, dueAt) + MAX_BACKOFF_MS) this.#rivals.delete(job)
    for (const [id, returned] of this.#returned) {
      if (workers.has(id) && now < returned.stoppedAt + WAITING_MS) returned.at = now
      else if (now > returned.at + WAITING_MS) this.#returned.delete(id)
    }
  }
}

/** The workers that a rival needs at one provider, idle ones first. Empty if too few are left. */
function firstFree(group: Request[], taken: JobId[]): Request[] {
  const count = Math.min(group.length, Math.max(...group.map(({ leaseCount = Infinity }) => leaseCount)))
  const left = group.filter(({ worker }) => !taken.includes(worker.id))
  return left.length < count
    ? []
    : left.sort((a, b) => Number(b.worker.isIdle) - Number(a.worker.isIdle)).slice(0, count)
}

function busyIds(group: Request[]): JobId[] {
  return group.flatMap(({ worker }) => (worker.isIdle ? [] : worker.id))
}
