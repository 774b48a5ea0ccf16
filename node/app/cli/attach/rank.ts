import { UsageError } from '../../command/errors.ts'

/** Converts `--rank` to an API query. Without a rank, the API picks the lead member. */
export function rankQuery(rank: string | undefined): { rank?: string } {
  if (rank === undefined) return {}
  if (!/^\d{1,4}$/.test(rank))
    throw new UsageError(
      `--rank: '${rank}' is not a rank`,
      'ranks are 0, 1, 2, …, in the order shown by `swarm job show`'
    )
  return { rank }
}
