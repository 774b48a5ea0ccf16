/** `swarm job extend`: lets a queued job wait longer. */
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import { duration } from '../../format/units.ts'
import { responseJson } from '../../http/client.ts'
import { time } from '../../submit/job/values.ts'
import { printJson } from '../../terminal/output.ts'
import { printGiveUpWarnings } from '../../connection/give-up.ts'

export async function extendWait(invocation: Invocation<{ wait?: string }>): Promise<void> {
  const { flags, output } = invocation
  if (flags.wait === undefined) throw new UsageError('--wait is missing', 'say how long from now, like --wait 4h')
  const waitMs = time('--wait', flags.wait)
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
