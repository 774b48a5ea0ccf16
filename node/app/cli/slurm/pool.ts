/** `swarm slurm pool`: starts a node that submits allocations while jobs wait. */
import { parseClaimedGpus, isNoGpu } from '../../../../protocol/fit/gpu-grammar.ts'
import { formatDuration } from '../../../core/text/duration.ts'
import { runSlurmCommand } from '../../../jobs/pool/slurm/client.ts'
import type { Invocation } from '../../command/command.ts'
import { internalError, UsageError } from '../../command/errors.ts'
import { findNode, nodeSelectionFlags } from '../../connection/connect.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { time, readInteger } from '../../submit/job/values.ts'
import { printJson, warn } from '../../terminal/output.ts'
import { PoolNode } from './pool-node.ts'
import { type AllocationFlags, prepare, printDryRun } from './prepare.ts'
import { requestOf } from './request.ts'
import { MAX_PROVIDERS } from './start.ts'

export interface PoolFlags extends AllocationFlags {
  max: string
  idle?: string
  startTimeout?: string
}

export async function startPool(invocation: Invocation<PoolFlags>): Promise<void> {
  const { flags, args, output } = invocation
  const policy = policyOf(flags)
  const { claimGpus } = (await findNode(flags, invocation.env)).config
  const gpus = gpusOf(flags.gpus ?? claimGpus)
  const request = requestOf(args, { gpus: parseClaimedGpus(gpus).length, time: flags.time, isPool: true })
  const { cpus, memoryMib } = request
  if (!(cpus > 0 && memoryMib > 0))
    throw new UsageError(
      'a pool has to know the size of its providers',
      'write it like: -- --cpus-per-task=8 --mem=64G'
    )
  const { allocations, script, env, longestJob, setUp } = await prepare(invocation, request)
  if (flags.dryRun === true) return printDryRun(output, allocations.sbatchFlags(request.flags, 0), script)
  const { folder } = allocations
  const poolNode = new PoolNode(folder)
  const stopCommand = `swarm slurm stop${nodeSelectionFlags(flags)}`
  await poolNode.checkHost()
  if ((await poolNode.status()) !== undefined)
    throw internalError(
      'ERR_NODE_RUNS',
      'a pool is already running',
      `\`${stopCommand}\` stops it; a second one needs --data-dir`
    )
  await runSlurmCommand('sbatch', ['--test-only', ...request.flags], { input: script })
  await setUp()
  const provider = { gpus, claimed: claimGpus !== '', cpus, memoryMib, maxTime: longestJob }
  const started = await poolNode.start({ ...policy, ...provider, slurm: { folder, flags: request.flags, script } }, env)
  const status = await poolNode.status()
  if (output.json) return printJson(output, { ...started, status })
  for (const warning of status?.warnings ?? []) warn(output.err, plain(warning))
  output.err.line(`the pool submits up to ${count(policy.max, 'allocation')} while jobs wait`)
  output.err.line(`running in the background (pid ${started.pid}, log ${started.logFile})`)
  output.err.line(`see \`swarm slurm list${nodeSelectionFlags(flags)}\`; stop it with: ${stopCommand}`)
}

function policyOf({ max, idle = '2m', startTimeout = '1h' }: PoolFlags) {
  return {
    // One less than the number of nodes that a join token admits, because the pool's own node joins with the token too.
    max: readInteger('--max', max, 1, MAX_PROVIDERS - 1),
    idle: formatDuration(time('--idle', idle, ['1s', '1d'])),
    startTimeout: formatDuration(time('--start-timeout', startTimeout, ['1m', '7d']))
  }
}

function gpusOf(text: string): string {
  if (isNoGpu(text)) return ''
  if (!/^\d{0,2}$/.test(text)) return text
  throw new UsageError(
    'a pool advertises its GPUs before it has any, and Slurm does not know their memory',
    `describe those of one provider, like --gpus A100:80GB:${text || 1}; for none, use --gpus 0`
  )
}
