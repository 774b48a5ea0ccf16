/** A job's cost so far, and its hourly rate. Credits and each currency are totaled separately. */
import type * as z from 'zod'
import { costMicro } from '../../../protocol/payment/money.ts'
import {
  endKey,
  type Gang,
  type GangMember,
  type Job,
  type EndedLease,
  formerEndKey
} from '../../../protocol/requester/job.ts'
import { JobState } from '../../../protocol/requester/job-states.ts'
import { memberTimeMs } from '../../../protocol/requester/running/receipts.ts'
import { omitUndefined } from '../../core/given.ts'
import type { CostSchema } from './schema.ts'

export type Cost = z.infer<typeof CostSchema>

const BILLED_STATES: readonly JobState[] = [JobState.running, JobState.finishing]

/** Counts all attempts, members and stays. Empty for a free job, and before the program starts. */
export function jobCost(job: Job, wallMs: number): Cost[] {
  return sumCosts(
    Object.values(job.gangs).flatMap((gang) => [
      ...gang.members.map((member) => inCurrencyOf(member, leaseCost(job, gang, member, wallMs))),
      ...(gang.former ?? []).map(({ member, unitMs }) =>
        inCurrencyOf(member, settledCost(member, unitMs, job.ends[formerEndKey(gang.attempt, member)]))
      )
    ])
  )
}

/** Sums the costs by currency, omitting zero totals. Money is sorted before credits. */
export function sumCosts(costs: readonly Cost[]): Cost[] {
  const charged = costs.filter(({ spentMicro, microPerHour }) => spentMicro + microPerHour > 0)
  return [...Map.groupBy(charged, ({ currency }) => currency)]
    .map(([currency, all]) => ({
      ...omitUndefined({ currency }),
      spentMicro: all.reduce((sum, { spentMicro }) => sum + spentMicro, 0),
      microPerHour: all.reduce((sum, { microPerHour }) => sum + microPerHour, 0),
      ...omitUndefined({ isEstimate: all.find(({ isEstimate }) => isEstimate)?.isEstimate })
    }))
    .sort((a, b) => (b.currency ?? '').localeCompare(a.currency ?? ''))
}

/** The `cost` field of an API view. Omitted if the work was free. */
export function costField(cost: Cost[]): { cost?: Cost[] } {
  return cost.length === 0 ? {} : { cost }
}

function inCurrencyOf({ payment }: GangMember, cost: Cost): Cost {
  return { ...omitUndefined({ currency: payment?.currency }), ...cost }
}

/** Without an undisputed receipt, this node owes only for the time that it renewed. */
function settledCost(member: GangMember, renewedUnitMs: number, ended: EndedLease | undefined): Cost {
  const receipt = ended?.dispute === '' ? ended.end.receipt?.body : undefined
  return { spentMicro: receipt?.amountMicro ?? costMicro(member.priceMicroPerGpuHour, renewedUnitMs), microPerHour: 0 }
}

function leaseCost(job: Job, gang: Gang, member: GangMember, wallMs: number): Cost {
  const { peer, units, priceMicroPerGpuHour: price } = member
  const ended = job.ends[endKey(gang.attempt, peer)]
  if (ended !== undefined) return settledCost(member, gang.unitMs[peer] ?? 0, ended)
  const isRunning = gang.attempt === job.attempt && BILLED_STATES.includes(job.state) && gang.lost?.[peer] === undefined
  return {
    spentMicro: costMicro(price, estimatedUnitMs(job, gang, member, wallMs)),
    microPerHour: isRunning ? price * units.length : 0,
    isEstimate: true
  }
}

/** The usage of a lease whose end has not been reported. */
function estimatedUnitMs(job: Job, gang: Gang, member: GangMember, wallMs: number): number {
  const renewedUnitMs = gang.unitMs[member.peer] ?? 0
  if (gang.startedAt === undefined || gang.attempt !== job.attempt) return renewedUnitMs
  const goneAt = gang.lost?.[member.peer]?.at ?? job.endedAt
  // A lost provider can bill more than the renewed time only if the lease had an advance (`advanceMs`): a period that
  // is covered without further renewals.
  if (goneAt !== undefined && member.advanceMs === undefined) return renewedUnitMs
  const ranUnitMs = member.units.length * memberTimeMs(member, (goneAt ?? wallMs) - gang.startedAt)
  // Cap the estimate, because this node may have been offline. Without renewals, a lease expires after one TTL or at
  // the end of its advance.
  const maxUnitMs = Math.max(
    renewedUnitMs + member.units.length * gang.terms.leaseTtlMs,
    member.units.length * (member.advanceMs ?? 0)
  )
  return Math.max(renewedUnitMs, Math.round(Math.min(ranUnitMs, maxUnitMs)))
}
