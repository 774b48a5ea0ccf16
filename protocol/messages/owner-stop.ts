/** A provider's owner took the machine back. That is neither the job's failure nor the provider's. */
import { ownValue } from '../own-value.ts'
import { type Reason, ReasonCode } from './end.ts'

/** The reason is only the provider's word, so work that was interrupted this often counts it as a loss again. */
export const MAX_OWNER_STOPS = 20

const DETAILS: Readonly<Record<string, string>> = {
  [ReasonCode.reclaimed]: 'its owner took it back to run a job',
  [ReasonCode.paused]: 'its owner paused it',
  [ReasonCode.endedByOwner]: 'its owner ended the job',
  [ReasonCode.gpusIdle]: 'the job left its GPUs idle while others waited, and the owner ends such jobs'
}

/** Whether the owner caused this end, so that it is not reported as a lost provider. */
export function isPreemption(why: Pick<Reason, 'reasonCode'> | undefined): boolean {
  return Object.hasOwn(DETAILS, why?.reasonCode ?? '')
}

/** A job that the owner singled out is not welcome back, so that end counts against the provider like a loss. */
export function isOwnerStop(why: Pick<Reason, 'reasonCode'> | undefined): boolean {
  return isPreemption(why) && why?.reasonCode !== ReasonCode.endedByOwner
}

/** Why a provider ends a lease on its own. */
export function stopReason(reasonCode = ''): Reason {
  const detail = ownValue(DETAILS, reasonCode)
  return detail === undefined ? { detail: 'the provider stopped' } : { detail, reasonCode }
}
