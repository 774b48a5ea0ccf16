/** The provider's state machine: bids, holds, leases, and the duties of a member and of the lead. */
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
import { Turn } from './turn.ts'
import { emptyLedger } from '../reputation/ledger.ts'
import { reserveForWaiting } from './bidding/reservations.ts'
import { PLACES_TIMER, updatePlaces, watchPlaces } from './bidding/places.ts'
import { noteOwnEpochs } from './lease/hold.ts'
import { emitAccounts, keepVoucher } from './lease/vouchers.ts'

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
      const turn = new Turn(options, state, at, { reputation, origin: input.type === 'message' ? input.origin : '' })
      for (const lease of handle(turn, input)) settle(turn, lease)
      reserveForWaiting(turn)
      watchPlaces(turn, state.live)
      emitAccounts(turn, state.table)
      return turn
    }
  }
}

/** Handles an input, and returns the leases that may now be able to advance. */
function handle(turn: Turn, input: Input): LeaseKey[] {
  switch (input.type) {
    case 'message':
      return receive(turn, input.message, input.via)
    case 'timer':
      if (input.key === ADVERT_TIMER) announce(turn)
      else if (input.key === PLACES_TIMER) updatePlaces(turn)
      else return onTimer(turn, input.key)
      return []
    case 'report':
      return onReport(turn, input.report) ?? []
    case 'command':
      return command(turn, input.command)
    case 'restarted':
      onRestarted(turn)
      return all(turn)
    default:
      return []
  }
}

function receive(turn: Turn, message: Signed<Message>, via: 'gossip' | 'direct'): LeaseKey[] {
  const { body, from } = message
  if (!('job' in body)) return []
  noteOwnEpochs(turn, message)
  const lease = leaseKey(body.job, body.attempt)
  const row = turn.row(lease)
  if (row !== undefined) noteHeard(turn, row, from, body.type)
  if ('voucher' in body && body.voucher !== undefined) keepVoucher(turn, row, from, body.voucher)
  onMessage(turn, message, via)
  if (body.type === 'award') return all(turn)
  // An offer creates no lease, and rarely concerns an existing one.
  return row === undefined && body.type === 'jobOffer' ? [] : [lease]
}

function command(turn: Turn, order: Command): LeaseKey[] {
  if (order.type === 'setProvider') changeSettings(turn, order.settings)
  if (order.type === 'eraseJob') eraseJob(turn, order)
  if (order.type !== 'endLeases') return []
  endLeases(turn, order)
  return all(turn)
}

function all(turn: Turn): LeaseKey[] {
  const { leases, gangs } = turn.state.table
  return [...new Set([...Object.keys(leases), ...Object.keys(gangs)])]
}

/** Advances a lease as far as possible, in lifecycle order. Each step is idempotent. */
function settle(turn: Turn, lease: LeaseKey): void {
  const { leases, gangs } = turn.state.table
  if (leases[lease] === undefined && gangs[lease] === undefined) return
  settleMesh(turn, lease)
  settleWork(turn, lease)
  settleReady(turn, lease)
  settleStart(turn, lease)
  if (turn.row(lease)?.resilient === true) settleTraining(turn, lease)
  else settleExits(turn, lease)
  settleOutcome(turn, lease)
  settleFinish(turn, lease)
}
