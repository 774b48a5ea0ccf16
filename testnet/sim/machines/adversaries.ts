/**
 * Adversarial nodes, built as wrappers around the real state machine. A liar offers GPUs that it does not have. A
 * hoarder takes holds (reservations that precede a lease) that it never uses, never expires the holds that it has
 * granted, and starts no work. A double-booker leases the same units twice.
 */
import { HOLD_TTL_MS } from '../../../protocol/limits.ts'
import type { Effect, LeaseKey } from '../../../protocol/effects.ts'
import type { Input } from '../../../protocol/inputs.ts'
import type { Moment } from '../../../protocol/state-machine.ts'
import type { PeerStateMachine, PeerStateMachineOptions, PeerRecord, PeerState } from '../../../protocol/peer.ts'
import { createPeer } from '../../../protocol/peer.ts'
import type { World } from '../part.ts'
import { Purpose } from '../math/random.ts'
import type { StateMachineFactory } from './node.ts'

/** How a node misbehaves. */
export type Role = 'liar' | 'hoarder' | 'double-booker'
const ROLES: ReadonlySet<string> = new Set<Role>(['liar', 'hoarder', 'double-booker'])

/**
 * Picks the adversaries at random. Each role gets the fraction `part` of all nodes, drawn from the providers if the
 * role needs a provider. A node has at most one role.
 */
export function drawRoles(world: World): Map<number, Role> {
  const roles = new Map<number, Role>()
  const { scenario, nodes, classOf } = world
  const isProvider = (node: number): boolean => scenario.population[classOf[node] as number]?.gpu !== undefined
  for (const adversary of scenario.adversaries) {
    if (!ROLES.has(adversary.kind) || !('part' in adversary)) continue
    const kind = adversary.kind as Role
    const unassigned = Array.from({ length: nodes }, (_, node) => node).filter((node) => !roles.has(node))
    const providers = unassigned.filter(isProvider)
    const candidates = kind === 'hoarder' || providers.length === 0 ? unassigned : providers
    const count = Math.min(candidates.length, Math.round(adversary.part * nodes))
    for (const node of world.stream(Purpose.adversary, -1).shuffle(candidates).slice(0, count)) roles.set(node, kind)
  }
  return roles
}

/** The state machine factory for a role, or undefined if the role uses the real state machine. */
export function factoryOf(role: Role | undefined): StateMachineFactory | undefined {
  if (role === 'hoarder') return createHoarder
  return role === 'double-booker' ? createDoubleBooker : undefined
}

/** A state machine whose holds never expire, and which never starts leased work. */
function createHoarder(options: PeerStateMachineOptions): PeerStateMachine {
  const stateMachine = createPeer(options)
  const shouldKeepEffect = (effect: Effect): boolean =>
    effect.type !== 'startWork' &&
    !(effect.type === 'setTimer' && effect.afterMs === HOLD_TTL_MS && effect.key.startsWith('provider/phase/'))
  const apply = (state: PeerState, record: PeerRecord): PeerState => {
    const next = stateMachine.apply(state, record)
    return record.type === 'provider/holdGranted' ? withEndlessHold(next, record.lease) : next
  }
  return {
    ...stateMachine,
    apply,
    applyAll: (state, records) => records.reduce(apply, state),
    decide(state, input, at) {
      const { records, effects } = stateMachine.decide(state, input, at)
      return { records, effects: effects.filter(shouldKeepEffect), state: records.reduce(apply, state) }
    }
  }
}

function withEndlessHold(state: PeerState, lease: LeaseKey): PeerState {
  const { table } = state.provider
  const row = table.leases[lease]
  if (row === undefined) return state
  const leases = { ...table.leases, [lease]: { ...row, heldMono: Infinity } }
  return { ...state, provider: { ...state.provider, table: { ...table, leases } } }
}

/** A double-booker's state: a provider's state, plus a second copy that is unaware of the first one's leases. */
type DoubleState = PeerState & { second?: PeerState }
type MarkedRecord = PeerRecord & { second?: true }
const JOB_ID_PATTERN = /j-[0-9a-f]{16}/

/** Runs two providers under one identity: jobs with an odd id go to the second, and the rest to the first. */
function createDoubleBooker(options: PeerStateMachineOptions): PeerStateMachine {
  const stateMachine = createPeer(options)
  const secondOf = (state: DoubleState): PeerState => state.second ?? stateMachine.initial()
  const apply = (state: DoubleState, record: MarkedRecord): DoubleState => {
    if (record.second !== true) return { ...stateMachine.apply(state, record), second: secondOf(state) } as DoubleState
    const { second: _, ...unmarkedRecord } = record
    return { ...state, second: stateMachine.apply(secondOf(state), unmarkedRecord as PeerRecord) } as DoubleState
  }
  const decideFirst = (state: DoubleState, input: Input, at: Moment) => stateMachine.decide(state, input, at)
  const decideSecond = (state: DoubleState, input: Input, at: Moment) => {
    const { records, effects } = stateMachine.decide(secondOf(state), input, at)
    return { records: records.map((record) => ({ ...record, second: true })) as PeerRecord[], effects }
  }
  const decide = (state: DoubleState, input: Input, at: Moment) => {
    const job = jobOf(input)
    if (job !== undefined) return isOdd(job) ? decideSecond(state, input, at) : decideFirst(state, input, at)
    const firstResult = decideFirst(state, input, at)
    if (input.type === 'timer') return firstResult
    const secondResult = decideSecond(state, input, at)
    return {
      records: [...firstResult.records, ...secondResult.records],
      effects: [
        ...firstResult.effects,
        ...secondResult.effects.filter(({ type }) => type !== 'advertise' && type !== 'setTimer')
      ]
    }
  }
  return {
    initial: () => ({ ...stateMachine.initial(), second: stateMachine.initial() }) as DoubleState,
    apply,
    applyAll: (state, records) => records.reduce<DoubleState>(apply, state),
    decide(state: DoubleState, input, at) {
      const { records, effects } = decide(state, input, at)
      return { records, effects, state: records.reduce<DoubleState>(apply, state) }
    }
  }
}

function isOdd(job: string): boolean {
  return job.charCodeAt(job.length - 1) % 2 === 1
}

/** The job that an input is about; undefined if the input is for both providers. */
function jobOf(input: Input): string | undefined {
  if (input.type === 'message') return 'job' in input.message.body ? input.message.body.job : undefined
  if (input.type === 'timer') return JOB_ID_PATTERN.exec(input.key)?.[0]
  if (input.type !== 'report') return undefined
  const { report } = input
  if ('lease' in report) return JOB_ID_PATTERN.exec(report.lease)?.[0]
  return 'job' in report ? report.job : undefined
}
