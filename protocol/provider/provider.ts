/**
 * The provider's state machine: bids, holds (short reservations of units), leases, and the duties of a member and of
 * the lead.
 */
import type { LeaseKey } from '../effects.ts'
import type { Command, Input } from '../inputs.ts'
import type { Decision, Moment, PeerOptions } from '../state-machine.ts'
import type { Message, Signed } from '../messages/messages.ts'
import { noteHeard } from './gang/heartbeat.ts'
import { settleExits } from './gang/exits.ts'
import { settleFinish } from './gang/finish.ts'
import { settleTraining } from './gang/verdict.ts'
import { settleOutcome, settleStart } from './gang/gang.ts'
import { settleMesh } from './lease/mesh.ts'
import { settleReady, settleWork } from './lease/start.ts'
import { ADVERT_TIMER, announce, changeSettings } from './bidding/advert.ts'
import { apply } from './apply.ts'
import type { ProviderRecord } from './record.ts'
import { eraseJob } from './erase.ts'
import { endLeases } from './release.ts'
import { onRestarted } from './restart.ts'
import { onMessage } from './route-message.ts'
import { onReport } from './route-report.ts'
import { onTimer } from './route-timer.ts'
import { initialState, leaseKey, type ProviderState, type ProviderTable } from './state.ts'
import { Transition } from './transition.ts'
import { emptyLedger } from '../reputation/ledger.ts'
import { reserveForWaiting } from './bidding/reservations.ts'
import { QUEUE_POSITIONS_TIMER, sendQueuePositions, watchQueuePositions } from './bidding/places.ts'
import { noteGpusInUse } from './bidding/gpu-limit.ts'
import { noteOwnEpochs } from './lease/hold.ts'
import { emitAccounts, keepVoucher } from './lease/vouchers.ts'
import { reclaim, settleReclaims } from './reclaim/reclaim.ts'
import { dropRefused, refuseJob } from './reclaim/refuse.ts'

export type { ProviderRecord, ProviderState, ProviderTable }

/** `at.rng` generates the mesh's preshared keys and the Ray token, so it must be unpredictable on a real node. */
export function createProvider(options: PeerOptions) {
  return {
    initial: initialState,
    apply,
    decide(
      state: ProviderState,
      input: Input,
      at: Moment,
      reputation = emptyLedger()
    ): Decision<ProviderState, ProviderRecord> {
      const transition = new Transition(options, state, at, {
        reputation,
        origin: input.type === 'message' ? input.origin : ''
      })
      for (const lease of handle(transition, input)) settle(transition, lease)
      settleReclaims(transition)
      reserveForWaiting(transition)
      watchQueuePositions(transition, state.live)
      emitAccounts(transition, state.table)
      return transition
    }
  }
}

/** Handles an input, and returns the leases that may now be able to advance. */
function handle(transition: Transition, input: Input): LeaseKey[] {
  switch (input.type) {
    case 'message':
      return receive(transition, input.message, input.via)
    case 'timer':
      if (input.key === ADVERT_TIMER) announce(transition)
      else if (input.key === QUEUE_POSITIONS_TIMER) sendQueuePositions(transition)
      else return onTimer(transition, input.key)
      return []
    case 'report':
      return onReport(transition, input.report) ?? []
    case 'command':
      return onCommand(transition, input.command)
    case 'restarted':
      onRestarted(transition)
      return allLeaseKeys(transition)
    default:
      return []
  }
}

function receive(transition: Transition, message: Signed<Message>, via: 'gossip' | 'direct'): LeaseKey[] {
  const { body, from } = message
  noteGpusInUse(transition, message)
  if (!('job' in body)) return []
  noteOwnEpochs(transition, message)
  const lease = leaseKey(body.job, body.attempt)
  const row = transition.row(lease)
  if (row !== undefined) noteHeard(transition, row, from, body.type)
  if ('voucher' in body && body.voucher !== undefined) keepVoucher(transition, row, from, body.voucher)
  onMessage(transition, message, via)
  if (body.type === 'award') return allLeaseKeys(transition)
  // An offer creates no lease, and rarely concerns an existing one.
  return row === undefined && body.type === 'jobOffer' ? [] : [lease]
}

function onCommand(transition: Transition, request: Command): LeaseKey[] {
  if (request.type === 'setProvider') {
    changeSettings(transition, request.settings)
    dropRefused(transition)
  }
  if (request.type === 'eraseJob') eraseJob(transition, request)
  if (request.type === 'refuseJob') refuseJob(transition, request.job)
  if (request.type === 'reclaim') reclaim(transition, request.job)
  else if (request.type === 'endLeases') endLeases(transition, request)
  else return []
  return allLeaseKeys(transition)
}

function allLeaseKeys(transition: Transition): LeaseKey[] {
  const { leases, gangs } = transition.state.table
  return [...new Set([...Object.keys(leases), ...Object.keys(gangs)])]
}

/** Advances a lease as far as possible, in lifecycle order. Each step is idempotent. */
function settle(transition: Transition, lease: LeaseKey): void {
  const { leases, gangs } = transition.state.table
  if (leases[lease] === undefined && gangs[lease] === undefined) return
  settleMesh(transition, lease)
  settleWork(transition, lease)
  settleReady(transition, lease)
  settleStart(transition, lease)
  if (transition.row(lease)?.resilient === true) settleTraining(transition, lease)
  else settleExits(transition, lease)
  settleOutcome(transition, lease)
  settleFinish(transition, lease)
}
