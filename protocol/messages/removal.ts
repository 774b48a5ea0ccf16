/** Why work ends when a managed network removes a peer. */
import { type Reason, ReasonCode } from './end.ts'

export const PROVIDER_REMOVED: Reason = Object.freeze({
  detail: 'it was removed from the network',
  reasonCode: ReasonCode.providerRemoved
})

export const REQUESTER_REMOVED: Reason = Object.freeze({
  detail: 'the machine that submitted it was removed from the network',
  reasonCode: ReasonCode.requesterRemoved
})
