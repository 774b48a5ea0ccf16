/** Turns the events of a job into numbered steps. The event says when something happened, the job's state says to whom. */
import { EndCause } from '../../../../../protocol/messages/messages.ts'
import { refusalLabel } from '../../../../../protocol/market/refusal-words.ts'
import type { LogEvent } from '../../../../core/events/events.ts'
import type { JobView, ProgressView } from '../../../../jobs/job.ts'
import { busyText, isPoolStarting, poolWaitText, type WaitingForBusy } from '../../../../core/text/waiting-for-busy.ts'
import { preparingText } from '../../../../core/preparing.ts'
import type { Idle } from '../../../../core/usage/idle.ts'
import { heldUpText } from '../../../format/held-up.ts'
import { plain } from '../../../format/text.ts'
import { idleText } from '../../../format/usage.ts'
import { bytes, count, duration, listed, metricsText } from '../../../format/units.ts'
import type { Sink } from '../../../terminal/output.ts'
import { heldLines } from './held.ts'
import { outcomeText } from '../../../job-text/outcome.ts'
import { relaxedText } from '../../../submit/job/packages.ts'
import {
  broughtBy,
  planNotes,
  type PlanRow,
  planTable,
  readinessLine,
  timeLine,
  withRelation
} from '../../../job-text/plan.ts'
import {
  again,
  connection,
  leased,
  memberLost,
  nameOf,
  names,
  reason,
  relayOf,
  roles,
  memberChange
} from '../../../job-text/text.ts'
import { funnelLine } from '../../../job-text/refusals.ts'
import type { Steps } from '../../../format/steps.ts'
import { type LatestScalar, latestScalars, type ScalarCurve } from '../../../../../protocol/messages/scalars.ts'
import { createPreparationPrinter } from './preparation.ts'
import { scalarsText } from '../../../format/scalars.ts'
import { currentPriceLines, type Priced } from '../../../job-text/prices.ts'

/** Without a terminal, reports of the program are printed at most this often. */
const REPORT_INTERVAL_MS = 10_000

export interface ProgressContext {
  steps: Steps
  sink: Sink
  /** Whether to print the plan's table too. */
  showPlan: boolean
  /** Whether the job may start again after a loss. */
  isElastic?: boolean
  /** Whether the user is asked before the job starts. */
  asks?: boolean | undefined
}

interface EventContext extends ProgressContext {
  /** The latest plan. */
  plan: readonly PlanRow[]
  /** By pair of providers, the relay between them, or '' if they reach each other directly. */
  relayed: ReadonlyMap<string, string>
}

/** Returns a function that shows one event after the other. Its `view` is the job's current state. */
export function createProgress(context: ProgressContext): (event: LogEvent, view: JobView) => void {
  let plan: readonly PlanRow[] = []
  const report = createReporter(context.steps, context.sink)
  const showScalars = createScalarPrinter(context.steps, context.sink)
  const notePreparation = createPreparationPrinter(context.steps, context.sink)
  let relaxedWhy: unknown
  let trouble = ''
  let arePricesShown = false
  /** What was said about the current wait, without its times. */
  const waits = new Set<string>()
  const relayed = new Map<string, string>()
  return (event, view) => {
    showScalars(event)
    if (event.event === 'job:progress') return report(event)
    if (event.event === 'network:path') {
      const pair = [String(event.peer), String(event['other'])].sort().join(' ')
      if (event.attempt === view.attempt) relayed.set(pair, relayOf(event, view))
      return
    }
    if (event.event === 'job:committed') relayed.clear()
    if (event.event === 'job:preparing' && / does not answer/.test(String(event['line']))) {
      // A provider repeats what it is doing every few seconds.
      const line = plain(String(event['line']))
      if (line !== trouble) context.steps.note(context.sink.colors.yellow((trouble = line)))
    } else notePreparation(event)
    if (event.event === 'job:relaxed') {
      relaxedWhy = event['why']
      return context.steps.note(context.sink.colors.yellow(relaxedText(event)))
    }
    // It was just told why the packages cannot be had.
    if (event.event === 'job:attempt-failed' && event['detail'] === relaxedWhy) return context.steps.now('')
    // A job that has to wait has no plan yet that would name its prices.
    if (!arePricesShown && event['prices'] !== undefined && event.event !== 'job:planned')
      for (const line of currentPriceLines(event as Priced)) context.steps.note(line)
    const shown = arePricesShown ? { ...event, prices: [] } : event
    arePricesShown ||= event['prices'] !== undefined
    if (event.event === 'job:waiting' || event.event === 'job:queue-moved') return showWaiting(context, waits, event)
    if (event.event === 'job:offered' && waits.size > 0) {
      // The same providers are asked again, which is nothing new, unless none of them is busy any more.
      if (view.waiting === undefined) context.steps.now('looking for a provider')
      return
    }
    if (event.event === 'job:planned' || event.event === 'job:awarded') waits.clear()
    const lastKey = planKey(plan)
    // Only the first plan explains restarts. After a wait, it is not that of the first attempt.
    const isElastic = context.isElastic === true && plan.length === 0
    if (event.event === 'job:planned') plan = (event['plan'] ?? []) as PlanRow[]
    showEvent(
      { ...context, plan, relayed, isElastic, showPlan: context.showPlan && planKey(plan) !== lastKey },
      shown,
      view
    )
  }
}

function showWaiting({ steps, sink, asks }: ProgressContext, said: Set<string>, event: LogEvent): void {
  const waiting = event as unknown as WaitingForBusy & { untilAt?: number }
  const text = waitingText(waiting, event.t)
  // Jobs that queue behind this one are not worth another line.
  const topic = `${poolWaitText(waiting)} ${waiting.queue?.place ?? ''}`
  const isFirst = said.size === 0
  const isNewTopic = !said.has(topic)
  // A job that was overtaken returns to a place that it had before.
  if (waiting.queue !== undefined) said.clear()
  said.add(topic)
  // A question follows on a terminal, over which nothing may be drawn.
  const isAsking = isFirst && asks === true
  // The line of the current activity is too short for a pool's causes.
  const isNote = isNewTopic && (isAsking || !sink.isTerminal || hasPoolCause(waiting))
  const brief = isPoolStarting(waiting) ? 'waiting for the pool' : 'waiting for a provider'
  steps.now(isAsking ? '' : hasPoolCause(waiting) ? brief : text)
  if (isNote) steps.note(text)
}

function hasPoolCause({ pools = [] }: WaitingForBusy): boolean {
  return pools.some(({ pending, problem }) => (pending ?? problem) !== undefined)
}

/** `all 7 providers are busy; the job is queued and starts when one is free (waiting up to 10 min)` */
export function waitingText(waiting: WaitingForBusy & { untilAt?: number }, nowAt: number): string {
  const { untilAt } = waiting
  return `${plain(busyText(waiting))}${untilAt === undefined ? '' : ` (waiting up to ${duration(Math.max(0, untilAt - nowAt))})`}`
}

/** Shows what the program reports: on a terminal as the current activity, elsewhere as a line now and then. */
export function createReporter(steps: Steps, sink: Sink): (event: LogEvent) => void {
  let lineAt = -Infinity
  return (event) => {
    const text = metricsText(event as unknown as ProgressView)
    if (sink.isTerminal) return steps.now(text)
    if (event.t - lineAt < REPORT_INTERVAL_MS) return
    lineAt = event.t
    steps.note(text)
  }
}

/** Shows logged scalars in the same way until the program reports, and prints their last values at the job's end. */
function createScalarPrinter(steps: Steps, sink: Sink): (event: LogEvent) => void {
  let latest: LatestScalar[] = []
  let last: LogEvent | undefined
  let printed = { at: -Infinity, text: '' }
  let reports = false
  const print = (at: number): void => {
    const text = scalarsText(latest)
    if (text !== printed.text) steps.note(text)
    printed = { at, text }
  }
  return (event) => {
    reports ||= event.event === 'job:progress'
    if (reports) return
    if (event.event === 'job:ended') print(event.t)
    if (event.event !== 'job:scalars') return
    const isSameSource = last?.attempt === event.attempt && last?.peer === event.peer
    if (isSameSource && Number(event['number']) < Number(last?.['number'])) return
    last = event
    latest = latestScalars(isSameSource ? latest : [], (event['curves'] ?? []) as ScalarCurve[])
    if (sink.isTerminal) steps.now(scalarsText(latest))
    else if (event.t - printed.at >= REPORT_INTERVAL_MS) print(event.t)
  }
}

/** Identifies a plan by its providers, their roles and their prices, so that the same plan is not printed twice. */
function planKey(plan: readonly PlanRow[]): string {
  return plan.map((row) => `${row.peer} ${row.role} ${row.priceMicroPerGpuHour} ${row.payment?.currency}`).join('\n')
}

function showEvent(context: EventContext, event: LogEvent, view: JobView): void {
  const { steps, sink, plan, relayed } = context
  const warn = (text: string): void => steps.note(sink.colors.yellow(text))
  switch (event.event) {
    case 'job:offered':
      if (event['isSplit'] === true) return steps.now('no single provider fits; asking your machines and friends')
      steps.done(
        'offer',
        `asked the network for ${count(view.nodes, 'provider')}${event.attempt === 1 ? '' : ` (attempt ${event.attempt})`}`,
        event.t
      )
      return steps.now('collecting bids')
    case 'job:planned':
      return showPlan(context, event, view)
    case 'job:awarded':
      return steps.now(`reserving units on ${names(view)}`)
    case 'job:granted':
    case 'job:committed':
      return steps.now(`confirming leases with ${names(view)}`)
    case 'job:leased':
      steps.done(
        'lease',
        `leased ${view.members.length} of ${count(view.funnel.bids, 'bidder')}: ${leased(view, plan)}`,
        event.t
      )
      return steps.now(
        view.nodes > 1 ? 'connecting the providers and preparing the sandboxes' : 'preparing the sandbox'
      )
    case 'job:preparing':
      return steps.now(preparingText(plain(String(event['line']))))
    case 'job:started':
      steps.now('')
      return steps.done(
        'start',
        `${view.nodes > 1 ? `the providers are connected${connection(relayed)}` : 'the sandbox is ready'}; the program runs on ${roles(view)}`,
        event.t
      )
    case 'job:refused':
      if (event['of'] === 'award')
        steps.note(`${nameOf(view, event.peer)} refused the lease: ${plain(refusalLabel(String(event['code'])))}`)
      return
    case 'job:withdrawing':
      return steps.now('aborting this attempt')
    case 'job:attempt-failed':
      steps.now('')
      return warn(`attempt ${event.attempt} failed: ${reason(event)}${again(event)}`)
    case 'job:member-lost':
      return warn(memberLost(event))
    case 'job:lead-changed':
    case 'job:member-added':
    case 'job:member-joined':
      return steps.note(memberChange(event))
    case 'job:held-up':
      return warn(heldUpText(event))
    case 'job:replacing':
      return steps.note(`replacing ${nameOf(view, event.peer)} with another provider`)
    case 'job:not-replaced':
      return warn(
        `not replacing ${nameOf(view, event.peer)}: the last restarts made no progress, so the job would fail instead of restarting`
      )
    case 'job:attempt-lost':
      return steps.now('waiting for the other providers to stop, then restarting')
    case 'job:driver-lost':
      if (event['again'] === true) return steps.now('waiting for the other providers to stop, then restarting')
      return showOutcome({ steps, sink }, event, view)
    case 'job:held': {
      const [failure = '', ...commands] = heldLines(view, event.t)
      steps.note(sink.colors.red(failure))
      for (const command of commands) steps.note(command)
      return steps.now('the program failed; its sandbox is kept')
    }
    case 'job:not-held':
      return warn(
        `${nameOf(view, event.peer)} does not keep the sandboxes of failed programs: it does not allow shell access to jobs, or runs an older version of Swarm`
      )
    case 'job:finishing':
      return showOutcome({ steps, sink }, event, view)
    case 'job:gpus-idle':
      if (view.held !== undefined) return
      return warn(idleText(event as unknown as Idle, (peer) => nameOf(view, peer)))
    case 'result:uploading':
      return steps.now(
        `uploading the result: ${bytes(Number(event['sentBytes']))} of ${bytes(Number(event['sizeBytes']))}`
      )
    case 'job:fetching':
      return steps.now(
        `downloading the result: ${bytes(Number(event['haveBytes']))} of ${bytes(Number(event['sizeBytes']))} from ${plain(String(event['name']))}`
      )
    case 'job:result-awaited':
      return steps.now(
        `waiting for the files of ${listed((event['names'] as string[]).map(plain))}, currently unreachable`
      )
    default:
      return
  }
}

function showOutcome({ steps, sink }: Pick<ProgressContext, 'steps' | 'sink'>, event: LogEvent, view: JobView): void {
  if (view.outcome !== undefined) steps.done('end', paintOutcome(sink, view, event.t), event.t)
  const mayBeSaving = view.outcome?.cause === EndCause.stopped || view.outcome?.cause === EndCause.termOver
  steps.now(
    mayBeSaving ? 'waiting for the program to save its work, then downloading the result' : 'downloading the result'
  )
}

function showPlan(
  { steps, sink, showPlan: isShown, isElastic, asks, plan: rows }: EventContext,
  event: LogEvent,
  view: JobView
): void {
  const chosen = rows.filter(({ role }) => role === 'member').map((row) => withRelation(plain(row.name), row))
  steps.now('')
  steps.done(
    'plan',
    `${count(rows.length, 'bid')}, chose ${listed(chosen)}  ${sink.colors.dim(funnelLine(view.funnel))}`,
    event.t
  )
  for (const line of planNotes(event, rows, isElastic === true)) steps.note(line)
  const brings = broughtBy(event)
  if (brings !== undefined) steps.note(readinessLine(rows, brings))
  // Without a question, only what is known is worth a line.
  if (asks === true || rows.some(({ expected }) => expected !== undefined)) steps.note(timeLine(rows))
  if (!isShown) return
  for (const line of planTable(sink, rows, view.members, brings).split('\n')) steps.note(line)
}

function paintOutcome({ colors }: Sink, view: JobView, at: number): string {
  const { outcome, startedAt } = view
  if (outcome === undefined) return ''
  const paint = outcome.cause === 'succeeded' ? colors.green : colors.red
  const took = startedAt === undefined ? '' : colors.dim(`  after ${duration(Math.max(0, at - startedAt))}`)
  return `${paint(outcomeText(view, outcome))}${took}`
}
