import type { ProviderSettings } from '../../../protocol/provider-settings.ts'
import type { Closed, OfferTimes } from '../../core/offering/times.ts'
import { withheldText } from '../../lease/gpus/withheld.ts'
import type { NodeParts } from './parts.ts'
import { CONFIRM_RESTORE_HINT } from '../../core/state/recoveries.ts'
import { isUnconfirmedRestore } from '../../core/disk/restored.ts'
import { diskProblem } from '../../core/disk/unwritable.ts'
import { MIN_OFFERED_DISK_MIB } from './host/disks.ts'
import { whyNotChargeable } from '../hosted/charging.ts'

/** Why a machine is not offered, without details. Shown in other users' machine lists. */
export type NotOfferedCode =
  | 'disabled'
  | 'restored'
  | 'draining'
  | 'price'
  | 'disk-read-only'
  | 'disk-full'
  | 'no-runtime'
  | 'paused'
  | 'hours'
  | 'traffic'
  | 'gpus-withheld'
  | 'pool'

/** Why this machine is not offered, for the user. */
export interface NotOfferedReason {
  /** Empty if the machine is offered. */
  reason: string
  code?: NotOfferedCode
  /** Present during a pause, and outside the machine's hours. */
  closed?: Closed
  /** Whether the owner expects this state, and so needs no notification. */
  isPlanned?: boolean
}

/** The owner's settings that decide whether the machine is offered. */
export interface OwnerSettings {
  /** Whether offering is enabled. */
  wanted: boolean
  /** Whether the machine accepts no new jobs until the owner resumes it. */
  isDraining: boolean
  times: OfferTimes
}

/**
 * Returns the first reason why the machine is not offered. `withheld` lists the GPUs that it has but does not offer
 * now.
 */
export function whyNotOffered(
  { runtimeMissing, diskMib, units, withheld = [], ...price }: ProviderSettings,
  { wanted, isDraining, times }: OwnerSettings,
  {
    clock,
    traffic,
    config,
    poolRole,
    hosting
  }: Pick<NodeParts, 'clock' | 'traffic' | 'config'> & Partial<Pick<NodeParts, 'poolRole' | 'hosting'>>
): NotOfferedReason {
  if (!wanted) return { code: 'disabled', reason: 'offering is disabled; enable it with: swarm provider set --offer' }
  if (isUnconfirmedRestore(config.dataDir))
    return { code: 'restored', reason: `it was restored from a backup; ${CONFIRM_RESTORE_HINT}` }
  if (isDraining)
    return {
      code: 'draining',
      reason: 'it is draining and accepts no new jobs (swarm drain); resume with: swarm provider resume'
    }
  const unchargeable = whyNotChargeable(config, price)
  if (unchargeable !== undefined)
    return { code: 'price', reason: `${unchargeable}; remove the price with: swarm provider set --price 0` }
  const disk = diskProblem(config.dataDir)
  if (disk !== undefined)
    return { code: disk.isReadOnly ? 'disk-read-only' : 'disk-full', reason: `${disk.problem}; ${disk.fix}` }
  if (runtimeMissing !== '') return { code: 'no-runtime', reason: runtimeMissing }
  const nowAt = clock.wallMs()
  const closed = times.closed(nowAt)
  if (closed !== undefined) {
    const isPlanned = closed.by === 'hours'
    return { code: isPlanned ? 'hours' : 'paused', reason: times.reason(closed, nowAt), closed, isPlanned }
  }
  if (traffic.reason !== undefined) return { code: 'traffic', reason: traffic.reason }
  if (units.length === 0 && withheld.length > 0)
    return {
      code: 'gpus-withheld',
      reason: withheld.map(withheldText).join('; '),
      isPlanned: withheld.every(({ ownUse }) => ownUse !== undefined)
    }
  if (diskMib >= MIN_OFFERED_DISK_MIB) {
    const reason = poolRole?.notOffered ?? ''
    return reason === '' ? { reason } : { code: 'pool', reason }
  }
  const reserveNote = config.leaveFreeGib > 0 ? ` beyond the ${config.leaveFreeGib} GiB reserved for you` : ''
  return {
    code: 'disk-full',
    reason: `only ${diskMib} MiB are free on the disk of ${hosting?.host.disks?.full ?? config.dataDir}${reserveNote}; it is offered again once there is enough space`
  }
}
