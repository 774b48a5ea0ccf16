/** Names the limit that has shortened a job's default time limit. */
import { duration } from '../../core/text/duration.ts'

interface TimeLimit {
  maxTimeMs?: number | undefined
  maxTimeBy?: 'network' | 'provider' | undefined
}

const LIMITS = {
  network: { owner: "the network's", advice: 'an admin raises it with `swarm network limit --max-time TIME`' },
  provider: { owner: "its provider's", advice: 'its owner raises it with `swarm provider set --max-term TIME`' }
}

/** Undefined if the job's own `--max-time` applies. */
export function imposedLimit({ maxTimeMs, maxTimeBy }: TimeLimit): { name: string; advice: string } | undefined {
  if (maxTimeMs === undefined || maxTimeBy === undefined) return undefined
  const { owner, advice } = LIMITS[maxTimeBy]
  return { name: `${owner} time limit of ${duration(maxTimeMs)}`, advice }
}
