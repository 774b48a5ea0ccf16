/**
 * Executes the protocol's work effects on this host. Each lease has a `LeaseWork`, whose reports contain the lease's
 * key and epoch. A restarted node resumes no leases: `recovery.ts` only packs the files that they left.
 */
import { RESTOP_MS } from '../../../protocol/limits.ts'
import type { LeaseKey } from '../../../protocol/effects.ts'
import type { JobId } from '../../../protocol/messages/messages.ts'
import type { WorkEffect, WorkHandler } from '../../network/interpreter/world.ts'
import type { LocalLease } from '../../files/transfer/local.ts'
import { RecentMap } from '../../core/recent-map.ts'
import type { RecentBandwidths } from '../bandwidth/bandwidth.ts'
import { LeaseWork } from './lease-work.ts'
import { attemptOfLease, jobName } from './names.ts'
import type { LeaseInfo } from './parts/context.ts'
import type { WorkOptions } from './parts/options.ts'

const MAX_RECENT_BANDWIDTHS = 256

export interface WorkRuntime extends WorkHandler {
  /** Returns a lease that is being prepared or is running on this host. */
  lease(job: JobId, attempt: number): LocalLease | undefined
  /** Applies the current power limits to the GPUs of running leases. Rejects if a GPU refuses. */
  limitPower(): Promise<void>
  /** Shortens the grace period of all leases: programs that are still saving their work after `withinMs` are killed. */
  limitGrace?(withinMs: number): void
  /** Stops the work of all leases without keeping their output. */
  close(): Promise<void>
}

export function createWork(options: WorkOptions): WorkRuntime {
  const workByLease = new Map<LeaseKey, LeaseWork>()
  const recentBandwidths: RecentBandwidths = new RecentMap(MAX_RECENT_BANDWIDTHS)

  const prepare = (effect: Extract<WorkEffect, { type: 'prepareWork' }>): void => {
    if (workByLease.has(effect.lease)) return
    const name = jobName(options.self, effect.job, effect.attempt)
    const ray = options.ray(effect.lease, (event) => work.onRay(event), effect.python)
    const info = (): LeaseInfo | undefined => options.leaseInfo(effect.lease)
    const work: LeaseWork = new LeaseWork({ ...options, ray, effect, name, info, recentBandwidths })
    workByLease.set(effect.lease, work)
    options.onLeaseCount?.(workByLease.size)
    work.prepare()
  }
  const stop = (effect: Extract<WorkEffect, { type: 'stopWork' }>): void => {
    const work = workByLease.get(effect.lease)
    if (work === undefined || work.epoch !== effect.epoch) return stopUnknown(options, effect)
    if (effect.lost !== undefined) {
      work.parts.program.lost(effect.lost)
      work.parts.saving.barrier?.leave(effect.lost)
    }
    if (effect.kill === true) work.skipSigterm()
    if (effect.withinMs !== undefined) work.setUnpaidDeadline(effect.withinMs)
    const { graceMs, afterLead = false, afterMember, goesOn = false } = effect
    // How the program may save its work before it is killed. With `goesOn`, a later attempt may resume from it.
    const graceOptions = graceMs && {
      graceMs: Math.min(graceMs, options.maxGraceMs ?? Infinity),
      afterLead,
      afterMember,
      goesOn
    }
    void work.stop(effect.pack, graceOptions || undefined).then(
      () => {
        if (workByLease.get(effect.lease) === work) workByLease.delete(effect.lease)
        options.onLeaseCount?.(workByLease.size)
      },
      // Retry a failed stop. The protocol retries stopping a lease, but not units that are only reserved.
      () => void setTimeout(() => workByLease.get(effect.lease) === work && stop(effect), RESTOP_MS).unref()
    )
  }
  return {
    handle(effect) {
      if (effect.type === 'prepareWork') return prepare(effect)
      if (effect.type === 'stopWork') return stop(effect)
      const work = workByLease.get(effect.lease)
      if (work?.epoch === effect.epoch) work.handle(effect)
    },
    lease: (job, attempt) => workByLease.get(`${job}/${attempt}`)?.parts,
    async limitPower() {
      await Promise.all([...workByLease.values()].map((work) => work.limitPower()))
    },
    limitGrace(withinMs) {
      for (const work of workByLease.values()) work.limitGrace(withinMs)
    },
    async close() {
      await Promise.all([...workByLease.values()].map((work) => work.stop(false).catch(() => {})))
    }
  }
}

/** Handles a stop for a lease that never existed here, or that was cleaned up after a restart. */
function stopUnknown(
  { self, privileged, report, emit }: WorkOptions,
  { lease, epoch }: Extract<WorkEffect, { type: 'stopWork' }>
): void {
  const { job, attempt } = attemptOfLease(lease)
  privileged.destroy(jobName(self, job, attempt)).then(
    () => report({ type: 'stopped', lease, epoch, output: undefined, log: undefined }),
    (error: unknown) => emit({ event: 'work:stop-failed', lease, epoch, reason: (error as Error).message })
  )
}
