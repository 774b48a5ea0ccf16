/**
 * Renders a job's events as numbered progress steps. Times come from the events, and provider details from the job's
 * current state. A brief sink hides the steps, and gets one line that names the job and its providers.
 */
import { EndCause } from '../../../../../protocol/messages/messages.ts'
import { refusalLabel } from '../../../../../protocol/market/refusal-words.ts'
import type { LogEvent } from '../../../../core/events/events.ts'
import type { JobView, ProgressView } from '../../../../jobs/job.ts'
import {
  busyText,
  closedWaitText,
  isPoolStarting,
  poolWaitText,
  type WaitingForBusy
} from '../../../../core/text/waiting-for-busy.ts'
import { preparingText } from '../../../../core/preparing.ts'
import type { Idle } from '../../../../core/usage/idle.ts'
import { heldUpText } from '../../../format/held-up.ts'
import { plain } from '../../../format/text.ts'
import { idleText } from '../../../format/usage.ts'
import { bytes, count, duration, listed, metricsText } from '../../../format/units.ts'
import type { Sink } from '../../../terminal/output.ts'
import { briefPlanLines } from './brief-plan.ts'
import { heldLines } from './held.ts'
import { outcomeText } from '../../../job-text/outcome.ts'
import { relaxedText } from '../../../submit/job/packages.ts'
import {
  dependencyKindOf,
  planNotes,
  type PlanRow,
  planTable,
  readinessLine,
  timeLine,
  withRelation
} from '../../../job-text/plan.ts'
import {
  retryText,
  connectionText,
  leasedText,
  memberLostText,
  nameOf,
  memberNamesText,
  reason,
  relayOf,
  memberRolesText,
  memberChangeText
} from '../../../job-text/text.ts'
import { funnelLine } from '../../../job-text/refusals.ts'
import type { Steps } from '../../../format/steps.ts'
import { type LatestScalar, latestScalars, type ScalarCurve } from '../../../../../protocol/messages/scalars.ts'
import { createPreparationPrinter } from './preparation.ts'
import { scalarsText } from '../../../format/scalars.ts'
import { currentPriceLines, type Priced } from '../../../job-text/prices.ts'
import { wantedText } from '../../../format/members.ts'

/** Without a terminal, the program's metrics are printed at most this often. */
const REPORT_INTERVAL_MS = 10_000

export interface ProgressContext {
  steps: Steps
  sink: Sink
  /** Whether to print the plan's table too. */
  showPlan: boolean
  /** Whether the job may restart after losing a provider. */
  isElastic?: boolean
  /** Whether every member runs the program. */
  isPerNode?: boolean | undefined
  /** Whether the user is prompted before the job starts. */
  asks?: boolean | undefined
}

interface EventContext extends ProgressContext {
  /** The latest plan. */
  plan: readonly PlanRow[]
  /** The relay used by each pair of providers, or '' for a direct connection. */
  relayed: ReadonlyMap<string, string>
  /** The brief lines of the latest plan. They are printed again only if a later plan adds to them. */
  planLines: Set<string>
}

/** Returns a function that displays each event in turn. Its `view` argument is the job's current state. */
export function createProgress(context: ProgressContext): (event: LogEvent, view: JobView) => void {
  let plan: readonly PlanRow[] = []
  const report = createReporter(context.steps, context.sink)
  const showScalars = createScalarPrinter(context.steps, context.sink)
  const notePreparation = createPreparationPrinter(context.steps, context.sink)
  let relaxedReason: unknown
  let lastUnresponsiveLine = ''
  let arePricesShown = false
  /** Keys of the waiting messages (topics) already printed for the current wait. They exclude times, which change. */
  const printedWaitTopics = new Set<string>()
  const relayed = new Map<string, string>()
  const planLines = new Set<string>()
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
      // Skip duplicates: a provider repeats its status every few seconds.
      const line = plain(String(event['line']))
      if (line !== lastUnresponsiveLine) context.steps.note(context.sink.colors.yellow((lastUnresponsiveLine = line)))
    } else notePreparation(event)
    if (event.event === 'job:relaxed') {
      relaxedReason = event['why']
      return context.steps.note(context.sink.colors.yellow(relaxedText(event)))
    }
    // Skip this failure. The `job:relaxed` note, printed when a job retries with looser package requirements, has just
    // given the same reason.
    if (event.event === 'job:attempt-failed' && event['detail'] === relaxedReason) return context.steps.now('')
    // A queued job has no plan yet, so show its prices from this event.
    if (!arePricesShown && event['prices'] !== undefined && event.event !== 'job:planned')
      for (const line of currentPriceLines(event as Priced)) context.steps.note(line)
    const eventToShow = arePricesShown ? { ...event, prices: [] } : event
    arePricesShown ||= event['prices'] !== undefined
    const isExtended = event.event === 'job:wait-extended' && event['busy'] !== undefined
    if (event.event === 'job:waiting' || event.event === 'job:queue-moved' || isExtended)
      return showWaiting(context, printedWaitTopics, event, view)
    if (event.event === 'job:offered' && printedWaitTopics.size > 0) {
      // A queued job repeats its offer. Report that only if no provider is busy any more.
      if (view.waiting === undefined) context.steps.now('looking for a provider')
      return
    }
    if (event.event === 'job:planned' || event.event === 'job:awarded') printedWaitTopics.clear()
    const lastKey = planKey(plan)
    // Mention restarts only with the first plan shown, which after a wait may belong to a later attempt.
    const isElastic = context.isElastic === true && plan.length === 0
    if (event.event === 'job:planned') plan = (event['plan'] ?? []) as PlanRow[]
    showEvent(
      { ...context, plan, relayed, planLines, isElastic, showPlan: context.showPlan && planKey(plan) !== lastKey },
      eventToShow,
      view
    )
  }
}

function showWaiting(
  { steps, sink, asks }: ProgressContext,
  printedTopics: Set<string>,
  event: LogEvent,
  { job }: JobView
): void {
  const waiting = event as unknown as WaitingForBusy & { untilAt?: number }
  const text = waitingText(waiting, event.t)
  // The topic includes this job's queue position but not the queue's length, so jobs that queue behind it cause no new
  // line.
  const topic = `${poolWaitText(waiting)} ${closedWaitText(waiting)} ${waiting.outdated?.join() ?? ''} ${waiting.queue?.place ?? ''} ${waiting.queue?.gpuLimit ?? ''}`
  const isFirst = printedTopics.size === 0
  const isNewTopic = !printedTopics.has(topic)
  // Forget earlier positions, since a job that is overtaken returns to one of them.
  if (waiting.queue !== undefined) printedTopics.clear()
  printedTopics.add(topic)
  // A confirmation prompt follows, and the live status line must not draw over it.
  const isAsking = isFirst && asks === true
  // A pool's reasons for waiting are too long for the live status line, so print them as a note.
  const isNote = isNewTopic && (isAsking || !sink.isTerminal || hasPoolCause(waiting))
  const brief = isPoolStarting(waiting) ? 'waiting for the pool' : 'waiting for a provider'
  steps.now(isAsking ? '' : hasPoolCause(waiting) ? brief : text)
  // The user may leave before the job starts, so she needs its ID now.
  if (isFirst && sink.isBrief === true) steps.note(`job ${job}: ${text}`)
  else if (isNote) steps.note(text)
}

function hasPoolCause({ pools = [] }: WaitingForBusy): boolean {
  return pools.some(({ pending, problem }) => (pending ?? problem) !== undefined)
}

/** For example: `all 7 providers are busy; the job is queued and starts when one is free (waiting up to 10 min)` */
export function waitingText(waiting: WaitingForBusy & { untilAt?: number }, nowAt: number): string {
  const { untilAt } = waiting
  return `${plain(busyText(waiting))}${untilAt === undefined ? '' : ` (waiting up to ${duration(Math.max(0, untilAt - nowAt))})`}`
}

/**
 * Shows the metrics that the program reports: in the live status line on a terminal, and otherwise as periodic lines.
 */
export function createReporter(steps: Steps, sink: Sink): (event: LogEvent) => void {
  let lastPrintedAt = -Infinity
  return (event) => {
    const text = metricsText(event as unknown as ProgressView)
    if (sink.isTerminal) return steps.now(text)
    if (event.t - lastPrintedAt < REPORT_INTERVAL_MS) return
    lastPrintedAt = event.t
    steps.note(text)
  }
}

/**
 * Shows logged scalars like `createReporter` shows metrics, until the program reports metrics itself. Prints their
 * final values when the job ends.
 */
function createScalarPrinter(steps: Steps, sink: Sink): (event: LogEvent) => void {
  let latest: LatestScalar[] = []
  let last: LogEvent | undefined
  let printed = { at: -Infinity, text: '' }
  let hasReports = false
  const print = (at: number): void => {
    const text = scalarsText(latest)
    if (text !== printed.text) steps.note(text)
    printed = { at, text }
  }
  return (event) => {
    hasReports ||= event.event === 'job:progress'
    if (hasReports) return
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

/** Shows an event on the way to the start without bids and leases. Returns false for any other event. */
function showBriefly(context: EventContext, event: LogEvent, view: JobView): boolean {
  const { steps, sink, relayed, planLines, isElastic = false, isPerNode = false, asks = false } = context
  switch (event.event) {
    case 'job:offered':
      if (event['isSplit'] === true) return false
      steps.now(`looking for ${view.nodes === 1 && view.totalGpus === undefined ? 'a provider' : wantedText(view)}`)
      return true
    case 'job:planned': {
      const lines = briefPlanLines(event, { isElastic, isPerNode, asks })
      steps.now('')
      if (lines.some((line) => !planLines.has(line))) for (const line of lines) steps.note(line)
      planLines.clear()
      for (const line of lines) planLines.add(line)
      return true
    }
    case 'job:awarded':
    case 'job:granted':
    case 'job:committed':
      steps.now(`starting on ${memberNamesText(view)}`)
      return true
    case 'job:started': {
      const providers = listed(view.members.map((member) => withRelation(plain(member.name), member)))
      const isRelayed = [...relayed.values()].some((relay) => relay !== '')
      const attempt = event.attempt === 1 ? '' : ` (attempt ${event.attempt})`
      steps.now('')
      steps.note(
        sink.colors.dim(`job ${view.job} runs on ${providers}${isRelayed ? connectionText(relayed) : ''}${attempt}`)
      )
      return true
    }
    default:
      return false
  }
}

function showEvent(context: EventContext, event: LogEvent, view: JobView): void {
  const { steps, sink, plan, relayed } = context
  const warn = (text: string): void => steps.note(sink.colors.yellow(text))
  if (sink.isBrief === true && showBriefly(context, event, view)) return
  switch (event.event) {
    case 'job:offered':
      if (event['isSplit'] === true) return steps.now('no single provider fits; asking your machines and friends')
      steps.done(
        'offer',
        `asked the network for ${wantedText(view)}${event.attempt === 1 ? '' : ` (attempt ${event.attempt})`}`,
        event.t
      )
      return steps.now('collecting bids')
    case 'job:planned':
      return printPlan(context, event, view)
    case 'job:awarded':
      return steps.now(`reserving units on ${memberNamesText(view)}`)
    case 'job:granted':
    case 'job:committed':
      return steps.now(`confirming leases with ${memberNamesText(view)}`)
    case 'job:leased':
      steps.done(
        'lease',
        `leased ${view.members.length} of ${count(view.funnel.bids, 'bidder')}: ${leasedText(view, plan)}`,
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
        `${view.nodes > 1 ? `the providers are connected${connectionText(relayed)}` : 'the sandbox is ready'}; the program runs on ${memberRolesText(view)}`,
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
      return warn(`attempt ${event.attempt} failed: ${reason(event)}${retryText(event)}`)
    case 'job:member-lost':
      return warn(memberLostText(event, view))
    case 'job:lead-changed':
    case 'job:member-added':
    case 'job:member-joined':
    case 'job:member-returned':
    case 'job:member-passed-over':
    case 'job:member-unreachable':
    case 'job:member-reachable':
      return steps.note(memberChangeText(event, view))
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
        `${nameOf(view, event.peer)} does not keep the sandboxes of failed programs: it does not allow shell access to jobs`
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

function printPlan(
  { steps, sink, showPlan: isShown, isElastic, isPerNode, asks, plan: rows }: EventContext,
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
  for (const line of planNotes(event, rows, isElastic === true, isPerNode)) steps.note(line)
  const environmentKind = dependencyKindOf(event)
  if (environmentKind !== undefined) steps.note(readinessLine(rows, environmentKind))
  // Unless the user is about to be prompted, print the time estimate only if there is one.
  if (asks === true || rows.some(({ expected }) => expected !== undefined)) steps.note(timeLine(rows))
  if (!isShown) return
  for (const line of planTable(sink, rows, view.members, environmentKind).split('\n')) steps.note(line)
}

function paintOutcome({ colors }: Sink, view: JobView, at: number): string {
  const { outcome, startedAt } = view
  if (outcome === undefined) return ''
  const paint = outcome.cause === 'succeeded' ? colors.green : colors.red
  const durationText = startedAt === undefined ? '' : colors.dim(`  after ${duration(Math.max(0, at - startedAt))}`)
  return `${paint(outcomeText(view, outcome))}${durationText}`
}
