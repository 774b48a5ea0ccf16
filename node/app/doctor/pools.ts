/** Checks the pool that this node is, and those that have joined with its tokens. */
import { checkOf, fine, warn } from './check.ts'

export const pools = checkOf('pools', 'pools', 'requester', async ({ status }) => {
  if (status === undefined) return []
  const { name, provider, pools: owned = [] } = status
  const all = provider.pool === undefined ? owned : [{ name, ...provider.pool }, ...owned]
  return all.flatMap((pool) =>
    pool.problem === undefined
      ? fine(`${JSON.stringify(pool.name)} runs ${pool.idle + pool.busy} of ${pool.max} providers`)
      : warn(
          `${JSON.stringify(pool.name)} cannot start providers: ${pool.problem.replaceAll(/\p{Cc}/gu, ' ')}`,
          'remove the cause; the pool retries by itself'
        )
  )
})
