/**
 * Combines the requester and provider state machines into one peer, and routes each input to either or both. All
 * records of a transition are journaled in order as one batch.
 */
import { bookRecords, type DoubleLeasesRecorded } from './booked.ts'
import { apply as applyProvider } from './provider/apply.ts'
import { createProvider, type ProviderRecord, type ProviderState } from './provider/provider.ts'
import type { Effect } from './effects.ts'
import type { Command, Input, Report } from './inputs.ts'
import type { Decision, StateMachine, Moment, PeerOptions } from './state-machine.ts'
import type { Message, MessageType } from './messages/messages.ts'
import { replayedRecords } from './replayed.ts'
import { applyAllRequester } from './requester/apply.ts'
import type { RequesterRecord } from './requester/records.ts'
import type { RequesterOptions } from './requester/options.ts'
import { createRequester } from './requester/requester.ts'
import { initialRequester, type RequesterState } from './requester/state.ts'
import { initialState } from './provider/state.ts'
import { emptyLedger, type Ledger } from './reputation/ledger.ts'

export interface PeerState {
  requester: RequesterState
  provider: ProviderState
  /** The reputation ledger, derived from the journal's receipts. The name `standing` is part of the snapshot format. */
  standing: Ledger
}

/** The types of the requester's records begin with `requester/`. */
export type PeerRecord = RequesterRecord | ProviderRecord | DoubleLeasesRecorded

export type PeerStateMachineOptions = PeerOptions & RequesterOptions

type Role = 'requester' | 'provider'
type Target = Role | 'both' | 'nobody'

/** The messages that a provider sends and that can be refused. Their Refusals go to the provider. */
const PROVIDER_REQUESTS: readonly string[] = ['heartbeat', 'bid', 'renewAsk', 'withdraw', 'free']

/**
 * Which state machine handles each message type. `either:X` goes to whichever knows the job, and to X if neither does.
 * A Refusal goes to the one that sent the refused request.
 */
const ROUTES: Readonly<Record<MessageType, Role | 'nobody' | 'refusal' | `either:${Role}`>> = Object.freeze({
  resourceAdvert: 'nobody',
  jobOffer: 'provider',
  bid: 'requester',
  refusal: 'refusal',
  free: 'requester',
  poolStatus: 'requester',
  poolDemand: 'provider',
  introduction: 'requester',
  introductionShown: 'provider',
  introductionUsed: 'provider',
  award: 'provider',
  leaseGrant: 'requester',
  commit: 'provider',
  lease: 'requester',
  tunnelOffer: 'provider',
  tunnelAnswer: 'provider',
  ready: 'provider',
  withdraw: 'provider',
  withdrawn: 'either:provider',
  started: 'either:provider',
  heartbeat: 'either:provider',
  renewAsk: 'either:provider',
  leaseRenew: 'provider',
  termAsk: 'provider',
  termAnswer: 'requester',
  finish: 'either:provider',
  release: 'provider',
  usageReceipt: 'nobody',
  leaseEnd: 'either:requester',
  receiptSignature: 'nobody',
  leaseEndAck: 'provider',
  result: 'either:requester',
  resultAck: 'provider',
  statusAsk: 'provider',
  exited: 'provider',
  progress: 'requester',
  scalars: 'requester',
  members: 'either:provider',
  syncStatus: 'either:provider',
  gpusInUse: 'provider',
  speedNote: 'nobody',
  unitTime: 'nobody'
})

const REQUESTER_REPORTS: ReadonlySet<Report['type']> = new Set([
  'networkSize',
  'woke',
  'contacts',
  'jobRules',
  'pastFailures',
  'pastRuns',
  'pastLinks',
  'neighbors',
  'candidates',
  'stepsMeasured',
  'resultFetched',
  'trust'
])

const SHARED_REPORTS: ReadonlySet<Report['type']> = new Set([
  'unreachable',
  'outdated',
  'peerSlow',
  'peerGone',
  'peersRemoved',
  'paymentPolicy',
  'wallet',
  'channelRead',
  'channelFailed'
])

/** A peer's state machine, with `applyAll` for a fast replay. */
export type PeerStateMachine = StateMachine<PeerState, PeerRecord> &
  Required<Pick<StateMachine<PeerState, PeerRecord>, 'applyAll'>>

/** Creates the state machine that both a node and the simulator run. */
export function createPeer(options: PeerStateMachineOptions): PeerStateMachine {
  const requester = createRequester(options)
  const provider = createProvider(options)
  type PeerDecision = Decision<PeerState, PeerRecord>
  const decideAs = (role: Role, previous: PeerState, input: Input, at: Moment): PeerDecision => {
    const moment = { monoMs: at.monoMs, wallMs: at.wallMs, rng: at.rng.fork(role) }
    if (role === 'requester') {
      const { records, effects, state } = requester.decide(previous.requester, input, moment, previous.standing)
      return { records, effects, state: state === previous.requester ? previous : { ...previous, requester: state } }
    }
    const { records, effects, state } = provider.decide(previous.provider, input, moment, previous.standing)
    return { records, effects, state: state === previous.provider ? previous : { ...previous, provider: state } }
  }
  const decideRoles = (previous: PeerState, input: Input, at: Moment): PeerDecision => {
    const target = targetOf(previous, input)
    if (target === 'nobody') return { records: [], effects: [], state: previous }
    if (target !== 'both') return decideAs(target, previous, input, at)
    const asRequester = decideAs('requester', previous, input, at)
    const asProvider = decideAs('provider', previous, input, at)
    const restartEffects = input.type === 'restarted' ? [restartEvent(previous)] : []
    return {
      records: [...asRequester.records, ...asProvider.records],
      effects: [...restartEffects, ...asRequester.effects, ...asProvider.effects],
      state: { ...previous, requester: asRequester.state.requester, provider: asProvider.state.provider }
    }
  }
  return {
    initial: initialPeer,
    decide(previous: PeerState, input: Input, at: Moment): PeerDecision {
      if (input.type === 'report' && input.report.type === 'brokenPromises') {
        const proofRecord: DoubleLeasesRecorded = {
          type: 'standing/broken',
          volatile: true,
          broken: input.report.broken
        }
        return { records: [proofRecord], effects: [], state: withReputation(previous, [proofRecord]) }
      }
      const decision = decideRoles(previous, input, at)
      const state = withReputation(decision.state, decision.records)
      return state === decision.state ? decision : { ...decision, state }
    },
    apply(state: PeerState, record: PeerRecord): PeerState {
      const next = withReputation(state, [record])
      if (isRequesterRecord(record)) return { ...next, requester: requester.apply(state.requester, record) }
      if (isProviderRecord(record)) return { ...next, provider: provider.apply(state.provider, record) }
      return next
    },
    applyAll: applyAllPeer
  }
}

export function initialPeer(): PeerState {
  return { requester: initialRequester(), provider: initialState(), standing: emptyLedger() }
}

/** The three reducers are independent, so each can apply its own records in one batch. */
export function applyAllPeer(state: PeerState, records: readonly PeerRecord[]): PeerState {
  return {
    requester: applyAllRequester(state.requester, records.filter(isRequesterRecord)),
    provider: records.filter(isProviderRecord).reduce(applyProvider, state.provider),
    standing: withReputation(state, records).standing
  }
}

/** The part of the state that a replay of the journal restores. */
export function durableState(
  state: PeerState
): Pick<RequesterState, 'jobs' | 'accounts'> & Pick<ProviderState, 'table'> {
  return { ...durableRequester(state.requester), table: state.provider.table }
}

/** The state as a replay of the journal restores it, for a snapshot. */
export function withoutVolatile({ requester, provider, standing }: PeerState): PeerState {
  return {
    requester: { ...initialRequester(), ...durableRequester(requester) },
    provider: { ...initialState(), table: provider.table },
    standing: { accounts: standing.accounts }
  }
}

function durableRequester({ jobs, accounts }: RequesterState): Pick<RequesterState, 'jobs' | 'accounts'> {
  return { jobs, ...(accounts && { accounts }) }
}

function withReputation(state: PeerState, records: readonly PeerRecord[]): PeerState {
  const standing = bookRecords(state.standing, records)
  return standing === state.standing ? state : { ...state, standing }
}

/** The first event after a restart. By then, everything from the node's previous run has been removed. */
function restartEvent(state: PeerState): Effect {
  return { type: 'emit', event: { event: 'node:restarted', records: replayedRecords(state) } }
}

function isRequesterRecord(record: PeerRecord): record is RequesterRecord {
  return record.type.startsWith('requester/')
}

function isProviderRecord(record: PeerRecord): record is ProviderRecord {
  return record.type.startsWith('provider/')
}

/**
 * Routes an input. Both state machines can decide on the same prior state, because neither writes what the other reads.
 */
function targetOf(state: PeerState, input: Input): Target {
  switch (input.type) {
    case 'message':
      return messageTarget(state, input.message.body)
    case 'timer':
      return input.key.startsWith('requester/') ? 'requester' : 'provider'
    case 'report':
      return reportTarget(input.report)
    case 'command':
      return commandTarget(input.command)
    case 'peerDown':
    case 'restarted':
      return 'both'
  }
}

function messageTarget(state: PeerState, body: Message): Target {
  const route = ROUTES[body.type]
  if (route === 'nobody' || route === 'requester' || route === 'provider') return route
  if (!('job' in body)) return 'nobody'
  if (route === 'refusal')
    return body.type === 'refusal' && PROVIDER_REQUESTS.includes(body.of) ? 'provider' : 'requester'
  const isKnownToRequester = state.requester.jobs[body.job] !== undefined
  const { leases, gangs, copies } = state.provider.table
  const lease = `${body.job}/${body.attempt}`
  const isKnownToProvider = (leases[lease] ?? gangs[lease] ?? copies[lease]) !== undefined
  if (isKnownToRequester && isKnownToProvider) return 'both'
  if (isKnownToRequester === isKnownToProvider) return route === 'either:requester' ? 'requester' : 'provider'
  return isKnownToRequester ? 'requester' : 'provider'
}

function reportTarget(report: Report): Target {
  if (SHARED_REPORTS.has(report.type)) return 'both'
  return REQUESTER_REPORTS.has(report.type) ? 'requester' : 'provider'
}

function commandTarget(command: Command): Target {
  if (command.type === 'setProvider') return 'both'
  return ['endLeases', 'reclaim', 'refuseJob', 'eraseJob'].includes(command.type) ? 'provider' : 'requester'
}
