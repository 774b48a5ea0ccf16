/** `swarm slurm list` and `stop`. */
import type { PoolView } from '../../../../protocol/pool/types.ts'
import { DAY_MS, MINUTE_MS } from '../../../core/text/duration.ts'
import type { Invocation } from '../../command/command.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { findNode } from '../../connection/connect.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { PoolNode } from './pool-node.ts'
import { allocationsOf } from './prepare.ts'
import { removeCopiedTokens } from './token.ts'
import { follow, printAllocations, reasonsOf, viewOf } from './views.ts'

const MAX_FAILURE_AGE_MS = 3 * DAY_MS
const STOP_TIMEOUT_MS = 10 * MINUTE_MS

export async function listProviders({ flags, env, output }: Invocation<object>): Promise<void> {
  const { out, err } = output
  const allocations = allocationsOf((await findNode(flags, env)).dataDir)
  const logs = await allocations.logs()
  const knownAllocations = await allocations.list()
  for (const { id, ageMs } of logs) {
    if (ageMs > MAX_FAILURE_AGE_MS || knownAllocations.some((one) => one.id === id)) continue
    const pastAllocation = await allocations.ended(id)
    if (pastAllocation.phase === 'failed') knownAllocations.push(pastAllocation)
  }
  knownAllocations.sort((a, b) => Number(a.id) - Number(b.id))
  const views = await Promise.all(knownAllocations.map((one) => viewOf(allocations, one)))
  const poolNode = new PoolNode(allocations.folder)
  const status = await poolNode.status()
  const pool = status?.provider.pool
  const warnings = status?.warnings ?? [(await poolNode.explainAbsence()) ?? []].flat()
  if (output.json) return printJson(output, { allocations: views, pool, warnings })
  for (const warning of warnings) warn(err, plain(warning))
  if (pool !== undefined) out.line(plain(poolLine(pool)))
  if (views.length === 0)
    return err.line(`no allocations${pool === undefined ? '; submit one with: swarm slurm start' : ''}`)
  printAllocations(out, views)
  for (const line of reasonsOf(views)) out.line(line)
  err.line(`logs: ${allocations.logFile('ID')}`)
}

function poolLine({ max, busy, idle, starting, problem }: PoolView): string {
  return `pool of up to ${max}: ${busy} busy, ${idle} idle, ${starting} starting${problem === undefined ? '' : `; ${problem}`}`
}

export async function stopProviders({ flags, args, env, output }: Invocation<object>): Promise<void> {
  const { err } = output
  const allocations = allocationsOf((await findNode(flags, env)).dataDir)
  const isAll = args.length === 0
  // Stop the pool first, or it would replace the stopped providers.
  const poolStopped = isAll && (await new PoolNode(allocations.folder).stop())
  if (poolStopped) err.line('stopped the pool')
  const knownAllocations = await allocations.list()
  const unknownId = args.find((id) => !knownAllocations.some((one) => one.id === id))
  if (unknownId !== undefined)
    throw new UsageError(`'${plain(unknownId)}' is not one of Swarm's current allocations`, 'see `swarm slurm list`')
  const chosen = knownAllocations.filter(({ id, isActive }) => isActive && (isAll || args.includes(id)))
  const ids = chosen.map(({ id }) => id)
  await allocations.cancel(chosen.filter(({ phase }) => phase === 'pending' || phase === 'failed'))
  await allocations.askToLeave(chosen.filter(({ phase }) => phase === 'running'))
  const views = await follow(allocations, ids, err, ({ isActive }, waitedMs) => !isActive || waitedMs > STOP_TIMEOUT_MS)
  const stillActive = views.flatMap(({ id, isActive }) => (isActive ? id : []))
  if (stillActive.length > 0)
    throw internalError(
      'ERR_SLURM',
      `${count(stillActive.length, 'allocation')} did not end`,
      `scancel ${stillActive.join(' ')}`
    )
  if (isAll && !(await allocations.list()).some(({ isActive }) => isActive))
    await removeCopiedTokens(allocations.folder)
  if (output.json) return printJson(output, { stopped: ids, poolStopped })
  for (const line of reasonsOf(views.filter(({ phase }) => phase === 'failed'))) warn(err, line)
  err.line(ids.length === 0 ? 'no allocations are left' : `ended ${count(ids.length, 'allocation')}: ${ids.join(', ')}`)
}
