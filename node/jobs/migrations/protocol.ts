/** Converts the journal of any release to today's state: `replayOld` for each batch of records, then `currentState`. */
import { Feature, needsOtherRay } from '../../../protocol/fit/features.ts'
import { ANY_SANDBOX } from '../../../protocol/fit/isolation.ts'
import type { Alternative, Demands, JobSpec } from '../../../protocol/job-spec.ts'
import type { Funnel } from '../../../protocol/market/funnel.ts'
import { EndCause, type Outcome, type Requirements } from '../../../protocol/messages/messages.ts'
import { applyAllPeer, type PeerRecord, type PeerState } from '../../../protocol/peer.ts'
import type { Job } from '../../../protocol/requester/job.ts'
import { currentFunnel, currentReason, reasonCodeOf } from './protocol-texts.ts'

type Fields = Record<string, unknown>

/** A snapshot. Up to 0.2.0, it has no reputation ledger. */
export type OldState = Omit<PeerState, 'standing'> & Partial<Pick<PeerState, 'standing'>>

const FEATURES: readonly string[] = Object.values(Feature)
/** Every sandbox gives this guarantee. Jobs named it to avoid providers up to 0.6.0. */
const PATH_VARIABLES = 'vars'

/** Applies records of any release. The values in them are copied as they are, for `currentState` to convert. */
export function replayOld(state: OldState, records: readonly unknown[]): PeerState {
  const standing = { accounts: state.standing?.accounts ?? {} }
  return applyAllPeer({ ...state, standing }, (records as Fields[]).map(currentRecord))
}

function currentRecord(record: Fields): PeerRecord {
  const { id, ...rest } = record
  const namesJobById = record['type'] === 'requester/waitExtended' && id !== undefined
  return (namesJobById ? { ...rest, job: id } : record) as unknown as PeerRecord
}

/**
 * Gives a state today's shape, and leaves one that has it as it is. It must follow the last record, because records
 * count a job's fallbacks, of which this removes some.
 */
export function currentState(state: PeerState): PeerState {
  const jobs = Object.entries(state.requester.jobs).map(([id, job]) => [id, currentJob(currentValues(job))] as const)
  return {
    ...state,
    requester: { ...state.requester, jobs: Object.fromEntries(jobs) },
    provider: { ...state.provider, table: currentValues(state.provider.table) }
  }
}

/** Converts the protocol's values wherever they are nested. Signed messages stay as they were signed. */
function currentValues<T>(value: T): T {
  if (Array.isArray(value)) return value.map(currentValues) as T
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return value
  if ('issuedAt' in value && 'body' in value) return value
  const fields = Object.entries(value).map(([name, field]: [string, unknown]) => [name, currentValues(field)] as const)
  return currentValue(Object.fromEntries(fields)) as T
}

/** Recognizes each type by fields that it has had in every release. */
function currentValue(value: Fields): unknown {
  if (typeof value['cause'] === 'string' && typeof value['detail'] === 'string')
    return currentReason(value as unknown as Outcome)
  if (typeof value['acceptClaimed'] === 'boolean') return currentNeeds(value as unknown as Requirements)
  if (typeof value['swarm'] === 'string') return withKnownFeatures(without(value, 'indexes', 'forgets', 'relayCommit'))
  if (Array.isArray(value['unfit'])) return currentFunnel(value as unknown as Funnel)
  if (value['type'] === 'commit') return without(value, 'readsScalars')
  if ('leaseTtlMs' in value && 'orphanMs' in value) return without(value, 'paysGrace', 'packsBackups')
  return value
}

function without<T extends object>(value: T, ...names: string[]): T {
  return Object.fromEntries(Object.entries(value).filter(([name]) => !names.includes(name))) as T
}

function withKnownFeatures<T extends Pick<Requirements, 'features'>>(value: T): T {
  const features = value.features?.filter((feature) => FEATURES.includes(feature))
  return features === undefined ? value : { ...value, features }
}

function currentNeeds(old: Requirements): Requirements {
  const needs = withKnownFeatures(without(old, 'relayCommit'))
  const guarantees = needs.isolation?.split(',') ?? []
  if (!guarantees.includes(PATH_VARIABLES)) return needs
  return { ...needs, isolation: guarantees.filter((each) => each !== PATH_VARIABLES).join() || ANY_SANDBOX }
}

function currentJob(job: Job): Job {
  const { unpaid, restarts } = job
  const unpaidCode = unpaid && reasonCodeOf({ cause: EndCause.unpaid, detail: unpaid })
  return {
    ...(unpaidCode && { unpaidCode }),
    // Early releases counted every restart, whether or not it made progress.
    ...(restarts !== undefined && { fruitless: restarts }),
    ...job,
    spec: currentSpec(job.spec)
  }
}

function currentSpec(spec: JobSpec): JobSpec {
  const alternatives = spec.alternatives?.map(({ concessions, choices: [first, ...others] }): Alternative => {
    return { concessions, choices: [first, ...withoutRayFallbacks(first, others)] }
  })
  return {
    ...spec,
    ...(spec.otherwise && { otherwise: withoutRayFallbacks(spec, spec.otherwise) }),
    ...(alternatives && { alternatives })
  }
}

/** Drops the fallbacks that differ from the choice before them only in taking the provider's Ray instead of the job's. */
function withoutRayFallbacks(first: Demands, fallbacks: Demands[]): Demands[] {
  return fallbacks.filter(({ needs }, index) => {
    const before = (fallbacks[index - 1] ?? first).needs
    const isAlike = before.requirements === needs.requirements && before.python === needs.python
    return !(isAlike && needsOtherRay(before) && !needsOtherRay(needs))
  })
}
