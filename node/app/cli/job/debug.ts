/** `swarm job debug JOB`: attaches this terminal to a job's pdb prompts, or runs piped commands at them. */
import { responseJson, type ApiClient, responseBytes } from '../../http/client.ts'
import { rankQuery } from '../attach/rank.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { DebugSession } from '../debug/session.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { breakpointDetector } from '../run/progress/breakpoints.ts'
import { logPrinter } from '../../job-text/labels.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import type { Sink } from '../../terminal/output.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import { LogCursor } from '../../../core/text/log-gap.ts'

export async function debugJob(invocation: Invocation<{ rank?: string }>): Promise<number> {
  const { out, err, json } = invocation.output
  const { rank } = rankQuery(invocation.flags.rank)
  const { client, socket, job } = await connectToJob(invocation)
  const {
    phase,
    nodes,
    totalGpus,
    maxNodes = totalGpus ?? nodes
  } = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  const hint = `see how it ended: swarm job wait ${job}`
  if (phase === 'finishing' || phase === 'ended') throw new UsageError(`job ${job} has ended`, hint)
  using interrupt = listenForInterrupt()
  const detach = new AbortController()
  const failure = Promise.withResolvers<never>()
  const signal = AbortSignal.any([interrupt.signal, detach.signal])
  let selected: string | undefined
  const session: DebugSession = new DebugSession({
    client,
    socket,
    job,
    rank,
    err,
    print: (text) => out.line(json ? JSON.stringify({ process: selected, text }) : text),
    onSelect: (name) => (selected = name),
    onLeave: () => detach.abort(),
    onError(error) {
      if (selected === undefined && (maxNodes === 1 || rank !== undefined)) failure.reject(error)
      else session.console.printNotice(plain(error.message))
    }
  })
  err.line(err.colors.dim(`waiting for a breakpoint in job ${job}; Ctrl+C detaches`))
  let hasEnded = false
  try {
    await Promise.race([failure.promise, followLog(client, job, session, err, signal)])
    hasEnded = !signal.aborted
  } catch (error) {
    if (!signal.aborted) throw error
  } finally {
    detach.abort()
    session.close()
  }
  const { unsentLines, prompt } = session.console
  if (hasEnded && selected === undefined) throw new UsageError(`job ${job} ended without a prompt`, hint)
  if (hasEnded && unsentLines > 0 && !prompt.isTerminal)
    throw new UsageError(`job ${job} ended before ${count(unsentLines, 'command')} could run`, hint)
  err.line(hasEnded ? `the program has ended; ${hint}` : `detached; attach again: swarm job debug ${job}`)
  return interrupt.signal.aborted ? INTERRUPT_EXIT_CODE : ExitCode.ok
}

/** Prints new log lines until the log ends. When a line announces a breakpoint, searches for the stopped process. */
async function followLog(
  client: ApiClient,
  job: string,
  session: DebugSession,
  sink: Sink,
  signal: AbortSignal
): Promise<void> {
  const cursor = new LogCursor()
  const read = (follow: 'true' | 'false'): AsyncIterable<Uint8Array> =>
    responseBytes(
      client.jobs[':job'].logs.$get(
        { param: { job }, query: { follow, offset: String(cursor.offset), keepWaiting: 'true' } },
        { init: { signal } }
      )
    )
  for await (const chunk of read('false')) cursor.advance(chunk)
  session.search()
  const printer = logPrinter(sink, () => [], 'unlabelled')
  const announcesBreakpoint = breakpointDetector()
  for await (const chunk of read('true')) {
    if (announcesBreakpoint(chunk)) session.search()
    session.console.prompt.above(() => printer.write(chunk))
  }
  printer.end()
}
