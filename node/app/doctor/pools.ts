/** Checks this node if it is a pool, and the pools that have joined with its join tokens. */
import { defineCheck, pass, warn } from './check.ts'

export const pools = defineCheck('pools', 'pools', 'requester', async ({ status }) => {
  if (status === undefined) return []
  const { name, provider, pools: owned = [] } = status
  const allPools = provider.pool === undefined ? owned : [{ name, ...provider.pool }, ...owned]
  return allPools.flatMap((pool) =>
    pool.problem === undefined
      ? pass(`${JSON.stringify(pool.name)} runs ${pool.idle + pool.busy} of ${pool.max} providers`)
      : warn(
          `${JSON.stringify(pool.name)} cannot start providers: ${pool.problem.replaceAll(/\p{Cc}/gu, ' ')}`,
          'remove the cause; the pool retries by itself'
        )
  )
})
