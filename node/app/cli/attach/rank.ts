import { UsageError } from '../../command/errors.ts'

/** `--rank` as the API wants it. Without it, the provider that runs the program is meant. */
export function rankQuery(rank: string | undefined): { rank?: string } {
  if (rank === undefined) return {}
  if (!/^\d{1,4}$/.test(rank))
    throw new UsageError(
      `--rank: '${rank}' is not a rank`,
      'ranks are 0, 1, 2, …, in the order shown by `swarm job show`'
    )
  return { rank }
}
