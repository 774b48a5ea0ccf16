/** Allocations as `swarm slurm` shows them. */
import { readdir, readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import type { Allocation, Allocations } from '../../../jobs/pool/slurm/allocations.ts'
import { pauseMs } from '../../../jobs/pool/slurm/backend.ts'
import { createSteps } from '../../format/steps.ts'
import { printTable } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import type { Sink } from '../../terminal/output.ts'

export interface AllocationView extends Allocation {
  /** The provider's name, set once it accepts jobs. */
  provider?: string
  /** The path of the log file. */
  log: string
}

export async function viewOf(allocations: Allocations, allocation: Allocation): Promise<AllocationView> {
  const { id, phase } = allocation
  const provider = phase === 'running' ? await readFile(allocations.readyFile(id), 'utf8').catch(() => '') : ''
  return { ...allocation, ...(provider === '' ? {} : { provider }), log: allocations.logFile(id) }
}

export function stateOf({ phase, provider }: AllocationView): string {
  if (phase !== 'running') return phase
  return provider === undefined ? 'starting' : 'ready'
}

/**
 * Polls the allocations until `isSettled` holds for all of them. There is no timeout, so `isSettled` must eventually
 * return true.
 */
export async function follow(
  allocations: Allocations,
  ids: readonly string[],
  err: Sink,
  isSettled: (view: AllocationView, waitedMs: number) => boolean
): Promise<AllocationView[]> {
  const progress = createSteps(err, Date.now())
  const startedAt = performance.now()
  try {
    for (;;) {
      const listed = await allocations.list()
      // NFS caches a failed file lookup for up to a minute, unless the directory is opened.
      await readdir(allocations.folder).catch(() => {})
      const find = async (id: string) => listed.find((one) => one.id === id) ?? (await allocations.ended(id))
      const views = await Promise.all(ids.map(async (id) => await viewOf(allocations, await find(id))))
      const waitedMs = performance.now() - startedAt
      if (views.every((view) => isSettled(view, waitedMs))) return views
      progress.now([...Map.groupBy(views, stateOf)].map(([state, { length }]) => `${length} ${state}`).join(', '))
      await delay(pauseMs(waitedMs / 2))
    }
  } finally {
    progress.close()
  }
}

export function printAllocations(out: Sink, views: readonly AllocationView[]): void {
  printTable(out, views, [
    { head: 'ID', cell: ({ id }) => id },
    { head: 'STATE', cell: stateOf },
    { head: 'NODE', cell: ({ host = '-' }) => plain(host) },
    { head: 'LEFT', right: true, cell: ({ timeLeft = '-' }) => timeLeft },
    { head: 'PROVIDER', cell: ({ provider = '-', slot }) => plain(provider) + (slot === undefined ? '' : ' (pool)') }
  ])
}

/** Returns one line per distinct reason. Reasons are not in the table, which would truncate them. */
export function reasonsOf(views: readonly AllocationView[]): string[] {
  const explained = views.filter(({ reason }) => reason !== undefined)
  return [...Map.groupBy(explained, ({ phase, reason }) => plain(`${phase}: ${reason}`))].map(
    ([text, all]) => `${all.length === 1 ? 'allocation' : 'allocations'} ${all.map(({ id }) => id).join(', ')} ${text}`
  )
}
