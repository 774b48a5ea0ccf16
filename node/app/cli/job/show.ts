/** `swarm job show JOB`: prints everything that is known about a job. */
import { awaitedText } from '../../../core/text/waits-for.ts'
import { othersWaitingText } from '../../../core/text/others-waiting.ts'
import { responseJson } from '../../http/client.ts'
import type { ReceiptJson } from '../../schema/receipts.ts'
import type { LogEvent } from '../../../core/events/events.ts'
import type { JobEventHistory, JobView, ProgressView } from '../../../jobs/job.ts'
import type { Invocation } from '../../command/command.ts'
import { units } from '../../format/gpus.ts'
import { preparingText } from '../../../core/preparing.ts'
import { ownerRefusalText } from '../../format/job-rows.ts'
import { heldUpText } from '../../format/held-up.ts'
import { networkWarning, STEP_ROWS_NOTE, stepRows } from '../../format/step-times.ts'
import { idleText, type UsageRow, usageTable } from '../../format/usage.ts'

import { fieldList, tableOf } from '../../format/table.ts'
import { plain } from '../../format/text.ts'
import { bytes, dateTime, duration, metricsText, priceText, shortPeer } from '../../format/units.ts'
import { type Output, printJson, type Sink } from '../../terminal/output.ts'
import { deletionLines, holdersOf } from '../run/progress/deletion.ts'
import { heldLines } from '../run/progress/held.ts'
import { waitingText } from '../run/progress/progress.ts'
import { outcomeText } from '../../job-text/outcome.ts'
import { nameOf, roleNames } from '../../job-text/text.ts'
import { recipeText } from '../../submit/job/recipe.ts'
import { funnelLine } from '../../job-text/refusals.ts'
import { cachedModelWarnings, failureLines, receiptLines, syncLines } from '../../job-text/summary.ts'
import { coloredJobState } from './list.ts'
import { connectToOneJob } from './named-job.ts'
import { dataTable } from './show-data.ts'
import { printNetwork } from './show-network.ts'
import { timingTable, uncoveredTime } from './timing.ts'
import { ownerColumn } from '../../job-text/plan.ts'
import { latestScalarsIn } from '../../../jobs/history/scalars.ts'
import { scalarsText } from '../../format/scalars.ts'
import { costText } from '../../format/cost.ts'
import { priceField } from '../../job-text/prices.ts'
import { timeLimitText } from '../../format/time-limit.ts'
import { memberStateText } from '../../format/members.ts'
import { isReturned } from '../../../../protocol/messages/roster.ts'

/** The maximum number of shell and SSH sessions listed. */
const MAX_SHOWN_SESSIONS = 5

export interface ShowFlags {
  timing?: true
  network?: true
  events?: true
}

type JobHistory = Omit<JobEventHistory, 'receipts'> & { receipts: ReceiptJson[] }

/** Prints a summary, or with flags the events, the timing or the network paths. */
export async function showJob(invocation: Invocation<ShowFlags>): Promise<void> {
  const { flags, output } = invocation
  const { client, job } = await connectToOneJob(invocation, { mayBeWorker: true })
  // The `story` endpoint returns the job's event history.
  const history: JobHistory = await responseJson(client.jobs[':job'].story.$get({ param: { job } }))
  const { holders } = await holdersOf(client, job)
  const deletion = deletionLines(holders)
  if (output.json)
    return printJson(output, {
      ...history,
      ...(deletion === '' ? {} : { holders }),
      timing: uncoveredTime(history.spans)
    })
  const { out } = output
  if (flags.events === true) {
    for (const event of history.events) out.line(JSON.stringify(event))
    return
  }
  if (flags.timing === true) return printTiming(output, history)
  if (flags.network === true) return printNetwork(output, history)
  const { peer } = await responseJson(client.status.$get())
  // Jobs of studies and services have no submission flags.
  const submission = await responseJson(client.jobs[':job'].submission.$get({ param: { job } })).catch(() => undefined)
  out.line(summary(out, history, submission === undefined ? '' : recipeText(submission), deletion))
  if (history.view.members.length > 0) out.line(`\n${membersTable(out, history.view)}`)
  const usage = usageTable(out, 'PROVIDER', usageRows(history))
  if (usage !== '') out.line(`\n${usage}`)
  printStepTimes(out, history)
  const data = dataTable(out, history.data)
  if (data !== '') out.line(`\n${data}`)
  // The summary already shows the line that counts the providers at each stage of the search.
  const failure = failureLines(out, history.view, peer).filter((line) => line !== funnelLine(history.view.funnel))
  if (failure.length > 0) out.line(`\n${failure.join('\n')}`)
  output.err.line(
    output.err.colors.dim(
      `\nmore: --timing shows where the time went, --network how the providers were connected, --events shows all events; swarm job logs ${job}`
    )
  )
}

function printStepTimes(sink: Sink, { view, usage }: JobHistory): void {
  const rows = stepRows(view.members, usage)
  if (rows.length === 0) return
  const table = tableOf(sink, rows, [
    { head: 'PROVIDER', least: 10, cell: ({ name }) => plain(name) },
    { head: 'STEPS', right: true, cell: ({ steps }) => String(steps) },
    { head: 'COMPUTE', right: true, cell: ({ computeMs }) => duration(computeMs) },
    { head: 'COMMUNICATION', right: true, cell: ({ waitMs, waitPct }) => `${duration(waitMs)} (${waitPct} %)` },
    { head: 'SENT', right: true, cell: ({ sentBytes }) => bytes(sentBytes) }
  ])
  sink.line(`\n${table}\n${sink.colors.dim(STEP_ROWS_NOTE)}`)
  const warning = networkWarning(view.members, usage)
  if (warning !== undefined) sink.line(sink.colors.yellow(warning))
}

/** One row per provider, in member order. */
function usageRows({ view, usage = [] }: JobHistory): UsageRow[] {
  return view.members.map(({ peer, name }) => ({
    name,
    meters: usage.find((each) => each.peer === peer)?.meters ?? []
  }))
}

function summary(sink: Sink, { view, receipts, events, idle }: JobHistory, flags: string, deletion: string): string {
  const { startedAt, endedAt, outcome } = view
  const held = heldLines(view, Date.now())
  return fieldList(sink, {
    job: `${view.job}  ${plain(view.name)}`,
    state: `${coloredJobState(sink, view)}${outcome === undefined ? '' : `  ${outcomeText(view, outcome)}`}`,
    demand: othersWaitingText(view.othersWaiting),
    sandbox: held.join('\n'),
    command: (view.typedCommand ?? view.command).map(plain).join(' '),
    commit: view.commit ?? '',
    image: plain(view.image ?? ''),
    packages: plain(view.apt ?? ''),
    differences: view.packageChanges?.map(plain).join('\n') ?? '',
    flags,
    sync: syncLines(view),
    submitted: dateTime(view.submittedAt),
    started:
      startedAt === undefined
        ? ''
        : `${dateTime(startedAt)}  (${duration(startedAt - view.submittedAt)} after submission)`,
    ended:
      endedAt === undefined
        ? ''
        : `${dateTime(endedAt)}${startedAt === undefined ? '' : `  (ran ${duration(endedAt - startedAt)})`}`,
    'time limit': endedAt === undefined ? timeLimitText(view) : '',
    attempt: `${view.attempt}${restartsText(events)}`,
    'waiting for':
      view.waiting === undefined
        ? (ownerRefusalText(view) ?? plain(awaitedText(view.waitsFor ?? [])))
        : waitingText(view.waiting, Date.now()),
    'cannot pay': plain(view.unpayable ?? ''),
    starting: view.preparing === undefined ? '' : preparingText(plain(view.preparing)),
    'left out': (view.leftOut ?? []).map(plain).join('\n'),
    reported: lastReport(view, events),
    attached: attachmentsText(view, events),
    waits: idle === undefined ? '' : sink.colors.yellow(idleText(idle, (peer) => nameOf(view, peer))),
    straggler: stragglerText(sink, view, events),
    search: funnelLine(view.funnel),
    output: view.output,
    models: cachedModelWarnings(view).join('\n'),
    warnings: view.hazards?.map(({ warning }) => plain(warning)).join('\n') ?? '',
    price: priceField(view),
    cost: costText(view),
    receipts: receiptLines(receipts, view),
    deletion,
    trace: view.trace
  })
}

/** Describes the straggler that is slowing down the running attempt. Empty if there is none. */
function stragglerText(sink: Sink, { phase, attempt }: JobView, events: readonly LogEvent[]): string {
  const event = events.findLast((each) => each.event === 'job:held-up' && each.attempt === attempt)
  return event === undefined || phase !== 'running' ? '' : sink.colors.yellow(heldUpText(event))
}

/** Lists the attempts that restarted (with `--min-nodes`) after losing a provider while the program was running. */
function restartsText(events: readonly LogEvent[]): string {
  const losses = events
    .filter(({ event, restart }) => event === 'job:attempt-failed' && restart === true)
    .map(({ attempt, failedName, detail }) => `${attempt} lost ${plain(String(failedName))}: ${plain(String(detail))}`)
  return losses.length === 0 ? '' : `  (restarted: attempt ${losses.join('; attempt ')})`
}

/**
 * The program's last report, or else its latest scalars. After a node restart, the report is read from the event log.
 */
function lastReport(view: JobView, events: readonly LogEvent[]): string {
  const event = events.findLast(({ event }) => event === 'job:progress')
  const last = view.progress ?? (event && { ...(event as unknown as ProgressView), at: event.t })
  if (last === undefined) return scalarsText(latestScalarsIn(events), Infinity).replaceAll(' | ', '\n')
  return `${metricsText(last)}  (${nameOf(view, last.peer)}, ${dateTime(last.at)})`
}

/** Lists the latest shell and SSH sessions that this node opened in the job. */
function attachmentsText(view: JobView, events: readonly LogEvent[]): string {
  const opened = events.filter(({ event, peer }) => event === 'attach:opened' && peer !== undefined)
  const lines = opened.slice(-MAX_SHOWN_SESSIONS).map(({ id, peer = '', program, t }) => {
    const closed = events.find((event) => event.event === 'attach:closed' && event['id'] === id)
    const time = closed === undefined ? `since ${dateTime(t)}` : `${dateTime(t)}, for ${duration(Number(closed['ms']))}`
    return `${program === 'ssh' ? 'ssh' : 'shell'} on ${nameOf(view, peer)}, ${time}`
  })
  const earlier = opened.length - lines.length
  return [...(earlier === 0 ? [] : [`${earlier} earlier`]), ...lines].join('\n')
}

function roleCell({ colors }: Sink, member: JobView['members'][number]): string {
  const { lost } = member
  const state = memberStateText(member)
  if (lost === undefined) return [...roleNames(member), state].filter(Boolean).join(', ')
  const left = `${state} ${dateTime(lost.at)}`
  return isReturned(lost) ? left : colors.red(`${left}${lost.detail === '' ? '' : `: ${plain(lost.detail)}`}`)
}

function membersTable(sink: Sink, { members }: JobView): string {
  return tableOf(sink, members, [
    { head: 'PROVIDER', least: 10, cell: ({ name }) => plain(name) },
    ...ownerColumn(sink, members),
    { head: 'PEER', leaveOut: 3, cell: ({ peer }) => shortPeer(peer) },
    { head: 'ROLE', wraps: true, cell: (member) => roleCell(sink, member) },
    { head: 'UNITS', cell: ({ units: leased }) => units(leased) },
    { head: 'REGION', leaveOut: 2, cell: ({ region }) => plain(region) },
    {
      head: 'PRICE/h',
      leaveOut: 4,
      right: true,
      cell: (member) => priceText(member.priceMicroPerGpuHour, member.payment?.currency)
    },
    { head: 'MESH ADDRESS', leaveOut: 1, cell: ({ index }) => `100.64.${index >> 8}.${index & 255}` }
  ])
}

function printTiming({ out, err }: Output, { view, spans }: JobHistory): void {
  if (spans.length === 0) return err.line('no step has finished yet')
  out.line(timingTable(out, spans, (node) => nameOf(view, node)))
  const { unownedMs: uncoveredMs, totalMs } = uncoveredTime(spans)
  const percent = totalMs === 0 ? 0 : (uncoveredMs / totalMs) * 100
  err.line(
    err.colors.dim(`${duration(totalMs)} total; ${duration(uncoveredMs)} (${percent.toFixed(1)} %) outside these steps`)
  )
}
