/**
 * A central scheduler, as a baseline for Swarm. It gets the same jobs, programs and churn, and is measured by the same
 * code. It is ideal: it learns of a crash at once, sends no messages, and starts a job in no time.
 */
import { EndCause, type JobId } from '../../../protocol/messages/messages.ts'
import { drawRoles } from '../machines/adversaries.ts'
import { DeferredActions } from '../machines/deferred-actions.ts'
import { JOB_TRACE_CODES, JobMetrics } from '../machines/job-metrics.ts'
import { type JobRequest, JobSource } from '../machines/job-source.ts'
import { peerName } from '../machines/peers.ts'
import { Programs } from '../machines/programs.ts'
import type { ProgramNode } from '../machines/work-host.ts'
import { JOB_METRICS } from '../metrics/metrics.ts'
import type { Part, World } from '../part.ts'
import type { Change, Request } from '../scenario/modules.ts'
import { gpusByNode, type JobRow } from '../workload/job-row.ts'
import type { JobPlan } from '../workload/jobs.ts'
import { addGpus, type Allocation, type Demand, jobsToStart, nodesWith } from './policy.ts'
import { LOST_ALL_MS } from '../../../protocol/limits.ts'

interface Job extends Demand {
  id: JobId
  plan: JobPlan
  requester: number
  attempt: number
}

export class CentralPart implements Part {
  readonly name = 'central'
  readonly kinds = 1
  readonly kindNames = ['later']
  readonly factNames = JOB_TRACE_CODES
  readonly metrics = JOB_METRICS
  #policy: 'fifo' | 'easy'
  #world!: World
  #deferred!: DeferredActions
  #source!: JobSource
  #programs!: Programs
  #jobMetrics!: JobMetrics
  #gpus: number[] = []
  /** When each node last joined, left, hung or resumed. */
  #changedAt: number[] = []
  /** In order of arrival. */
  #queue: Job[] = []
  #running = new Map<Job, Allocation>()

  constructor(policy: 'fifo' | 'easy') {
    this.#policy = policy
  }

  start(world: World, firstKind: number): void {
    this.#world = world
    this.#gpus = gpusByNode(world.scenario)
    this.#deferred = new DeferredActions(world.kernel, firstKind)
    this.#source = new JobSource(world, drawRoles(world))
    const peer = (id: string): ProgramNode | undefined => {
      const node = this.#programNode(Number.parseInt(id.slice(1), 10))
      return node.self === id ? node : undefined
    }
    const later = (_: ProgramNode, afterMs: number, callback: () => void): void => this.#later(afterMs, callback)
    this.#programs = new Programs({ kernel: world.kernel, world, peer, later }, world.metrics, this.#source.speeds)
    const nodes = { nodeOf: Number, awaySince: (node: number) => this.#changedAt[node] ?? -1 }
    this.#jobMetrics = new JobMetrics(world, this.#programs, nodes, (ms, then) => this.#later(ms, then))
    this.#awaitArrival()
  }

  handle(_kind: number, _node: number, action: number): void {
    this.#deferred.fire(action)
  }

  onChange(node: number, change: Change): void {
    const { self } = this.#programNode(node)
    const { now } = this.#world.kernel
    this.#changedAt[node] = now
    if (change === 'hang' || change === 'resume') this.#jobMetrics.onHang(node, change === 'hang')
    if (change === 'resume') this.#programs.onResume(self)
    if (change === 'leave' || change === 'crash') this.#giveUp(node)
    if (change === 'hang') {
      this.#programs.onDown(self, true)
      // As patient as Swarm, or a short hang would cost the baseline a job's progress.
      this.#later(LOST_ALL_MS, () => {
        if (this.#changedAt[node] === now) this.#giveUp(node)
      })
    } else this.#startJobsSoon()
  }

  onMeasure(): void {
    this.#jobMetrics.onMeasure()
  }

  request(request: Request): boolean {
    return request.kind === 'job' && this.#submit(request)
  }

  finish(): void {
    this.#jobMetrics.finish([])
  }

  ends(): ReadonlyMap<string, number> {
    return this.#jobMetrics.ends
  }

  jobs(): JobRow[] {
    return this.#jobMetrics.table.rows
  }

  /** The jobs of a lost node return to their places in the queue, if they can restart. */
  #giveUp(node: number): void {
    for (const [job, { members }] of this.#running) {
      if (!members.includes(node)) continue
      this.#log('gang:decided', job, node)
      this.#release(job)
      this.#log('job:offered', job)
      if (job.plan.minNodes === 0) this.#end(job, EndCause.providerLost)
      else this.#queue = [...this.#queue, job].sort((a, b) => a.plan.number - b.plan.number)
      this.#startJobsSoon()
    }
  }

  /** Waits for the other nodes that change in the same moment. */
  #startJobsSoon(): void {
    this.#later(1, () => this.#startJobs())
  }

  #awaitArrival(): void {
    const atMs = this.#source.nextArrival()
    if (atMs === undefined) return
    this.#later(atMs - this.#world.kernel.now, () => {
      this.#submit()
      this.#awaitArrival()
    })
  }

  #submit(request?: JobRequest): boolean {
    const { plan, node: requester } = this.#source.draw(request)
    const id = this.#world.online[requester] === 1 ? String(plan.number) : undefined
    this.#jobMetrics.table.add(id, plan, requester)
    if (id === undefined) return false
    const { nodes, gpus, durationMs, limitMs: estimateMs = durationMs } = plan
    const job: Job = { id, plan, requester, attempt: 0, nodes, gpus, estimateMs }
    this.#programs.add(id, plan)
    this.#log('job:submitted', job)
    if (nodesWith(this.#gpus, gpus).length < nodes) {
      this.#end(job, EndCause.noProvider)
      return true
    }
    this.#queue.push(job)
    this.#later(plan.waitMs, () => {
      if (job.attempt > 0) return
      this.#end(job, EndCause.noProvider)
      this.#startJobs()
    })
    this.#startJobs()
    return true
  }

  #startJobs(): void {
    if (this.#queue.length === 0) return
    const { online, kernel } = this.#world
    const running = [...this.#running.values()]
    const free = this.#gpus.map((gpus, node) => (online[node] === 1 ? gpus : 0))
    for (const { members, gpus } of running) addGpus(free, members, -gpus)
    const started = jobsToStart(this.#policy, this.#queue, { nowMs: kernel.now, free, running })
    this.#queue = this.#queue.filter((job) => !started.has(job))
    for (const [job, allocation] of started) this.#run(job, allocation)
  }

  #run(job: Job, allocation: Allocation): void {
    job.attempt++
    this.#running.set(job, allocation)
    for (const node of allocation.members) this.#log('lease:granted', job, node)
    this.#log('job:started', job)
    const finish = (cause: EndCause): void => {
      if (this.#running.get(job) !== allocation) return
      this.#release(job)
      this.#end(job, cause)
      // Wait for the other jobs that end in the same moment.
      this.#later(0, () => this.#startJobs())
    }
    const members = allocation.members.map((node) => this.#programNode(node))
    const program = { lease: leaseOf(job), members: members.map(({ self }) => self) }
    this.#programs.start(members[0] as ProgramNode, program, ({ cause }) => finish(cause))
    if (job.plan.limitMs !== undefined) this.#later(job.plan.limitMs, () => finish(EndCause.termOver))
  }

  #release(job: Job): void {
    for (const node of this.#running.get(job)?.members ?? []) {
      this.#programs.stop(leaseOf(job), this.#programNode(node).self)
      this.#log('lease:ended', job, node)
    }
    this.#running.delete(job)
  }

  #end(job: Job, cause: EndCause): void {
    this.#queue = this.#queue.filter((other) => other !== job)
    this.#log('job:ended', job, job.requester, cause)
  }

  /** Gives the metrics the line that a node would write. */
  #log(event: string, { id: job, attempt, requester }: Job, node = requester, cause?: EndCause): void {
    const { now } = this.#world.kernel
    this.#jobMetrics.add(
      { t: now, mono: now, node: String(node), peer: String(node), event, job, attempt, cause },
      node
    )
    this.#world.note(node, () => `${event} job=${job}`)
  }

  #programNode(index: number): ProgramNode {
    const { identity, online } = this.#world
    const self = peerName(index, identity[index] as number)
    return {
      index,
      self,
      isUp: online[index] === 1,
      sandbox: { sharing: () => 1 },
      hasLost: () => false,
      reportStep: () => {}
    }
  }

  #later(afterMs: number, callback: () => void): void {
    this.#deferred.schedule(afterMs, undefined, callback)
  }
}

function leaseOf({ id, attempt }: Job): string {
  return `${id}/${attempt}`
}
