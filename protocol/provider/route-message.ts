/**
 * Finds the handler for a message. Messages about unknown leases and gangs are dropped, or refused if the sender waits
 * for an answer.
 */
import type { Message, MessageOf, MessageType, Signed } from '../messages/messages.ts'
import { EndCause, RefusalCode } from '../messages/messages.ts'
import { onHeartbeat } from './gang/heartbeat.ts'
import { onCopyAck, onResult } from './gang/copy.ts'
import { onRenewAsk, onStatusAsk } from './gang/delegate.ts'
import { onExited } from './gang/exits.ts'
import { onFinish, onLeaseEnd, onResultAck } from './gang/finish.ts'
import { onReady, onWithdraw } from './gang/gang.ts'
import { onMembers } from './gang/losses.ts'
import { onTunnelAnswer, onTunnelOffer } from './lease/mesh.ts'
import { onStarted, onWithdrawn } from './lease/start.ts'
import { onCommit } from './lease/commit.ts'
import { endLease, onLeaseEndAck } from './lease/ending.ts'
import { onAward } from './lease/hold.ts'
import { onIntroductionShown, onIntroductionUsed } from './introductions.ts'
import { onJobOffer } from './bidding/offer.ts'
import { onPoolDemand, onPoolOffer, onPoolStatusAsk } from './bidding/pool.ts'
import { onRelease } from './release.ts'
import { onAskRefused, onLeaseRenew } from './lease/renewal.ts'
import { type Gang, type LeaseRow, leaseKey } from './state.ts'
import { LeasePhase } from './lease-phases.ts'
import type { Transition } from './transition.ts'
import { onFreeRefused } from './bidding/reservations.ts'
import { refusal } from '../messages/make.ts'
import { onSyncStatus } from './lease/sync.ts'
import { onTermAsk } from './lease/term.ts'
import { onAmendment } from './gang/amendment.ts'
import { noteGone } from './gang/outage.ts'

/** Passes a message to its handler. Messages that are not for a provider are ignored. */
export function onMessage(transition: Transition, message: Signed<Message>, via: 'gossip' | 'direct'): void {
  const { body } = message
  const onOffer = transition.state.live.settings?.pool === undefined ? onJobOffer : onPoolOffer
  if (body.type === 'jobOffer') return onOffer(transition, message as MessageOf<'jobOffer'>, via)
  if (!('job' in body)) return
  if (body.type === 'refusal' && (body.of === 'free' || body.of === 'bid'))
    return onFreeRefused(transition, message as MessageOf<'refusal'>)
  const lease = leaseKey(body.job, body.attempt)
  const row = transition.row(lease)
  const optionalLeaseHandler = handlerIn(OPTIONAL_LEASE_HANDLERS, body.type)
  if (optionalLeaseHandler !== undefined) return optionalLeaseHandler(transition, row, message)
  const rowHandler = handlerIn(LEASE_HANDLERS, body.type)
  if (rowHandler !== undefined)
    return row === undefined ? dropUnknown(transition, message) : rowHandler(transition, row, message)
  const gangHandler = handlerIn(GANG_HANDLERS, body.type)
  const gang = transition.gang(lease)
  if (gangHandler !== undefined)
    return gang === undefined ? dropUnknown(transition, message) : gangHandler(transition, gang, message)
}

type Handlers<A> = { readonly [T in MessageType]?: (transition: Transition, subject: A, message: MessageOf<T>) => void }

/** The cast is safe, because a handler in these tables only gets messages of its own type. */
function handlerIn<A>(handlers: Handlers<A>, type: MessageType) {
  return handlers[type] as ((transition: Transition, subject: A, message: Signed<Message>) => void) | undefined
}

/** Messages that are answered even if the lease is unknown. */
const OPTIONAL_LEASE_HANDLERS: Handlers<LeaseRow | undefined> = Object.freeze({
  award: (transition, _, message) => onAward(transition, message),
  commit(transition, row, message) {
    const isLeased = row?.commit !== undefined && row.requester === message.from
    return isLeased && message.body.amendment !== undefined
      ? onAmendment(transition, row, message)
      : onCommit(transition, message)
  },
  poolDemand: (transition, _, message) => onPoolDemand(transition, message),
  release: onRelease,
  renewAsk: onRenewAsk,
  statusAsk: (transition, row, message) =>
    message.body.poolProvider === undefined
      ? onStatusAsk(transition, row, message)
      : onPoolStatusAsk(transition, message),
  resultAck: (transition, _, message) => routeResultAck(transition, message),
  introductionShown: (transition, _, message) => onIntroductionShown(transition, message),
  introductionUsed: (transition, _, message) => onIntroductionUsed(transition, message)
})

/** Messages about a lease of this provider. */
const LEASE_HANDLERS: Handlers<LeaseRow> = Object.freeze({
  tunnelOffer: onTunnelOffer,
  tunnelAnswer: onTunnelAnswer,
  started: onStarted,
  heartbeat: onHeartbeat,
  members: onMembers,
  syncStatus: onSyncStatus,
  leaseRenew: onLeaseRenew,
  termAsk: onTermAsk,
  finish: onFinish,
  leaseEndAck: onLeaseEndAck,
  result: onResult,
  withdrawn: (transition, row, { from }) => onWithdrawn(transition, row, from),
  refusal: onRefusal
})

/** Messages to the lead of a gang. */
const GANG_HANDLERS: Handlers<Gang> = Object.freeze({
  ready: onReady,
  exited: onExited,
  withdraw: onWithdraw,
  leaseEnd: onLeaseEnd
})

function routeResultAck(transition: Transition, { from, body }: MessageOf<'resultAck'>): void {
  const lease = leaseKey(body.job, body.attempt)
  const gang = transition.gang(lease)
  const copy = transition.state.table.copies[lease]
  if (gang !== undefined) onResultAck(transition, gang, from)
  else if (copy !== undefined) onCopyAck(transition, copy, from)
}

/**
 * Handles a Refusal. If a peer refuses to renew the lease (RenewAsk), the next peer is asked. If the lead (`driver`)
 * refuses a Withdraw, it does not know the attempt and has started nothing, so the lease ends.
 */
function onRefusal(transition: Transition, row: LeaseRow, { from, body }: MessageOf<'refusal'>): void {
  if (body.of === 'heartbeat') noteGone(transition, row, from)
  if (body.of === 'renewAsk') onAskRefused(transition, row, from)
  if (body.of !== 'withdraw' || row.phase !== LeasePhase.withdrawing || from !== row.commit?.driver) return
  endLease(transition, row, EndCause.notStarted, `the driver’s member refused the Withdraw: ${body.code}`)
}

function dropUnknown(transition: Transition, { from, body }: Signed<Message>): void {
  if (!('job' in body)) return
  // The sender of a heartbeat would take silence for an outage, and wait.
  const isAwaited = body.type === 'heartbeat' && body.count > 0
  if (body.type === 'withdraw' || isAwaited)
    transition.send(from, refusal(body.type, body, { code: RefusalCode.unknown, field: 'job' }))
  transition.drop(from, body, 'no such lease here', { attempt: body.attempt })
}
