/** `swarm slurm start`: submits allocations, and waits until each one is a ready provider, has failed or is queued. */
import { isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import type { Invocation } from '../../command/command.ts'
import { internalError } from '../../command/errors.ts'
import { nodeSelectionFlags } from '../../connection/connect.ts'
import { count } from '../../format/units.ts'
import { ifGiven, readInteger } from '../../submit/job/values.ts'
import { printJson } from '../../terminal/output.ts'
import { type AllocationFlags, prepare, type PreparedSubmission, printDryRun } from './prepare.ts'
import { requestOf } from './request.ts'
import { type AllocationView, follow, printAllocations, reasonsOf, stateOf } from './views.ts'

/** The number of providers that one join token admits. */
export const MAX_PROVIDERS = 256
const QUEUE_WAIT_MS = 10_000
const START_TIMEOUT_MS = 300_000

export async function startProviders(
  invocation: Invocation<AllocationFlags & { count?: string; detach?: true }>
): Promise<void> {
  const { flags, args, output } = invocation
  const { err, out } = output
  const allocationCount = readInteger('--count', flags.count ?? 1, 1, MAX_PROVIDERS)
  const request = requestOf(args, {
    time: flags.time,
    gpus: ifGiven(flags.gpus, (text) => (isNoGpu(text) ? 0 : readInteger('--gpus', text, 0, 64)))
  })
  const prepared = await prepare(invocation, request)
  const { allocations, script } = prepared
  if (flags.dryRun === true) return printDryRun(output, allocations.sbatchFlags(request.flags), script)
  await prepared.setUp()
  const nextStepsHint = `see \`swarm slurm list${nodeSelectionFlags(flags)}\`; to end them: swarm slurm stop${nodeSelectionFlags(flags)}`
  const ids = await submitAll(prepared, request.flags, allocationCount, nextStepsHint)
  err.line(`submitted ${count(allocationCount, 'allocation')}: ${ids.join(', ')}`)
  const views = await follow(allocations, ids, err, (view, ms) => flags.detach === true || isSettled(view, ms))
  const notStarted = views.filter(({ phase }) => phase === 'failed' || phase === 'ended')
  await allocations.cancel(notStarted.filter(({ isActive }) => isActive))
  if (notStarted.length > 0)
    throw internalError(
      'ERR_SLURM',
      [`${notStarted.length} of ${count(allocationCount, 'provider')} did not start`, ...reasonsOf(notStarted)].join(
        '\n  '
      ),
      `log: ${notStarted[0]?.log}${notStarted.length < allocationCount ? `; for the others, ${nextStepsHint}` : ''}`
    )
  if (output.json) return printJson(output, { allocations: views })
  printAllocations(out, views)
  for (const line of [...reasonsOf(views), nextStepsHint]) err.line(line)
}

function isSettled(view: AllocationView, waitedMs: number): boolean {
  if (view.phase === 'pending') return waitedMs > QUEUE_WAIT_MS
  return !['starting', 'stopping'].includes(stateOf(view)) || waitedMs > START_TIMEOUT_MS
}

async function submitAll(
  { allocations, script }: PreparedSubmission,
  flags: string[],
  allocationCount: number,
  nextStepsHint: string
): Promise<string[]> {
  const ids: string[] = []
  try {
    while (ids.length < allocationCount) ids.push(await allocations.submit(flags, { input: script }))
    return ids
  } catch (cause) {
    const hint =
      ids.length === 0
        ? '--dry-run shows the request; flags after -- change it, like --partition, --cpus-per-task and --mem'
        : `${ids.length} of ${allocationCount} were submitted: ${nextStepsHint}`
    throw internalError('ERR_SLURM', (cause as Error).message, hint, { cause })
  }
}
