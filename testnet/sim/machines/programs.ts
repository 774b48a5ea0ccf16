/**
 * Simulates the programs of jobs as synchronous work across all members, with checkpoints. If one member stalls, all
 * stall. Work since the last checkpoint is lost when the program restarts or continues without that member.
 */
import { outcomeOf } from '../../../protocol/messages/make.ts'
import type { LeaseKey } from '../../../protocol/effects.ts'
import { EndCause, type JobId, type Outcome, type PeerId } from '../../../protocol/messages/messages.ts'
import type { Recorder } from '../metrics/recorder.ts'
import type { NodeClass } from '../scenario/scenario.ts'
import { exchangeMs, linkBytesPerMs, withExchange } from '../workload/exchange.ts'
import type { JobPlan } from '../workload/jobs.ts'
import type { TrueSpeeds } from '../workload/true-speeds.ts'
import type { WorkHost, ProgramNode } from './work-host.ts'

/** The work of one job. Progress is measured in ms of running time with all planned nodes. */
interface JobWork {
  /** For a total of GPUs: the size of the latest gang. */
  members?: number
  plan: JobPlan
  /** The progress saved in the last checkpoint. */
  savedMs: number
  /** The number of checkpoints written to the job's storage. */
  checkpoints: number
  /** The members that hold the last checkpoint: the lead and one other. */
  holders: PeerId[]
  /** The progress that was discarded and has to be redone. */
  lostMs: number
  /**
   * The relative speed of the most recent members, used to convert work into time. It is 1 unless programs differ in
   * speed.
   */
  pace: number
  current: Program | undefined
}

/** The program of one attempt. */
interface Program {
  work: JobWork
  lease: LeaseKey
  node: ProgramNode
  /** The active members, lead first. */
  members: PeerId[]
  /** The progress at time `since`. `savedMs` is the checkpointed part of it, and `speed` applies from then on. */
  baseMs: number
  savedMs: number
  since: number
  speed: number
  /** The number of programs on its busiest GPU. */
  sharing: number
  /** The members that the program is blocked on. It has been blocked since `waitsSince`. */
  waitsFor: Set<PeerId>
  waitsSince: number
  /** Incremented to invalidate the scheduled completion. */
  version: number
  done: (outcome: Outcome) => void
}

/** Work in ms, summed over all members. */
export interface WorkTotals {
  usefulMs: number
  wastedMs: number
}

/** The amount of work in one reported training step. */
const STEP_MS = 100

const SUCCEEDED = outcomeOf(EndCause.succeeded, '')

export class Programs {
  #host: WorkHost<ProgramNode>
  #metrics: Recorder
  #speeds: TrueSpeeds | undefined
  #workByJob = new Map<JobId, JobWork>()
  #running = new Map<LeaseKey, Program>()
  #byPeer = new Map<PeerId, Set<Program>>()

  /** @param speeds the speed of programs on each node; undefined if they are equally fast everywhere */
  constructor(host: WorkHost<ProgramNode>, metrics: Recorder, speeds?: TrueSpeeds) {
    this.#host = host
    this.#metrics = metrics
    this.#speeds = speeds
  }

  /** Number of programs that run or wait for a member. */
  get running(): number {
    return this.#running.size
  }

  /** Adds a job before it is submitted. */
  add(job: JobId, plan: JobPlan): void {
    this.#workByJob.set(job, { plan, savedMs: 0, checkpoints: 0, holders: [], lostMs: 0, pace: 1, current: undefined })
  }

  isRunning(lease: LeaseKey): boolean {
    return this.#running.has(lease)
  }

  planOf(job: JobId): JobPlan | undefined {
    return this.#workByJob.get(job)?.plan
  }

  /** Starts a program, from the last checkpoint if a member that holds it is online. */
  start(node: ProgramNode, { lease, members }: { lease: LeaseKey; members: PeerId[] }, done: Program['done']): void {
    const job = lease.slice(0, lease.lastIndexOf('/'))
    const work = this.#workByJob.get(job)
    if (work === undefined) return
    if (work.current !== undefined) this.#supersede(work.current)
    this.#dropCheckpointIfLost(work)
    const restoreMs = work.savedMs > 0 ? work.plan.restoreMs : 0
    const program: Program = {
      work,
      lease,
      node,
      members: [node.self, ...members.filter((peer) => peer !== node.self)],
      baseMs: work.savedMs,
      savedMs: work.savedMs,
      since: this.#host.kernel.now + restoreMs,
      speed: 0,
      sharing: 1,
      waitsFor: new Set(),
      waitsSince: 0,
      version: 0,
      done
    }
    work.current = program
    this.#running.set(lease, program)
    for (const peer of program.members) this.#programsOf(peer).add(program)
    for (const peer of program.members) if (this.#host.peer(peer)?.isUp !== true) program.waitsFor.add(peer)
    program.waitsSince = this.#host.kernel.now
    this.#schedule(program)
    this.#slowOthers(program)
    if (work.plan.program === undefined) return
    // A requester learns the speed from two reports: when the work begins, and when it is done.
    this.#host.later(node, restoreMs + 1, () => {
      if (this.#running.get(lease) === program) this.#report(program)
    })
  }

  /** Adds a Ray worker to a running program, which loses no work by that. */
  addMember(lease: LeaseKey, peer: PeerId): void {
    const program = this.#running.get(lease)
    if (program === undefined || program.members.includes(peer) || program.node.hasLost(lease, peer)) return
    this.#rebase(program)
    program.members.push(peer)
    this.#programsOf(peer).add(program)
    this.#schedule(program)
    this.#slowOthers(program)
  }

  /**
   * Called when `actor` closes its tunnel to a member. If `actor` is the lead, the program resumes from the last
   * checkpoint without that member.
   */
  removeMember(lease: LeaseKey, actor: PeerId, peer: PeerId): void {
    const program = this.#running.get(lease)
    if (program === undefined || program.node.self !== actor || !program.members.includes(peer)) return
    const { now } = this.#host.kernel
    this.#rebase(program)
    const { work } = program
    work.lostMs += program.baseMs - program.savedMs
    program.baseMs = program.savedMs
    program.members = program.members.filter((one) => one !== peer)
    this.#programsOf(peer).delete(program)
    program.waitsFor.delete(peer)
    program.since = now + (program.savedMs > 0 ? work.plan.restoreMs : 0)
    program.waitsSince = now
    this.#schedule(program)
  }

  /** Ends a program whose processes were stopped. Its checkpoint stays with the members that have it. */
  stop(lease: LeaseKey, actor: PeerId): void {
    const program = this.#running.get(lease)
    if (program !== undefined && program.node.self === actor) this.#end(program)
  }

  /**
   * Called when a member goes offline or hangs, which blocks the others. If the lead goes offline, the program ends.
   */
  onDown(peer: PeerId, hangs: boolean): void {
    for (const program of [...this.#programsOf(peer)]) {
      if (program.node.self === peer && !hangs) this.#end(program)
      else this.#wait(program, peer)
    }
  }

  /** A hanging member has resumed. */
  onResume(peer: PeerId): void {
    for (const program of this.#programsOf(peer)) {
      if (!program.waitsFor.has(peer)) continue
      this.#rebase(program)
      program.waitsFor.delete(peer)
      program.since = Math.max(program.since, this.#host.kernel.now)
      program.waitsSince = this.#host.kernel.now
      this.#schedule(program)
    }
  }

  /** The number of checkpoints written to the job's storage, or 0 if `lead` is not the program's lead. */
  checkpointsOf(lease: LeaseKey, lead: PeerId): number {
    const program = this.#running.get(lease)
    return program?.node.self !== lead ? 0 : program.work.checkpoints + this.#progress(program).checkpoints
  }

  /** The useful and wasted work of an unfinished job. The useful work may still be lost later. */
  workOf(job: JobId): WorkTotals {
    const work = this.#workByJob.get(job)
    if (work === undefined) return { usefulMs: 0, wastedMs: 0 }
    const nodes = (work.members ?? work.plan.nodes) / work.pace
    const doneMs = work.current === undefined ? work.savedMs : this.#progress(work.current).baseMs
    return { usefulMs: doneMs * nodes, wastedMs: work.lostMs * nodes }
  }

  /** Removes a finished job, and returns its useful and wasted work. */
  settle(job: JobId, completed: boolean): WorkTotals {
    const work = this.#workByJob.get(job)
    if (work === undefined) return { usefulMs: 0, wastedMs: 0 }
    if (work.current !== undefined) this.#end(work.current)
    this.#workByJob.delete(job)
    const { durationMs } = work.plan
    const nodes = (work.members ?? work.plan.nodes) / work.pace
    const usefulMs = completed ? durationMs * nodes : 0
    return { usefulMs, wastedMs: (work.lostMs + (completed ? 0 : work.savedMs)) * nodes }
  }

  /**
   * Ends the program of an earlier attempt. If it is still making progress, two attempts overlap, and a metric counts
   * that.
   */
  #supersede(program: Program): void {
    if (program.node.isUp && program.waitsFor.size === 0) this.#metrics.count('divergent_assignments')
    this.#end(program)
  }

  #dropCheckpointIfLost(work: JobWork): void {
    if (work.savedMs === 0 || work.holders.some((peer) => this.#host.peer(peer)?.isUp === true)) return
    this.#metrics.count('checkpoints_lost')
    work.lostMs += work.savedMs
    work.savedMs = 0
    work.checkpoints = 0
  }

  #wait(program: Program, peer: PeerId): void {
    if (program.waitsFor.size === 0) {
      this.#rebase(program)
      program.waitsSince = this.#host.kernel.now
      program.version++
    }
    program.waitsFor.add(peer)
  }

  #end(program: Program): void {
    this.#rebase(program)
    const { work } = program
    this.#running.delete(program.lease)
    for (const peer of program.members) this.#programsOf(peer).delete(program)
    program.version++
    if (work.current !== program) return
    work.current = undefined
    const isComplete = program.baseMs >= work.plan.durationMs
    work.savedMs = isComplete ? work.plan.durationMs : program.savedMs
    work.lostMs += isComplete ? 0 : program.baseMs - program.savedMs
    work.holders = program.members.slice(0, 2)
    for (const peer of program.members) for (const other of this.#programsOf(peer)) this.#reschedule(other)
  }

  /**
   * Folds the progress since `since` (up to now, or until it blocked) into `baseMs`, so that the speed can be changed.
   */
  #rebase(program: Program): void {
    const { baseMs, savedMs, checkpoints } = this.#progress(program)
    program.baseMs = baseMs
    program.savedMs = savedMs
    program.work.checkpoints += checkpoints
    if (checkpoints > 0) this.#metrics.count('checkpoints', checkpoints)
    program.since = Math.max(program.since, this.#host.kernel.now)
  }

  /** The program's current progress, and the number of checkpoints written after `since`. */
  #progress(program: Program): { baseMs: number; savedMs: number; checkpoints: number } {
    const { work, waitsFor, waitsSince, since, speed, baseMs: startProgressMs } = program
    const { now } = this.#host.kernel
    const elapsedMs = Math.max(0, (waitsFor.size > 0 ? Math.min(waitsSince, now) : now) - since)
    const { durationMs, checkpointEveryMs: every, checkpointMs } = work.plan
    const checkpoints = every > 0 ? Math.floor(elapsedMs / (every + checkpointMs)) : 0
    const workedMs =
      every > 0 ? checkpoints * every + Math.min(elapsedMs - checkpoints * (every + checkpointMs), every) : elapsedMs
    const baseMs = Math.min(durationMs, startProgressMs + workedMs * speed)
    const savedMs = checkpoints > 0 ? Math.min(baseMs, startProgressMs + checkpoints * every * speed) : program.savedMs
    return { baseMs, savedMs, checkpoints }
  }

  #reschedule(program: Program): void {
    // This restarts the checkpoint interval, which a neighbor on another GPU must not do.
    if (program.sharing === this.#sharingFactor(program)) return
    this.#rebase(program)
    program.waitsSince = this.#host.kernel.now
    this.#schedule(program)
  }

  /** Recomputes the program's speed, and schedules its completion. */
  #schedule(program: Program): void {
    const { plan } = program.work
    const version = ++program.version
    program.work.pace = this.#pace(program)
    program.sharing = this.#sharingFactor(program)
    if (plan.isTotal) program.work.members = program.members.length
    program.speed =
      (program.members.length / (program.work.members ?? plan.nodes) / program.sharing) * program.work.pace
    if (program.waitsFor.size > 0) return
    const workMs = (plan.durationMs - program.baseMs) / program.speed
    const { checkpointEveryMs: every, checkpointMs } = plan
    const pauses = every > 0 ? Math.max(0, Math.ceil(workMs / every) - 1) : 0
    const afterMs = program.since - this.#host.kernel.now + workMs + pauses * checkpointMs
    this.#host.later(program.node, Math.ceil(afterMs), () => {
      if (program.version !== version) return
      this.#rebase(program)
      program.baseMs = plan.durationMs
      if (plan.program !== undefined) this.#report(program)
      program.done(SUCCEEDED)
    })
  }

  #report(program: Program): void {
    program.node.reportStep(program.lease, Math.floor(this.#progress(program).baseMs / STEP_MS))
  }

  /** The speed of the slowest member, reduced by the time that members spend exchanging data. */
  #pace({ work, members }: Program): number {
    const { program, exchange } = work.plan
    const speeds = program === undefined ? undefined : this.#speeds
    if (speeds === undefined && exchange === undefined) return 1
    const nodes = members.flatMap((peer) => this.#host.peer(peer)?.index ?? [])
    if (nodes.length === 0) return work.pace
    const pace = speeds === undefined ? 1 : Math.min(...nodes.map((node) => speeds.of(program?.family ?? 0, node)))
    if (exchange === undefined) return pace
    const { scenario, classOf } = this.#host.world
    const bandwidths = nodes.map((node) => linkBytesPerMs(scenario.population[classOf[node] as number] as NodeClass))
    return withExchange(pace, exchange.everyMs, exchangeMs(exchange.bytes, Math.min(...bandwidths), nodes.length))
  }

  /** Slows down other programs that share a unit with this one. */
  #slowOthers(program: Program): void {
    for (const peer of program.members)
      for (const other of this.#programsOf(peer)) if (other !== program) this.#reschedule(other)
  }

  /** The largest number of programs that share a unit with this one on any member. */
  #sharingFactor(program: Program): number {
    let maxSharing = 1
    for (const peer of program.members) {
      const count = this.#programsOf(peer).size
      if (count > 1) maxSharing = Math.max(maxSharing, this.#host.peer(peer)?.sandbox.sharing(program.lease) ?? 1)
    }
    return maxSharing
  }

  #programsOf(peer: PeerId): Set<Program> {
    const existing = this.#byPeer.get(peer)
    if (existing !== undefined) return existing
    const programs = new Set<Program>()
    this.#byPeer.set(peer, programs)
    return programs
  }
}
