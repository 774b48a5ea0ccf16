/** When a lease held its GPUs, whether it is in the history or still in the lease table. */
import { isGpu } from '../../../protocol/fit/units.ts'
import type { PeerId } from '../../../protocol/messages/messages.ts'
import { isRunning } from '../../../protocol/provider/lease-phases.ts'
import type { LeaseRow, ProviderState } from '../../../protocol/provider/state.ts'
import { heldMsOf } from '../receipts/held-time.ts'
import type { HostedJob } from './hosted-jobs.ts'
import type { Attribution } from './schema.ts'

export interface HeldGpus extends Attribution {
  /** The same in the table and in the history. */
  id: string
  requester: PeerId
  gpus: number
  sinceAt: number
  untilAt: number
  isRunning: boolean
}

export function heldInHistory(hosted: HostedJob): HeldGpus {
  const { requester, network, member, gpus, startedAt } = hosted
  return {
    id: idOf(hosted),
    requester,
    network,
    member,
    gpus: gpus.length,
    sinceAt: startedAt,
    untilAt: startedAt + heldMsOf(hosted),
    isRunning: false
  }
}

/** The leases that have started, also those that are stopping or have just ended. */
export function heldInTable({ table }: ProviderState, monoMs: number): HeldGpus[] {
  return Object.values(table.leases).flatMap((row) => {
    const { job, attempt, requester, startedAt, grant, phase } = row
    if (startedAt === undefined) return []
    return {
      id: idOf({ job, attempt, startedAt }),
      requester,
      gpus: grant.units.filter(isGpu).length,
      sinceAt: startedAt,
      untilAt: startedAt + heldSoFarMs(row, monoMs),
      isRunning: isRunning(phase)
    }
  })
}

function heldSoFarMs({ ending, grant, startedMono }: LeaseRow, monoMs: number): number {
  if (ending === undefined) return monoMs - (startedMono ?? monoMs)
  const { cause, usage } = ending
  return usage === undefined ? 0 : heldMsOf({ ...usage, cause, ranMs: usage.unitMs / grant.units.length })
}

function idOf({ job, attempt, startedAt }: Pick<HostedJob, 'job' | 'attempt' | 'startedAt'>): string {
  return `${job}/${attempt}/${startedAt}`
}
