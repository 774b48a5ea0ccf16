/** `swarm job debug JOB`: gives the pdb prompts of a job to this terminal, or runs commands from a pipe at them. */
import { answer, type ApiClient, bytes } from '../../http/client.ts'
import { rankQuery } from '../attach/rank.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { DebugSession } from '../debug/session.ts'
import { plain } from '../../format/text.ts'
import { count } from '../../format/units.ts'
import { stopDetector } from '../run/progress/breakpoints.ts'
import { logPrinter } from '../../job-text/labels.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import type { Sink } from '../../terminal/output.ts'
import { connectToJob } from '../../connection/resolve-job.ts'

export async function debugJob(invocation: Invocation<{ rank?: string }>): Promise<number> {
  const { out, err, json } = invocation.output
  const { rank } = rankQuery(invocation.flags.rank)
  const { client, socket, job } = await connectToJob(invocation)
  const { phase, nodes } = await answer(client.jobs[':job'].$get({ param: { job } }))
  const hint = `see how it ended: swarm job wait ${job}`
  if (phase === 'finishing' || phase === 'ended') throw new UsageError(`job ${job} has ended`, hint)
  using interrupt = listenForInterrupt()
  const left = new AbortController()
  const failure = Promise.withResolvers<never>()
  const signal = AbortSignal.any([interrupt.signal, left.signal])
  let selected: string | undefined
  const session: DebugSession = new DebugSession({
    client,
    socket,
    job,
    rank,
    err,
    print: (text) => out.line(json ? JSON.stringify({ process: selected, text }) : text),
    onSelect: (name) => (selected = name),
    onLeave: () => left.abort(),
    onError(error) {
      if (selected === undefined && (nodes === 1 || rank !== undefined)) failure.reject(error)
      else session.console.note(plain(error.message))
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
    left.abort()
    session.close()
  }
  const { unsentLines, prompt } = session.console
  if (hasEnded && selected === undefined) throw new UsageError(`job ${job} ended without a prompt`, hint)
  if (hasEnded && unsentLines > 0 && !prompt.isTerminal)
    throw new UsageError(`job ${job} ended before ${count(unsentLines, 'command')} could run`, hint)
  err.line(hasEnded ? `the program has ended; ${hint}` : `detached; attach again: swarm job debug ${job}`)
  return interrupt.signal.aborted ? INTERRUPT_EXIT_CODE : ExitCode.ok
}

/** Prints the new lines of the log until it is complete, and looks for the stops that they announce. */
async function followLog(
  client: ApiClient,
  job: string,
  session: DebugSession,
  sink: Sink,
  signal: AbortSignal
): Promise<void> {
  const read = (follow: 'true' | 'false'): AsyncIterable<Uint8Array> =>
    bytes(
      client.jobs[':job'].logs.$get({ param: { job }, query: { follow, keepWaiting: 'true' } }, { init: { signal } })
    )
  let oldBytes = 0
  for await (const piece of read('false')) oldBytes += piece.length
  session.search()
  const printer = logPrinter(sink, () => [], 'unlabelled')
  const hasStop = stopDetector()
  for await (const piece of read('true')) {
    if (hasStop(piece)) session.search()
    session.console.prompt.above(() => printer.write(piece.subarray(oldBytes)))
    oldBytes = Math.max(0, oldBytes - piece.length)
  }
  printer.end()
}
