/** Computes job and lease metrics from the event logs of all nodes, as a global observer. */
import type { LogLine } from '../../../protocol/checker/checker.ts'
import type { JobId, PeerId, EndCause } from '../../../protocol/messages/messages.ts'
import type { Programs, WorkTotals } from './programs.ts'
import { JobTable, type MeasuredWorld } from './job-table.ts'
import { LOST_TRACE_CODE, type NodeStatus, Suspicions } from './suspicions.ts'

interface Job {
  node: number
  submittedAt: number
  /** Whether the job was submitted in the measured phase. Only such jobs count toward the offer match rate. */
  measured: boolean
  /** Whether the job has leased its providers. */
  matched: boolean
  starts: number
  /** The last attempt that started. */
  attempt?: number | undefined
  /** When the failure began that ended its last attempt. */
  interruptedAt?: number | undefined
  /** The job's lead. */
  driver: PeerId
  /** The duration of the job's ended leases, summed over all members. */
  leasedMs: number
  /** Whether the job succeeded. Undefined until it ends. */
  completed: boolean | undefined
}

/** A lease that has not ended. */
interface Lease {
  job: JobId
  node: number
  since: number
  /** Since when its provider has not hung. Infinity while it hangs. */
  usableSince: number
  gpus: number
}

/** Leased time, and how much of it was useful or wasted work. All values are summed over members. */
interface TimeTotals extends WorkTotals {
  leasedMs: number
}

const ZERO_TOTALS: TimeTotals = { usefulMs: 0, wastedMs: 0, leasedMs: 0 }

/**
 * How long to wait for a finished job's leases to end. A lease that is still open then is counted up to that moment.
 */
const SETTLE_MS = 60_000

/** The event codes that are mixed into the trace hash. */
export const JOB_TRACE_CODES = { started: 401, ended: 402, lost: LOST_TRACE_CODE, doubled: 404 } as const

/** Records the metrics of jobs and leases. */
export class JobMetrics {
  readonly table: JobTable
  #suspicions: Suspicions
  #world: MeasuredWorld
  #programs: Pick<Programs, 'settle' | 'workOf'>
  #nodes: NodeStatus
  #schedule: (afterMs: number, then: () => void) => void
  #jobs = new Map<JobId, Job>()
  #leases = new Map<string, Lease>()
  /** Open leases of each unit, by `node/unit`. */
  #leasesByUnit = new Map<string, Set<string>>()
  #unitsByLease = new Map<string, string[]>()
  #earningsByNode = new Map<number, number>()
  /**
   * Time used in the measured phase: the total of finished jobs, minus what running jobs had used before the phase
   * began.
   */
  #timeTotals: TimeTotals = ZERO_TOTALS

  constructor(
    world: MeasuredWorld,
    programs: Pick<Programs, 'settle' | 'workOf'>,
    nodes: NodeStatus,
    schedule: (afterMs: number, then: () => void) => void
  ) {
    this.table = new JobTable(world)
    this.#suspicions = new Suspicions(world, nodes)
    this.#world = world
    this.#programs = programs
    this.#nodes = nodes
    this.#schedule = schedule
  }

  /** The number of jobs that ended in the measured phase, by cause. */
  readonly ends = new Map<string, number>()

  /** Number of jobs that have not ended. */
  get open(): number {
    return [...this.#jobs.values()].filter((job) => job.completed === undefined).length
  }

  add(line: LogLine, node: number): void {
    const { event } = line
    switch (event) {
      case 'job:submitted':
        return this.#onSubmitted(line.job as JobId, node)
      case 'job:offered':
        return this.table.onOffered(line.job as JobId)
      case 'job:leased':
        return this.#onMatched(line.job as JobId)
      case 'job:started':
        return this.#onStarted(line.job as JobId, line['driver'] as PeerId, line.attempt, node)
      case 'job:ended':
        return this.#onEnded(line.job as JobId, line['cause'] as EndCause, node)
      case 'lease:granted':
        return this.#onLeaseGranted(line, node)
      case 'lease:ended':
        return this.#endLease(leaseKey(line, node))
      case 'lease:lapsed':
        return this.#onLeaseExpired(line, node)
      case 'receipt:issued':
        this.#earningsByNode.set(node, (this.#earningsByNode.get(node) ?? 0) + Number(line['amountMicro'] ?? 0))
        return undefined
      case 'member:lost':
        return this.#suspicions.add(line, line.peer ?? '', node)
      case 'gang:decided':
        return this.#onAttemptEnded(line, line.peer ?? '', node)
      case 'job:driver-lost':
        return this.#onAttemptEnded(line, this.#jobs.get(line.job as JobId)?.driver ?? '', node)
      default:
        return undefined
    }
  }

  /** Ends the leases of a node that has stopped. */
  onDown(node: number): void {
    this.#suspicions.onDown(node)
    for (const [key, lease] of this.#leases) if (lease.node === node) this.#endLease(key)
  }

  /** The GPUs of a hung node count as neither online nor utilized. */
  onHang(node: number, hangs: boolean): void {
    for (const lease of this.#leases.values()) {
      if (lease.node !== node) continue
      this.#countLease(lease)
      lease.usableSince = hangs ? Infinity : this.#world.kernel.now
    }
  }

  onPartition(isPartitioned: boolean): void {
    this.#suspicions.onPartition(isPartitioned)
  }

  /** Starts the measured phase, discarding earlier earnings and work. */
  onMeasure(): void {
    this.#earningsByNode.clear()
    this.#timeTotals = addTotals(ZERO_TOTALS, this.#unsettledTotals(), -1)
  }

  /**
   * Records the totals at the end of the run. Running jobs count with their progress so far, and work before the
   * measured phase is excluded. Otherwise a phase that is not much longer than its jobs would count only the jobs that
   * happened to end in it.
   */
  finish(providers: Iterable<number>): void {
    for (const [id, job] of [...this.#jobs]) if (job.completed !== undefined) this.#settle(id)
    const { usefulMs, wastedMs, leasedMs } = addTotals(this.#timeTotals, this.#unsettledTotals())
    const { metrics } = this.#world
    metrics.count('work_useful_ms', Math.max(0, usefulMs))
    metrics.count('work_wasted_ms', Math.max(0, wastedMs))
    metrics.count('work_overhead_ms', Math.max(0, leasedMs - usefulMs - wastedMs))
    for (const lease of this.#leases.values()) this.#countLease(lease)
    this.table.finish()
    for (const node of providers) this.#world.metrics.sample('reward_micro', this.#earningsByNode.get(node) ?? 0)
  }

  #onSubmitted(id: JobId, node: number): void {
    this.#world.metrics.count('offers')
    const { now } = this.#world.kernel
    this.#jobs.set(id, {
      node,
      submittedAt: now,
      measured: this.#world.measuring,
      matched: false,
      starts: 0,
      driver: '',
      leasedMs: 0,
      completed: undefined
    })
  }

  #onMatched(id: JobId): void {
    const job = this.#jobs.get(id)
    if (job === undefined || job.matched) return
    job.matched = true
    if (job.measured) this.#world.metrics.count('offers_matched')
    this.#world.metrics.sample('match_time', this.#world.kernel.now - job.submittedAt)
  }

  #onStarted(id: JobId, driver: PeerId, attempt: number | undefined, node: number): void {
    this.#onMatched(id)
    const job = this.#jobs.get(id)
    if (job === undefined) return
    job.driver = driver
    job.attempt = attempt
    this.table.onStarted(id)
    if (job.interruptedAt !== undefined)
      this.#world.metrics.sample('restart_time', this.#world.kernel.now - job.interruptedAt)
    job.interruptedAt = undefined
    if (job.starts++ === 0) this.#world.metrics.sample('start_time', this.#world.kernel.now - job.submittedAt)
    this.#world.trace(JOB_TRACE_CODES.started, node, job.starts)
  }

  #onEnded(id: JobId, cause: EndCause, node: number): void {
    const job = this.#jobs.get(id)
    if (job === undefined || job.completed !== undefined) return
    const completed = cause === 'succeeded'
    if (this.#world.measuring) this.ends.set(cause, (this.ends.get(cause) ?? 0) + 1)
    const { metrics, kernel } = this.#world
    job.completed = completed
    this.table.onEnded(id, cause)
    metrics.count('jobs_ended')
    if (completed) metrics.count('jobs_completed')
    if (completed) metrics.sample('job_time', kernel.now - job.submittedAt)
    if (job.starts > 0) metrics.sample('job_restarts', job.starts - 1)
    this.#world.trace(JOB_TRACE_CODES.ended, node, completed ? 1 : 0)
    this.#schedule(SETTLE_MS, () => this.#settle(id))
  }

  #settle(id: JobId): void {
    const job = this.#jobs.get(id)
    if (job === undefined || !this.#jobs.delete(id)) return
    const { now } = this.#world.kernel
    for (const lease of this.#leases.values()) if (lease.job === id) job.leasedMs += now - lease.since
    this.#timeTotals = addTotals(this.#timeTotals, {
      ...this.#programs.settle(id, job.completed === true),
      leasedMs: job.leasedMs
    })
  }

  /** The time used by all jobs that have not yet been added to `#timeTotals`. */
  #unsettledTotals(): TimeTotals {
    const { now } = this.#world.kernel
    let sum = ZERO_TOTALS
    for (const [id, { leasedMs }] of this.#jobs) sum = addTotals(sum, { ...this.#programs.workOf(id), leasedMs })
    for (const { job, since } of this.#leases.values())
      if (this.#jobs.has(job)) sum = addTotals(sum, { ...ZERO_TOTALS, leasedMs: now - since })
    return sum
  }

  #onLeaseGranted(line: LogLine, node: number): void {
    const key = leaseKey(line, node)
    if (this.#leases.has(key)) return
    const { metrics, kernel, trace } = this.#world
    metrics.count('assignments')
    const units = (Array.isArray(line['units']) ? (line['units'] as string[]) : []).map((unit) => `${node}/${unit}`)
    const gpus = units.length
    this.#leases.set(key, { job: line.job as JobId, node, gpus, since: kernel.now, usableSince: kernel.now })
    this.#unitsByLease.set(key, units)
    let isDoubleLeased = false
    for (const unit of units) {
      const leases = this.#leasesByUnit.get(unit) ?? new Set()
      isDoubleLeased ||= leases.size > 0
      this.#leasesByUnit.set(unit, leases.add(key))
    }
    if (!isDoubleLeased) return
    metrics.count('double_assignments')
    trace.call(this.#world, JOB_TRACE_CODES.doubled, node, line.epoch ?? 0)
  }

  /** Counts the time since the lease began, or its provider last resumed. */
  #countLease(lease: Lease): void {
    this.table.addLease(lease)
    const requester = this.#jobs.get(lease.job)?.node
    if (requester !== undefined) this.#world.wire?.lease(lease.node, requester, lease.usableSince)
  }

  #endLease(key: string): void {
    const lease = this.#leases.get(key)
    if (lease === undefined) return
    this.#leases.delete(key)
    this.#countLease(lease)
    for (const unit of this.#unitsByLease.get(key) ?? []) {
      const leases = this.#leasesByUnit.get(unit)
      leases?.delete(key)
      if (leases?.size === 0) this.#leasesByUnit.delete(unit)
    }
    this.#unitsByLease.delete(key)
    const job = this.#jobs.get(lease.job)
    if (job !== undefined) job.leasedMs += this.#world.kernel.now - lease.since
  }

  /** Counts a lease expiry. It is a false positive if both sides are online and not partitioned. */
  #onLeaseExpired(line: LogLine, node: number): void {
    this.#world.metrics.count('lease_expiries')
    const requester = this.#jobs.get(line.job as JobId)?.node ?? -1
    if (requester < 0 || this.#nodes.awaySince(requester) >= 0 || this.#world.isCut(node, requester)) return
    this.#world.metrics.count('lease_expiries_false')
  }

  /** `observer` has ended an attempt because of `peer`. */
  #onAttemptEnded(line: LogLine, peer: PeerId, observer: number): void {
    this.#suspicions.add(line, peer, observer)
    const job = this.#jobs.get(line.job as JobId)
    if (job !== undefined && job.attempt === line.attempt)
      job.interruptedAt ??= this.#suspicions.unreachableSince(peer, observer)
  }
}

/**
 * A key for a lease that is unique across providers.
 * @param node the provider
 */
export function leaseKey(line: LogLine, node: number): string {
  return `${node} ${line.job ?? ''}/${line.attempt ?? 0}@${line.epoch ?? 0}`
}

function addTotals(a: TimeTotals, b: TimeTotals, factor = 1): TimeTotals {
  return {
    usefulMs: a.usefulMs + factor * b.usefulMs,
    wastedMs: a.wastedMs + factor * b.wastedMs,
    leasedMs: a.leasedMs + factor * b.leasedMs
  }
}
