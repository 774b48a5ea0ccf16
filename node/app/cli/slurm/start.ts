/** `swarm slurm start`: submits allocations, and waits until they are providers, have failed or have to queue. */
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import type { Invocation } from '../../command/command.ts'
import { internalError } from '../../command/errors.ts'
import { placeFlags } from '../../connection/connect.ts'
import { count } from '../../format/units.ts'
import { ifGiven, whole } from '../../submit/job/values.ts'
import { printJson } from '../../terminal/output.ts'
import { type AllocationFlags, prepare, type Prepared, printDryRun } from './prepare.ts'
import { requestOf } from './request.ts'
import { type AllocationView, follow, printAllocations, reasonsOf, stateOf } from './views.ts'

/** As many as a join token admits. */
export const MAX_PROVIDERS = 256
const QUEUE_MS = 10_000
const START_MS = 300_000

export async function startProviders(
  invocation: Invocation<AllocationFlags & { count?: string; detach?: true }>
): Promise<void> {
  const { flags, args, output } = invocation
  const { err, out } = output
  const amount = whole('--count', flags.count ?? 1, 1, MAX_PROVIDERS)
  const request = requestOf(args, {
    time: flags.time,
    gpus: ifGiven(flags.gpus, (text) => (isNoGpu(text) ? 0 : whole('--gpus', text, 0, 64)))
  })
  const prepared = await prepare(invocation, request)
  const { allocations, script } = prepared
  if (flags.dryRun === true) return printDryRun(output, allocations.sbatchFlags(request.flags), script)
  await prepared.setUp()
  const next = `see \`swarm slurm list${placeFlags(flags)}\`; to end them: swarm slurm stop${placeFlags(flags)}`
  const ids = await submitAll(prepared, request.flags, amount, next)
  err.line(`submitted ${count(amount, 'allocation')}: ${ids.join(', ')}`)
  const views = await follow(allocations, ids, err, (view, ms) => flags.detach === true || isSettled(view, ms))
  const lost = views.filter(({ phase }) => phase === 'failed' || phase === 'ended')
  await allocations.cancel(lost.filter(({ isActive }) => isActive))
  if (lost.length > 0)
    throw internalError(
      'ERR_SLURM',
      [`${lost.length} of ${count(amount, 'provider')} did not start`, ...reasonsOf(lost)].join('\n  '),
      `log: ${lost[0]?.log}${lost.length < amount ? `; for the others, ${next}` : ''}`
    )
  if (output.json) return printJson(output, { allocations: views })
  printAllocations(out, views)
  for (const line of [...reasonsOf(views), next]) err.line(line)
}

function isSettled(view: AllocationView, waitedMs: number): boolean {
  if (view.phase === 'pending') return waitedMs > QUEUE_MS
  return !['starting', 'stopping'].includes(stateOf(view)) || waitedMs > START_MS
}

async function submitAll(
  { allocations, script }: Prepared,
  flags: string[],
  amount: number,
  next: string
): Promise<string[]> {
  const ids: string[] = []
  try {
    while (ids.length < amount) ids.push(await allocations.submit(flags, { input: script }))
    return ids
  } catch (cause) {
    const hint =
      ids.length === 0
        ? '--dry-run shows the request; flags after -- change it, like --partition, --cpus-per-task and --mem'
        : `${ids.length} of ${amount} were submitted: ${next}`
    throw internalError('ERR_SLURM', (cause as Error).message, hint, { cause })
  }
}
