/** `swarm job extend`: lets a running job run longer, or a queued job wait longer. */
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import { timeLimitText } from '../../format/time-limit.ts'
import { duration } from '../../format/units.ts'
import { responseJson } from '../../http/client.ts'
import { time } from '../../submit/job/values.ts'
import { printJson } from '../../terminal/output.ts'
import { printGiveUpWarnings } from '../../connection/give-up.ts'

export async function extendJob(invocation: Invocation<{ wait?: string; maxTime?: string }>): Promise<void> {
  const { wait, maxTime } = invocation.flags
  if (maxTime !== undefined && wait === undefined) return await extendTime(invocation, time('--max-time', maxTime))
  if (wait !== undefined && maxTime === undefined) return await extendWait(invocation, time('--wait', wait))
  throw new UsageError(
    'give either --max-time or --wait',
    'for a running job, its new limit, like --max-time 6h; for a queued job, how long from now, like --wait 4h'
  )
}

async function extendTime(invocation: Invocation<object>, maxTimeMs: number): Promise<void> {
  const { output } = invocation
  const { client, job } = await connectToJob(invocation)
  const view = await responseJson(client.jobs[':job'].extend.$post({ param: { job }, json: { maxTimeMs } }))
  if (output.json) return printJson(output, view)
  output.err.line(`job ${job} may run for ${timeLimitText(view)}`)
}

async function extendWait(invocation: Invocation<object>, waitMs: number): Promise<void> {
  const { output } = invocation
  const { client, job } = await connectToJob(invocation)
  const response = client.jobs[':job'].extend.$post({ param: { job }, json: { waitMs } })
  const view = await responseJson(response)
  if (output.json) return printJson(output, view)
  const leftMs = (view.waiting?.untilAt ?? 0) - Date.now()
  output.err.line(
    leftMs > waitMs
      ? `job ${job} already waits up to ${duration(leftMs)}`
      : `job ${job} keeps its place, and waits up to ${duration(waitMs)} from now`
  )
  await printGiveUpWarnings(client, output.err, [view])
}
