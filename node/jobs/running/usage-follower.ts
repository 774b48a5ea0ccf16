/**
 * Collects utilization from the members of this node's jobs, for `swarm job show`, the history and idle GPU warnings.
 */
import { setTimeout as delay } from 'node:timers/promises'
import type { Report } from '../../../protocol/inputs.ts'
import type { JobId, PeerId } from '../../../protocol/messages/messages.ts'
import type { PeerState } from '../../../protocol/peer.ts'
import type { Clock } from '../../core/clock.ts'
import type { EventLog, LogEvent } from '../../core/events/events.ts'
import type { TransferClient } from '../../files/transfer/client.ts'
import type { JobFiles } from '../../files/transfer/job-files.ts'
import { findIdle, type GpuMember, type Idle } from '../../core/usage/idle.ts'
import { usageForHistory, ReportedUsage } from '../../core/usage/told.ts'
import type { MemberUsage } from '../../core/usage/view.ts'
import type { IdleReason } from '../../core/usage/idle-reason.ts'

const RETRY_MS = 1000
const MAX_RETRY_MS = 60_000
/** How long after an attempt's end to wait for its members' final reports. */
const GRACE_MS = 10_000

export interface UsageFollowerOptions {
  client: Pick<TransferClient, 'followUsage'>
  events: Pick<EventLog, 'subscribe' | 'emit'>
  files: Pick<JobFiles, 'get' | 'save'>
  stateOf: () => PeerState
  clock: Clock
  report: (report: Extract<Report, { type: 'stepsMeasured' }>) => void
}

interface Attempt {
  attempt: number
  reported: Map<PeerId, ReportedUsage>
  /** The idle reasons that have already been emitted as events. */
  reasons: Set<IdleReason>
  stop: AbortController
  /** The members that are being followed. */
  streams: Map<PeerId, Promise<void>>
}

export class UsageFollower {
  #options: UsageFollowerOptions
  /** The last attempt of each job. */
  #attempts = new Map<JobId, Attempt>()
  #unsubscribe: () => void

  constructor(options: UsageFollowerOptions) {
    this.#options = options
    this.#unsubscribe = options.events.subscribe((event) => this.#onEvent(event))
  }

  stop(): void {
    this.#unsubscribe()
    for (const { stop } of this.#attempts.values()) stop.abort()
  }

  /** The latest usage of an attempt's members. Undefined if none has reported. */
  latest(job: JobId, attempt: number): MemberUsage[] | undefined {
    const followed = this.#attempts.get(job)
    const usage = followed?.attempt === attempt ? usageOf(followed) : []
    return usage.length === 0 ? undefined : usage
  }

  /** Returns details while GPUs of a running attempt have been idle for minutes, and undefined otherwise. */
  idle(job: JobId, attempt: number): Idle | undefined {
    const followed = this.#attempts.get(job)
    const { startedAt, lost } = this.#options.stateOf().requester.jobs[job]?.gangs[attempt] ?? {}
    if (followed?.attempt !== attempt || followed.stop.signal.aborted || startedAt === undefined) return undefined
    const now = this.#options.clock.wallMs()
    return findIdle(
      [...followed.reported].flatMap(([peer, reported]): GpuMember[] => {
        const idleMs = lost?.[peer] === undefined ? reported.idleMs(startedAt, now) : undefined
        return idleMs === undefined ? [] : [{ peer, idleMs, meters: reported.meters(), dataPct: reported.dataPct }]
      })
    )
  }

  #onEvent({ event, job, attempt, peer }: LogEvent): void {
    if (job === undefined) return
    if ((event === 'job:committed' || event === 'job:resumed') && attempt !== undefined) this.#begin(job, attempt)
    if (event === 'job:member-joined' && peer !== undefined) this.#add(job, peer)
    if (event === 'job:ended') void this.#end(job).catch(() => {})
  }

  #begin(job: JobId, attempt: number): void {
    const previous = this.#attempts.get(job)
    if (previous?.attempt === attempt) return
    previous?.stop.abort()
    const members = this.#options.stateOf().requester.jobs[job]?.gangs[attempt]?.members ?? []
    const followed: Attempt = {
      attempt,
      reported: new Map(),
      reasons: new Set(),
      stop: new AbortController(),
      streams: new Map()
    }
    this.#attempts.set(job, followed)
    for (const { peer } of members) this.#add(job, peer)
  }

  #add(job: JobId, peer: PeerId): void {
    const followed = this.#attempts.get(job)
    if (followed === undefined || followed.streams.has(peer)) return
    const stream = this.#follow(job, followed, peer).finally(() => followed.streams.delete(peer))
    followed.streams.set(peer, stream)
  }

  async #follow(job: JobId, followed: Attempt, member: PeerId): Promise<void> {
    const { client, clock } = this.#options
    const { signal } = followed.stop
    for (let tries = 0; !signal.aborted; tries++) {
      try {
        // Each new stream starts with the member's full history.
        const reported = new ReportedUsage()
        for await (const update of client.followUsage(member, job, followed.attempt, signal)) {
          tries = 0
          reported.add(update, clock.wallMs())
          followed.reported.set(member, reported)
          this.#warnIfIdle(job, followed)
          this.#reportStepTime(job, followed.attempt, member, reported)
        }
        if (followed.reported.has(member)) return
      } catch {
        // The loop tries again.
      }
      await delay(Math.min(MAX_RETRY_MS, RETRY_MS * 2 ** tries), undefined, { signal }).catch(() => {})
    }
  }

  #reportStepTime(job: JobId, attempt: number, peer: PeerId, { stepTimes }: ReportedUsage): void {
    // With pipeline parallelism, stages do different work, so their step times do not reflect their providers' speed.
    if (stepTimes === undefined || stepTimes.strategy === 'pipeline') return
    const { total, medianComputeMs: computeMs } = stepTimes
    this.#options.report({ type: 'stepsMeasured', job, attempt, peer, step: total.steps, computeMs })
  }

  /** Reports each reason once, since some programs idle repeatedly. */
  #warnIfIdle(job: JobId, followed: Attempt): void {
    const { attempt, reasons } = followed
    const idle = this.idle(job, attempt)
    if (idle === undefined || reasons.has(idle.reason)) return
    reasons.add(idle.reason)
    this.#options.events.emit({ event: 'job:gpus-idle', job, attempt, ...idle })
  }

  /** Saves a summary in the job's record, after a short wait for the members' final reports. */
  async #end(job: JobId): Promise<void> {
    const { files } = this.#options
    const followed = this.#attempts.get(job)
    if (followed === undefined) return
    const graceTimer = setTimeout(() => followed.stop.abort(), GRACE_MS)
    await Promise.all(followed.streams.values())
    clearTimeout(graceTimer)
    const record = files.get(job)
    const usage = usageOf(followed)
    if (record !== undefined && usage.length > 0) await files.save({ ...record, usage: usageForHistory(usage) })
    if (this.#attempts.get(job) === followed) this.#attempts.delete(job)
  }
}

function usageOf({ reported }: Attempt): MemberUsage[] {
  return [...reported].map(([peer, usage]) => ({
    peer,
    meters: usage.meters(),
    ...(usage.stepTimes && { stepTimes: usage.stepTimes })
  }))
}
