/** A job's timeline: the duration of each phase, and a list of its events. */
import type { JSX } from 'preact'
import type { LogEvent } from '../../../core/events/events.ts'
import type { JobView } from '../../../jobs/job.ts'
import { capitalised } from '../../format/text.ts'
import { count, duration, elapsed, listed } from '../../format/units.ts'
import { causeName } from '../../../core/text/end-cause.ts'
import { retryText, memberLostText, nameOf, reason, memberChangeText } from '../../job-text/text.ts'
import { Card, ChartDataTable } from '../parts/layout.tsx'
import type { TimelineView } from './job-api.ts'
import { poolWaitText, type WaitingForBusy } from '../../../core/text/waiting-for-busy.ts'
import { wantedText } from '../../format/members.ts'

interface TimelineEntry {
  at: number
  text: string
  /** The CSS class that colors the entry. */
  look?: 'bad' | 'good'
}

/** The `road` prop is the job's event history. */
export function Timeline({ road: { events, spans }, view }: { road: TimelineView; view: JobView }): JSX.Element {
  const entries = withoutRepeatedWaits(events).flatMap((event) => entriesOf(event, view))
  const phases = view.startedAt === undefined ? [] : phasesOf(view, events)
  const totalMs = phases.reduce((sum, { ms }) => sum + ms, 0)
  return (
    <Card title="Timeline">
      {totalMs > 0 && (
        <div class="road" role="img" aria-label={phases.map(({ name, ms }) => `${name}: ${duration(ms)}`).join(', ')}>
          {phases.map(({ name, ms }, at) => (
            <div class={`step-${at}`} style={{ flexGrow: Math.max(ms / totalMs, 0.001) }}>
              <span>{name}</span>
              <strong>{duration(ms)}</strong>
            </div>
          ))}
        </div>
      )}
      <ol class="stops">
        {entries.map(({ at, text, look = '' }) => (
          <li class={look}>
            <time>{elapsed(Math.max(0, at - view.submittedAt))}</time>
            <span>{text}</span>
          </li>
        ))}
      </ol>
      {spans.length > 0 && (
        <ChartDataTable
          of="all steps"
          heads={['Step', 'Node', 'Start', 'Duration']}
          rows={() =>
            spans.map(({ step, node, startMs, ms }) => [step, node, duration(Math.max(0, startMs)), duration(ms)])
          }
        />
      )}
    </Card>
  )
}

/**
 * The phases of the last attempt: scheduling (finding and leasing providers), setup, the run itself, and the download
 * of results.
 */
function phasesOf(view: JobView, events: readonly LogEvent[]): Array<{ name: string; ms: number }> {
  const lastTimeOf = (name: string): number | undefined => events.findLast(({ event }) => event === name)?.t
  const { submittedAt, startedAt = submittedAt, endedAt = Date.now() } = view
  const leasedAt = Math.min(lastTimeOf('job:leased') ?? startedAt, startedAt)
  const finishedAt = Math.max(lastTimeOf('job:finishing') ?? endedAt, startedAt)
  return [
    { name: 'Scheduling', ms: leasedAt - submittedAt },
    { name: 'Setup', ms: startedAt - leasedAt },
    { name: 'Run', ms: finishedAt - startedAt },
    { name: 'Download', ms: Math.max(0, endedAt - finishedAt) }
  ].filter(({ ms }) => ms > 0)
}

function waitText(event: LogEvent): string {
  return capitalised(poolWaitText(event as unknown as WaitingForBusy) || 'queued')
}

/** A waiting job repeats its offer every few seconds. Drops those repeats unless the reason for waiting has changed. */
function withoutRepeatedWaits(events: readonly LogEvent[]): LogEvent[] {
  let lastWaitText = ''
  return events.filter((event) => {
    if (event.event === 'job:planned') lastWaitText = ''
    if (event.event !== 'job:waiting') return event.event !== 'job:offered' || lastWaitText === ''
    const previousWaitText = lastWaitText
    lastWaitText = waitText(event)
    return lastWaitText !== previousWaitText
  })
}

function entriesOf(event: LogEvent, view: JobView): TimelineEntry[] {
  const entry = (text: string, look?: TimelineEntry['look']): TimelineEntry[] => [
    { at: event.t, text, ...(look && { look }) }
  ]
  const peers = (): string => listed(((event['peers'] ?? []) as string[]).map((peer) => nameOf(view, peer)))
  switch (event.event) {
    case 'job:offered':
      return entry(
        `Asked the network for ${wantedText(view)}${event.attempt === 1 ? '' : ` (attempt ${event.attempt})`}`
      )
    case 'job:waiting':
      return entry(waitText(event))
    case 'job:planned':
      return entry(`Received ${count(((event['plan'] ?? []) as unknown[]).length, 'bid')}`)
    case 'job:leased':
      return entry(`Leased ${peers()}`)
    case 'job:started':
      return entry(`Program started on ${peers()}`, 'good')
    case 'job:attempt-failed':
      return entry(`Attempt ${event.attempt} failed: ${reason(event)}${retryText(event)}`, 'bad')
    case 'job:member-lost':
      return entry(capitalised(memberLostText(event, view)), 'bad')
    case 'job:lead-changed':
    case 'job:member-added':
    case 'job:member-joined':
    case 'job:member-returned':
    case 'job:member-passed-over':
    case 'job:member-unreachable':
    case 'job:member-reachable':
      return entry(memberChangeText(event, view))
    case 'job:replacing':
      return entry(`Replacing ${nameOf(view, event.peer)} with another provider`)
    case 'job:held':
      return entry('Program failed; its sandbox is kept', 'bad')
    case 'job:finishing':
      return entry('Program finished')
    case 'job:ended':
      if (event['dryRun'] === true) return entry('Dry run ended')
      return event['cause'] === 'succeeded'
        ? entry('Ended: succeeded', 'good')
        : entry(`Ended: ${causeName(String(event['cause']), event['reasonCode'])}`, 'bad')
    default:
      return []
  }
}
