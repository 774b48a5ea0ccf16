/** Parses the port arguments of `swarm job forward`: `8888`, `8888:RANK`, `LOCAL:8888` or `LOCAL:8888:RANK`. */
import type { Forward } from '../../http/forward/listener.ts'
import { UsageError } from '../../command/errors.ts'

/** Jobs do not run as root and cannot listen on lower ports, so smaller numbers are ranks. */
const LOWEST_PORT = 1024
const MAX_PORT = 65_535
const MAX_RANK = 255
const HINT =
  'use 8888, LOCAL:8888, or 8888:1 for the provider with rank 1; programs in jobs listen on port 1024 or above'

/** @throws UsageError */
export function parseForward(text: string): Forward {
  const numbers = text.split(':').map((part) => (/^\d{1,5}$/.test(part) ? Number(part) : Number.NaN))
  const rank = numbers.length > 1 && (numbers.at(-1) ?? 0) < LOWEST_PORT ? numbers.pop() : undefined
  const port = numbers.pop() ?? Number.NaN
  const local = numbers.pop()
  const isValid =
    numbers.length === 0 &&
    port >= LOWEST_PORT &&
    port <= MAX_PORT &&
    (local === undefined || local <= MAX_PORT) &&
    (rank === undefined || rank <= MAX_RANK)
  if (!isValid) throw new UsageError(`'${text}' is not a valid port`, HINT)
  return { port, ...(rank === undefined ? {} : { rank }), ...(local === undefined ? {} : { local }) }
}
