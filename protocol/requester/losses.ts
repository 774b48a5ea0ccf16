/**
 * Tracks lost members and attempts, and which peers may hold the run's storage, where the program saves checkpoints.
 */
import {
  EndCause,
  type Loss,
  type Outcome,
  type PeerId,
  ReasonCode,
  type Reason,
  type Output
} from '../messages/messages.ts'
import { type Gang, type Job, memberOf, endKey, formerEndKey, type GangMember } from './job.ts'
import { briefReason } from '../messages/make.ts'
import { isReturned } from '../messages/roster.ts'

export const REPLACED: Reason = { detail: 'another provider is to take its place', reasonCode: ReasonCode.replaced }

/** Caps the storage holders listed in a Commit. */
const MAX_HOLDERS = 16

/** How many attempts of this job began after a loss. */
export function restartsOf(job: Job): number {
  return job.restarts ?? 0
}

/** The number of the last attempt that had started. 0: none. */
export function lastStarted(job: Job): number {
  const started = Object.values(job.gangs).filter(({ startedAt }) => startedAt !== undefined)
  return Math.max(0, ...started.map(({ attempt }) => attempt))
}

/**
 * The minimum size of the next attempt. It drops to `minNodes` after a restart, or after two members could not connect
 * (`apart` lists such pairs).
 */
export function fewestNodes({ spec: { needs }, restarts = 0, apart = [], plan }: Job): number {
  // A total of GPUs needs every member of its plan.
  if (needs.totalGpus !== undefined) return Math.max(1, plan.length)
  const mayShrink = restarts > 0 || (needs.minNodes > 0 && apart.length > 0)
  return mayShrink ? Math.max(1, Math.min(needs.minNodes, needs.nodes)) : needs.nodes
}

/** How many members the current attempt was planned with. */
export function chosenNodes(job: Job): number {
  return job.chosen ?? job.spec.needs.nodes
}

/** Members of the attempt that are lost, as far as this peer knows. */
export function lostPeers(gang: Gang): PeerId[] {
  return Object.keys(gang.lost ?? {})
}

/** Whether this member was deliberately removed, to be replaced by another provider. */
export function isReplaced(gang: Gang, peer: PeerId): boolean {
  const loss = gang.lost?.[peer]
  return loss?.replaced === true || loss?.reasonCode === ReasonCode.replaced
}

/** The loss that caused the last restart. Undefined if the provider was deliberately replaced. */
export function lastFailure({ loss, gangs }: Pick<Job, 'loss' | 'gangs'>): Outcome | undefined {
  // A provider may be replaced in one attempt, and fail in a later one.
  const wasReplaced = ({ peer, detail }: Outcome): boolean =>
    Object.values(gangs).some((gang) => isReplaced(gang, peer) && gang.lost?.[peer]?.detail === detail)
  return loss === undefined || wasReplaced(loss) ? undefined : loss
}

/** Whether the job ended because the network removed its lead, so that no late Result will come. */
export function isLeadRemoved({ outcome }: Job): boolean {
  return outcome?.cause === EndCause.driverLost && outcome.reasonCode === ReasonCode.providerRemoved
}

/** Marks these members as lost. */
export function withLosses(
  gang: Gang,
  losses: readonly Loss[],
  at: number,
  replaced: { replaced?: true } = {}
): Pick<Gang, 'lost'> {
  const added = losses
    .filter(({ peer }) => gang.lost?.[peer] === undefined && memberOf(gang, peer) !== undefined)
    .map(({ peer, cause, ...why }) => [peer, { cause, ...briefReason(why), at, ...replaced }] as const)
  return { lost: { ...gang.lost, ...Object.fromEntries(added) } }
}

/** Sets aside the earlier lease of a member that joins again, so that all that is kept by peer concerns the new one. */
export function withFormerStay(job: Job, attempt: number, peer: PeerId): Job {
  const gang = job.gangs[attempt]
  const member = memberOf(gang, peer)
  const { [peer]: loss, ...lost } = gang?.lost ?? {}
  if (gang === undefined || member === undefined || loss === undefined) return job
  const { [peer]: signedUnitMs = 0, ...unitMs } = gang.unitMs
  const { [peer]: _digest, ...leased } = gang.leased
  const { [peer]: _unitMs, ...unitMsBeforeGrace } = gang.unitMsBeforeGrace ?? {}
  const { [endKey(attempt, peer)]: ended, ...ends } = job.ends
  const former = [...(gang.former ?? []), { member, loss, unitMs: signedUnitMs }]
  return {
    ...job,
    gangs: { ...job.gangs, [attempt]: { ...gang, lost, unitMs, leased, unitMsBeforeGrace, former } },
    ends: { ...ends, ...(ended && { [formerEndKey(attempt, member)]: ended }) }
  }
}

/** The name under which the files of a former stay arrive. */
export function formerOutputName({ name, index }: Pick<GangMember, 'name' | 'index'>): string {
  return `earlier-${index}-${name}`
}

/** What this member packed each time that it was lost, before it joined again. */
export function formerOutputs(job: Job, { former = [], attempt }: Gang, peer: PeerId): Output[] {
  return former.flatMap(({ member, loss }) => {
    const blob = job.ends[formerEndKey(attempt, member)]?.end.output
    return member.peer !== peer || blob === undefined || isReturned(loss)
      ? []
      : { peer, name: formerOutputName(member), blob }
  })
}

/**
 * Peers that may hold the run's storage, best first. Surviving members come before lost ones, which may have returned.
 * Within each group, later attempts come first, and within an attempt the head.
 */
export function storageHolders(job: Job): PeerId[] {
  const gangs = Object.values(job.gangs)
    .filter(({ startedAt }) => startedAt !== undefined)
    .sort((a, b) => b.attempt - a.attempt)
  const rows = gangs.flatMap((gang) => {
    const peers = gang.members.map(({ peer }) => peer)
    const ordered = [gang.head, ...peers.filter((peer) => peer !== gang.head)]
    return ordered.map((peer) => ({ peer, lost: gang.lost?.[peer] !== undefined }))
  })
  const latest = rows.filter(({ peer }, index) => rows.findIndex((row) => row.peer === peer) === index)
  const alive = latest.filter((row) => !row.lost)
  const lost = latest.filter((row) => row.lost)
  return [...alive, ...lost].map(({ peer }) => peer).slice(0, MAX_HOLDERS)
}

/**
 * Moves the bids of peers that may hold the run's storage to the front, in the order of `storageHolders`. The best of
 * them becomes the head.
 */
export function holdersFirst<T extends { peer: PeerId }>(job: Job, ranked: T[]): T[] {
  const holders = storageHolders(job)
  const holderBids = holders.flatMap((peer) => ranked.find((row) => row.peer === peer) ?? [])
  return [...holderBids, ...ranked.filter((row) => !holderBids.includes(row))]
}
