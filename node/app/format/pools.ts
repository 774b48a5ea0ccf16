/** Formats pools, for the terminal and the dashboard. */
import type { PoolView } from '../../../protocol/pool/types.ts'
import type { ProviderListing } from '../../jobs/node.ts'
import { plain } from './text.ts'
import { count, roughly } from './units.ts'

/** Omits providers whose pool is itself in the list. */
export function withoutPoolProviders<T extends { peer: string; poolOf?: string | undefined }>(all: readonly T[]): T[] {
  const peers = new Set(all.map(({ peer }) => peer))
  return all.filter(({ poolOf }) => poolOf === undefined || !peers.has(poolOf))
}

/** The free and total units of a provider. For a pool, the total is that at its maximum size. */
export function unitCounts({ advert, pool }: ProviderListing): { free: number; all: number } {
  return { free: (pool ?? advert).freeUnits, all: (pool?.max ?? 1) * advert.units.length }
}

/** `1 of 4 providers running` */
export function runningText({ running, max }: { running: number; max: number }): string {
  return `${running} of ${count(max, 'provider')} running`
}

/** `3 of 4 providers: 2 busy, 1 starting` */
export function poolText({ max, busy, idle, starting, stopping }: PoolView): string {
  const phases = Object.entries({ busy, idle, starting, stopping }).filter(([, amount]) => amount > 0)
  const total = `${busy + idle + starting + stopping} of ${count(max, 'provider')}`
  return phases.length === 0 ? total : `${total}: ${phases.map(([phase, amount]) => `${amount} ${phase}`).join(', ')}`
}

/** Why a pool's providers fail to start or are delayed. Empty if there is no problem. */
export function poolCause({ pending, problem, retryInMs = 0 }: Partial<PoolView>): string {
  const retry = retryInMs > 0 ? ` (backing off for ${roughly(retryInMs)})` : ''
  return [
    ...(problem === undefined ? [] : [`cannot start providers: ${plain(problem)}${retry}`]),
    ...(pending === undefined || pending === problem ? [] : [`pending: ${plain(pending)}`])
  ].join('; ')
}

/** The state and the cause in one line. */
export function poolLine(pool: PoolView | NonNullable<ProviderListing['pool']>): string {
  return ['running' in pool ? runningText(pool) : poolText(pool), poolCause(pool)].filter(Boolean).join('; ')
}
