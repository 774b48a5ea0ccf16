/**
 * Displays a job until it ends, for `swarm run` and `swarm job wait`. After Ctrl+C, a job that has been offered keeps
 * running, unless the user stops it.
 */
import type { LogEvent } from '../../../../core/events/events.ts'
import type { JobView } from '../../../../jobs/job.ts'
import type { PendingResult } from '../../apply/pending.ts'
import { ExitCode, exitCodeName } from '../../../command/exit-codes.ts'
import { type Interrupt, INTERRUPT_EXIT_CODE, isCtrlC } from '../../../terminal/interrupt.ts'
import { printJson, type Sink } from '../../../terminal/output.ts'
import { AcceptedProviders } from './accepted-providers.ts'
import { type BreakpointOptions, Breakpoints } from './breakpoints.ts'
import { askYesNo, type ConfirmingCommand, createConfirmer } from './confirm.ts'
import { Deferral, throwIfRefused } from './deferral.ts'
import { endJson, type EndOptions, printEnd, readEnd } from './end.ts'
import { followJob } from './follow.ts'
import { GiveUpWatch } from './give-up.ts'
import { jobLogPrinter, type LogPrinter, logPrinter } from '../../../job-text/labels.ts'
import { byStream, programOutput, repeatedOutput, StdoutGaps } from './program-output.ts'
import { createProgress } from './progress.ts'
import { printJobDetached } from '../../../job-text/summary.ts'
import { Outage } from './outage.ts'
import { StopQuestion } from './stop-question.ts'
import { CostMeter } from './cost-meter.ts'
import { canAsk, isAsking } from '../../../terminal/question.ts'

export interface WatchOptions
  extends EndOptions,
    Pick<BreakpointOptions, 'socket' | 'terminal'>,
    Pick<ConfirmingCommand, 'isSurelyHarmless'> {
  /** Events from this time on are shown; 0 for all. */
  sinceAt: number
  /** Whether to prompt for confirmation before the plan is committed. */
  asks: boolean
  /** Where the user's answers are remembered. Without it, each plan is asked about. */
  dataDir?: string
  /** Whether this command submitted the job. Without a terminal, it then cancels a job that stays unreachable. */
  ownsJob?: boolean
  /** Whether to print the log exactly as the program wrote it. By default, several providers' lines get their names. */
  isRawLog?: boolean
  /** Resolves with the result that is applied when the job has ended, if there is one. */
  pending?: Promise<PendingResult | undefined>
  /** Set if Ctrl+C in a terminal offers to stop the job. `left` is its signal. */
  interrupt?: Interrupt | undefined
  /** Called after an event was shown. */
  onEvent?: (event: LogEvent, view: JobView) => void
  /** Called before the terminal is needed for a question about the job's stop or its result. */
  endInput?: () => void
  /** Called when the user detaches, and resolves with the exit code. The default prints how to reattach. */
  onLeft?: () => Promise<number>
}

/** The events that decide about a confirmation prompt. */
const PROMPT_EVENTS: ReadonlySet<string> = new Set(['job:submitted', 'job:planned', 'job:waiting', 'job:started'])

/** Resolves with the exit code of the program, or with one of Swarm's own. */
export async function watchJob(options: WatchOptions): Promise<number> {
  const { client, output, job, left: interruptSignal, sinceAt } = options
  const breakpoints = new Breakpoints(options)
  using meter = new CostMeter(breakpoints.steps)
  const { steps } = meter
  const confirm = createConfirmer(client, output.err, job, askYesNo, {
    mayAsk: () => canAsk(output),
    ownsJob: options.ownsJob,
    isSurelyHarmless: options.isSurelyHarmless,
    acceptedProviders: options.dataDir === undefined ? undefined : new AcceptedProviders(client, options.dataDir)
  })
  const showPlan = output.err.isTerminal || options.asks
  const isElastic = (options.needs?.minNodes ?? 0) > 0
  const isPerNode = options.needs?.perNode
  const progress = createProgress({ steps, sink: output.err, showPlan, isElastic, isPerNode, asks: options.asks })
  let latest: JobView | undefined
  const logSink = output.json ? output.err : output.out
  const clearing = (sink: Sink): Sink => ({
    ...sink,
    line(text = '') {
      steps.clear()
      sink.line(text)
    }
  })
  const clearingSink = clearing(logSink)
  const hasRanks = options.needs?.perNode === true
  // On a terminal, strip control sequences, since the log is untrusted.
  const rawPrinter = (sink: Sink): LogPrinter =>
    sink.isTerminal ? logPrinter(sink, () => [], 'unlabelled') : programOutput(sink, output.err, hasRanks)
  const { stderr } = options
  // The log of an earlier submission mixes stdout and stderr, so a file must not pass for the program's stdout.
  const form = options.ownsJob === true || (output.err.isBrief === true && logSink.isTerminal) ? 'brief' : 'labelled'
  /** Where in the log the bytes begin that are being printed, and where those with the first stdout began. */
  let offset = 0
  let firstStdoutOffset = Infinity
  const stdout: Sink = {
    ...clearingSink,
    write(bytes) {
      firstStdoutOffset = Math.min(firstStdoutOffset, offset)
      clearingSink.write(bytes)
    }
  }
  const merged = options.isRawLog === true ? rawPrinter(stdout) : jobLogPrinter(clearingSink, () => latest, form)
  const streams = stderr === undefined ? merged : byStream(merged, rawPrinter(clearing(stderr)))
  // Piped output is a result, so a gap in it is a failure.
  const piped = stderr !== undefined && !logSink.isTerminal ? new StdoutGaps(hasRanks) : undefined
  const printer: LogPrinter = {
    write(bytes) {
      offset = piped?.offset ?? 0
      piped?.advance(bytes)
      streams.write(bytes)
    },
    end: () => streams.end()
  }
  const deferral = new Deferral({ ...options, steps })
  using outage = new Outage({ ...options, steps })
  using giveUp = new GiveUpWatch({ ...options, steps })
  const { interrupt, terminal = output } = options
  const mayAsk = (): boolean =>
    canAsk(terminal) && !isAsking() && !breakpoints.isInUse && latest?.waitsFor === undefined
  const onAsk = (): void => options.endInput?.()
  const question = interrupt && new StopQuestion({ interrupt, client, job, err: terminal.err, steps, mayAsk, onAsk })
  try {
    const view = await followJob({
      client,
      job,
      sinceAt,
      signal: interruptSignal,
      log: options.showsLog === false ? undefined : breakpoints.wrapLogPrinter(printer),
      marks: stderr !== undefined,
      onView: (view) => {
        latest = view
        meter.show(view)
        outage.show(view)
        deferral.show(view)
      },
      onOverdue: (error) => outage.onOverdue(error),
      onEvent: async (event, view, promptSignal) => {
        breakpoints.printAbove(() => progress(event, view))
        giveUp.pause()
        if (PROMPT_EVENTS.has(event.event) && options.asks) await confirm(event, view, promptSignal)
        giveUp.show(view)
        options.onEvent?.(event, view)
      }
    }).finally(() => {
      question?.[Symbol.dispose]()
      breakpoints.close()
    })
    options.endInput?.()
    meter.show(view)
    throwIfRefused(view)
    const hasRepeated = piped !== undefined && view.logParts?.some((part) => part.offset > firstStdoutOffset) === true
    const findings = hasRepeated ? [repeatedOutput(stderr !== output.err)] : []
    const exitCode = await finish({ ...options, findings }, view, outage.hasCanceled)
    if (piped?.hasGap !== true) return exitCode
    output.err.line(
      'the output is incomplete: it was printed faster than it was read. Write it to a file in $SWARM_OUTPUT'
    )
    return exitCode === ExitCode.ok ? ExitCode.badResult : exitCode
  } catch (error) {
    if (!interruptSignal.aborted) throw error
    steps.close()
    output.err.line()
    if (options.ownsJob === true && isCtrlC(interruptSignal) && (await deferral.cancel())) return INTERRUPT_EXIT_CODE
    if (options.onLeft !== undefined) return await options.onLeft()
    printJobDetached(output.err, job)
    if (output.json) printJson(output, { job, output: latest?.output, detached: true })
    return INTERRUPT_EXIT_CODE
  } finally {
    steps.close()
  }
}

/** Reports the end of a job, and returns the command's exit code. */
async function finish(options: WatchOptions, view: JobView, wasCanceledAsUnreachable: boolean): Promise<number> {
  const { output } = options
  const end = await readEnd(options, view, wasCanceledAsUnreachable)
  const pending = await options.pending
  if (pending === undefined) {
    if (output.json) printJson(output, endJson(end))
    await printEnd(options, end)
    return end.exitCode
  }
  // The JSON comes last here, since it reports what was applied.
  await printEnd({ ...options, namesFiles: false }, end)
  const applied = await pending.apply(end.view)
  // If the job failed, its own exit code takes precedence.
  if (applied?.complete === false && pending.isStrict && end.exitCode === ExitCode.ok) {
    end.exitCode = ExitCode.badResult
    end.exit = exitCodeName(ExitCode.badResult)
  }
  if (output.json) printJson(output, { ...endJson(end), applied })
  return end.exitCode
}
