/** `swarm job logs JOB`: prints the log of a job. */
import { responseJson, type ApiClient, responseBytes } from '../../http/client.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { queuedText } from '../../format/job-rows.ts'
import type { Sink } from '../../terminal/output.ts'
import { jobLogPrinter, type LogForm } from '../../job-text/labels.ts'
import { Tail } from '../../job-text/tail.ts'
import { LOG_OFFSET_HEADER, LogCursor } from '../../../core/text/log-gap.ts'
import { ifGiven, readInteger } from '../../submit/job/values.ts'
import { connectToOneJob } from './named-job.ts'
import { hasTerminal, whileReachable } from '../../connection/unreachable.ts'

const MAX_TAIL_LINES = 10_000_000

export interface LogsFlags {
  follow?: true
  raw?: true
  tail?: string
}

export function tailLines({ tail }: LogsFlags): number | undefined {
  return ifGiven(tail, (value) => readInteger('--tail', value, 0, MAX_TAIL_LINES))
}

/** Prints lines labeled by provider, the raw bytes (`--raw`), or one JSON object per line (`--json`). */
export async function showLogs(invocation: Invocation<LogsFlags>): Promise<void> {
  const { flags, output } = invocation
  if (output.json && flags.raw === true)
    throw new UsageError('--raw cannot be combined with --json: remove one of them')
  const lines = tailLines(flags)
  const { client, job } = await connectToOneJob(invocation, { mayBeWorker: true })
  const form = output.json ? 'json' : flags.raw === true ? 'raw' : 'labelled'
  const view = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  if (!output.json && view.phase !== 'ended' && view.startedAt === undefined && (view.logParts ?? []).length === 0) {
    const hint = flags.follow === true ? '' : '; add --follow to wait for its output'
    output.err.line(`${job} has not started yet (${queuedText(view) ?? view.phase})${hint}`)
  }
  await printLog(client, output.out, job, { form, follow: flags.follow === true, lines })
}

/** Prints a job's log, or its last `lines`. With `follow`, keeps streaming until the log ends. */
export async function printLog(
  client: ApiClient,
  out: Sink,
  job: string,
  { form, follow, lines }: { form: LogForm; follow: boolean; lines?: number | undefined }
): Promise<void> {
  const param = { job }
  let view = await responseJson(client.jobs[':job'].$get({ param }))
  const tail = lines === undefined ? undefined : new Tail(out, lines)
  const cursor = new LogCursor()
  const printer = jobLogPrinter(tail?.sink ?? out, () => view, form, cursor)
  const print = async (follows: boolean): Promise<void> => {
    const start = lines === undefined || follows ? { offset: String(cursor.offset) } : { tail: String(lines) }
    const query = { ...start, follow: follows ? 'true' : 'false', keepWaiting: 'true' } as const
    await whileReachable(client, follows && !hasTerminal() ? [job] : [], async (signal) => {
      const response = client.jobs[':job'].logs.$get({ param, query }, { init: { signal } })
      cursor.offset = Number((await response).headers.get(LOG_OFFSET_HEADER) ?? cursor.offset)
      for await (const chunk of responseBytes(response)) {
        // Refresh the job, since a new attempt may have begun.
        if (view.phase !== 'ended') view = await responseJson(client.jobs[':job'].$get({ param }))
        printer.write(chunk)
      }
    })
  }
  try {
    if (tail !== undefined && follow) {
      await print(false)
      tail.release()
    }
    await print(follow)
  } finally {
    printer.end()
    tail?.release()
  }
}
