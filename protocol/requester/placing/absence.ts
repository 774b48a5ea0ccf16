/** The lease terms that apply while the providers and the requester cannot reach each other. */
import { type AbsenceTerms, survivesAbsenceMs, UNATTENDED_TERMS } from '../../fit/absence.ts'
import { DEFAULT_TERMS, REPLICA_ORPHAN_MS } from '../../limits.ts'
import type { PeerId, Terms } from '../../messages/messages.ts'
import type { Gang, Job, PlanRow } from '../job.ts'
import { isKnownProvider } from '../payment/allowance.ts'
import type { Transition } from '../transition.ts'
import { advanceFor } from '../payment/max-cost.ts'
import type { ReceivedBid } from '../../market/bid.ts'
import { OUTAGE_MS } from '../../fit/outage.ts'

/** Whether the job waits for any silent provider. Giving up gains nothing for a job that cannot restart. */
function alwaysWaits({ spec }: Job): boolean {
  return spec.outlastsSilence === true && spec.needs.minNodes === 0
}

/**
 * How long the job may run without its requester (`orphanMs`). If all members are known providers, the job is
 * unattended, and may run for its whole term. A timeout in the job or in the node's settings overrides that.
 */
export function absenceTerms(transition: Transition, job: Job, members: PeerId[]): AbsenceTerms {
  const jobOrphanMs = job.spec.times?.orphanMs
  const orphanMs = jobOrphanMs ?? transition.context.terms.orphanMs ?? DEFAULT_TERMS.orphanMs
  const isDefault = jobOrphanMs === undefined && orphanMs === DEFAULT_TERMS.orphanMs
  if (isDefault && job.spec.needs.isService === true) return { orphanMs: REPLICA_ORPHAN_MS }
  const isUnattended =
    isDefault && job.spec.outlastsSilence === true && members.every((peer) => isKnownProvider(transition, job, peer))
  return isUnattended ? UNATTENDED_TERMS : { orphanMs }
}

/** Lets the members wait for each other, if the job cannot restart. */
export function outageTerms(job: Job, memberCount: number): Pick<Terms, 'outageMs'> {
  const hasLinks = (job.spec.needs.maxNodes ?? memberCount) > 1
  return hasLinks && alwaysWaits(job) ? { outageMs: OUTAGE_MS } : {}
}

/** How long to wait for a silent lead. For an unattended job, that is as long as its result could still arrive. */
export function maxSilenceField(job: Job, terms: Terms): Pick<Gang, 'maxSilenceMs'> {
  if (terms.unattended === true) return { maxSilenceMs: terms.termMs + terms.retentionMs }
  return alwaysWaits(job) ? { maxSilenceMs: terms.orphanMs } : {}
}

/**
 * Adds `survivesAbsenceMs`, how long the job keeps running without its requester, to a plan's providers that charge no
 * money.
 */
export function withAbsence(transition: Transition, job: Job, rows: PlanRow[]): PlanRow[] {
  if (job.spec.outlastsSilence === undefined) return rows
  const members = rows.filter(({ role }) => role === 'member').map(({ peer }) => peer)
  const { bids } = transition.live(job.job)
  return rows.map((row) => {
    const terms = absenceTerms(transition, job, members.length === 1 ? [row.peer] : [...members, row.peer])
    const ms = survivesAbsenceMs(terms, bids[row.peer]?.bid.absence)
    return row.payment === undefined && ms < job.spec.needs.termMs ? { ...row, survivesAbsenceMs: ms } : row
  })
}

/** The cost limit and advance payment that a plan shows for a paid provider. */
export function plannedAdvance(
  transition: Transition,
  job: Job,
  { bid }: ReceivedBid,
  members: ReceivedBid[]
): Pick<PlanRow, 'maxCostMicro' | 'advanceMs' | 'maxUnsignedMs'> {
  const { maxCostMicro, needs } = job.spec
  if (maxCostMicro === undefined || bid.payment === undefined) return {}
  const peers = members.map(({ peer }) => peer)
  const bids = members.map((member) => member.bid)
  const maxUnsignedMs = survivesAbsenceMs(absenceTerms(transition, job, peers), bid.absence)
  return { maxCostMicro, ...advanceFor(job, bids), ...(maxUnsignedMs < needs.termMs && { maxUnsignedMs }) }
}
