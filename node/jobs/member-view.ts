/** The providers of a job, as users see them. */
import { EndCause, type PeerId, type UnitOffer } from '../../protocol/messages/messages.ts'
import {
  endKey,
  type FormerStay,
  type Gang,
  type GangMember,
  gangOf,
  hasJoined,
  type Job,
  isFullMember
} from '../../protocol/requester/job.ts'
import { JobState } from '../../protocol/requester/job-states.ts'
import { canReplaceInPlace } from '../../protocol/requester/running/amendment.ts'
import type { JobLive } from '../../protocol/requester/state.ts'
import { omitUndefined } from '../core/given.ts'
import type { LogPart } from '../files/transfer/job-files.ts'
import type { JobMember } from './job.ts'
import { isOriginal, isReturned } from '../../protocol/messages/roster.ts'

export function plannedMembers(job: Job): JobMember[] {
  return job.plan
    .filter(({ role }) => role === 'member')
    .map(({ peer, name, region, relation, isNetworkMember, layers, units, model, priceMicroPerGpuHour, payment }) => ({
      peer,
      name,
      index: 0,
      region,
      ...omitUndefined({ relation, isNetworkMember, layers, payment }),
      roles: [],
      units: units.map((unit) => partialUnit(unit, model)),
      priceMicroPerGpuHour,
      epoch: 0
    }))
}

export function gangMembers(job: Job, gang: Gang, live: JobLive): JobMember[] {
  const unreachable = { ...live.unreachableMembers, [gang.driver]: live.unreachableSinceAt }
  return gang.members.map((member) => {
    const { peer, name, index, epoch, units, priceMicroPerGpuHour, payment, replaces } = member
    const isPresent = job.state === JobState.running && gang.lost?.[peer] === undefined
    const row = job.plan.find((each) => each.peer === peer)
    const grant = (gang.commit ?? job.commit)?.members.find((each) => each.peer === peer)?.grant.body
    const { lost: unkept } = job.ends[endKey(gang.attempt, peer)]?.end ?? {}
    return {
      peer,
      name,
      index,
      region: row?.region ?? '',
      roles: rolesOf(gang, peer),
      units: grant?.units ?? units.map((unit) => partialUnit(unit, row?.model ?? '')),
      priceMicroPerGpuHour,
      epoch,
      ...omitUndefined({
        relation: row?.relation,
        isNetworkMember: row?.isNetworkMember,
        layers: row?.layers,
        lost: gang.lost?.[peer],
        payment,
        replaces,
        added: addedState(gang, member, isPresent),
        formerStays: formerStays(gang, peer),
        unreachableSinceAt: isPresent ? unreachable[peer] : undefined,
        replaceableInPlace: (isPresent && canReplaceInPlace(job, peer)) || undefined,
        leavesAt: live.leaving[peer],
        unkept: unkept || undefined
      })
    }
  })
}

/** A worker may have joined and left while this node was offline. Then only the cause of its loss shows that. */
export function mayHaveWorked(member: GangMember, loss: FormerStay['loss'] | undefined): boolean {
  return hasJoined(member) || (loss !== undefined && loss.cause !== EndCause.notStarted)
}

/** Whether the job lacks files without this member's output. The lead has those of a returned worker. */
export function owesOutput(gang: Gang, member: GangMember): boolean {
  const loss = gang.lost?.[member.peer]
  return isFullMember(gang, member) && mayHaveWorked(member, loss) && !isReturned(loss)
}

function addedState(gang: Gang, member: GangMember, isPresent: boolean): JobMember['added'] {
  if (isOriginal(member) || !isFullMember(gang, member)) return undefined
  if (mayHaveWorked(member, gang.lost?.[member.peer])) return 'joined'
  return isPresent ? 'joining' : 'not-joined'
}

function formerStays({ former = [] }: Gang, peer: PeerId): JobMember['formerStays'] {
  const stays = former.filter(({ member, loss }) => member.peer === peer && mayHaveWorked(member, loss))
  return stays.length === 0 ? undefined : stays.map(({ member, loss }) => ({ index: member.index, lost: loss }))
}

/** The providers whose lines are in the log of an attempt. Undefined once another attempt has begun. */
export function logWriters(job: Job | undefined, attempt: number): LogPart['members'] | undefined {
  const gang = job === undefined ? undefined : gangOf(job)
  if (gang?.attempt !== attempt) return undefined
  const members = [...gang.members, ...(gang.former ?? []).map(({ member }) => member)]
  return members.map(({ peer, name, index }) => ({ name, index, roles: rolesOf(gang, peer) }))
}

function rolesOf(gang: Gang, peer: PeerId): JobMember['roles'] {
  return [...(gang.head === peer ? ['head' as const] : []), ...(gang.driver === peer ? ['driver' as const] : [])]
}

/** A unit in a plan, which keeps only its name and model. */
function partialUnit(unit: string, model: string): UnitOffer {
  return { unit, model, vramMib: 0, memoryGb: 0, claimed: unit.startsWith('claimed:'), cpus: 0, memoryMib: 0 }
}
