/** `swarm job logs JOB`: prints the log of a job. */
import { responseJson, type ApiClient, responseBytes } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { queuedText } from '../../format/job-rows.ts'
import type { Sink } from '../../terminal/output.ts'
import { jobLogPrinter, type LogForm } from '../../job-text/labels.ts'
import { connectToOneJob } from './named-job.ts'
import { hasTerminal, whileReachable } from '../../connection/unreachable.ts'

export interface LogsFlags {
  follow?: true
  raw?: true
}

/** Prints lines labeled by provider, the raw bytes (`--raw`), or one JSON object per line (`--json`). */
export async function showLogs(invocation: Invocation<LogsFlags>): Promise<void> {
  const { flags, output } = invocation
  if (output.json && flags.raw === true)
    throw new UsageError('--raw cannot be combined with --json: remove one of them')
  const { client, job } = await connectToOneJob(invocation, { mayBeWorker: true })
  const form = output.json ? 'json' : flags.raw === true ? 'raw' : 'labelled'
  const view = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  if (!output.json && view.phase !== 'ended' && view.startedAt === undefined && (view.logParts ?? []).length === 0) {
    const hint = flags.follow === true ? '' : '; add --follow to wait for its output'
    output.err.line(`${job} has not started yet (${queuedText(view) ?? view.phase})${hint}`)
  }
  await printLog(client, output.out, job, { form, follow: flags.follow === true })
}

/** Prints a job's log from the beginning. With `follow`, keeps streaming until the log ends. */
export async function printLog(
  client: ApiClient,
  out: Sink,
  job: string,
  { form, follow }: { form: LogForm; follow: boolean }
): Promise<void> {
  const param = { job }
  let view = await responseJson(client.jobs[':job'].$get({ param }))
  const printer = jobLogPrinter(out, () => view, form)
  const query = { follow: follow ? 'true' : 'false', keepWaiting: 'true' } as const
  await whileReachable(client, follow && !hasTerminal() ? [job] : [], async (signal) => {
    for await (const chunk of responseBytes(client.jobs[':job'].logs.$get({ param, query }, { init: { signal } }))) {
      // Refresh the job, since a new attempt may have begun.
      if (view.phase !== 'ended') view = await responseJson(client.jobs[':job'].$get({ param }))
      printer.write(chunk)
    }
  }).finally(() => printer.end())
}
