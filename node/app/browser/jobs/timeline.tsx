/** The road of a job as a time line. */
import type { JSX } from 'preact'
import type { LogEvent } from '../../../core/events/events.ts'
import type { JobView } from '../../../jobs/job.ts'
import { capitalised } from '../../format/text.ts'
import { count, duration, elapsed, listed } from '../../format/units.ts'
import { causeName } from '../../../core/text/end-cause.ts'
import { again, memberLost, nameOf, reason, memberChange } from '../../job-text/text.ts'
import { Card, Numbers } from '../parts/layout.tsx'
import type { TimelineView } from './job-api.ts'
import { poolWaitText, type WaitingForBusy } from '../../../core/text/waiting-for-busy.ts'

interface Stop {
  at: number
  text: string
  look?: 'bad' | 'good'
}

export function Timeline({ road: { events, spans }, view }: { road: TimelineView; view: JobView }): JSX.Element {
  const stops = withoutRepeatedWaits(events).flatMap((event) => stopOf(event, view))
  const steps = view.startedAt === undefined ? [] : stepsOf(view, events)
  const totalMs = steps.reduce((sum, { ms }) => sum + ms, 0)
  return (
    <Card title="Timeline">
      {totalMs > 0 && (
        <div class="road" role="img" aria-label={steps.map(({ name, ms }) => `${name}: ${duration(ms)}`).join(', ')}>
          {steps.map(({ name, ms }, at) => (
            <div class={`step-${at}`} style={{ flexGrow: Math.max(ms / totalMs, 0.001) }}>
              <span>{name}</span>
              <strong>{duration(ms)}</strong>
            </div>
          ))}
        </div>
      )}
      <ol class="stops">
        {stops.map(({ at, text, look = '' }) => (
          <li class={look}>
            <time>{elapsed(Math.max(0, at - view.submittedAt))}</time>
            <span>{text}</span>
          </li>
        ))}
      </ol>
      {spans.length > 0 && (
        <Numbers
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

/** Of the last attempt: the search and the leases, the preparation, the program, and the way back of its files. */
function stepsOf(view: JobView, events: readonly LogEvent[]): Array<{ name: string; ms: number }> {
  const at = (name: string): number | undefined => events.findLast(({ event }) => event === name)?.t
  const { submittedAt, startedAt = submittedAt, endedAt = Date.now() } = view
  const leasedAt = Math.min(at('job:leased') ?? startedAt, startedAt)
  const finishedAt = Math.max(at('job:finishing') ?? endedAt, startedAt)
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

/** A waiting job asks again every few seconds, which is nothing new. */
function withoutRepeatedWaits(events: readonly LogEvent[]): LogEvent[] {
  let last = ''
  return events.filter((event) => {
    if (event.event === 'job:planned') last = ''
    if (event.event !== 'job:waiting') return event.event !== 'job:offered' || last === ''
    const before = last
    last = waitText(event)
    return last !== before
  })
}

function stopOf(event: LogEvent, view: JobView): Stop[] {
  const stop = (text: string, look?: Stop['look']): Stop[] => [{ at: event.t, text, ...(look && { look }) }]
  const peers = (): string => listed(((event['peers'] ?? []) as string[]).map((peer) => nameOf(view, peer)))
  switch (event.event) {
    case 'job:offered':
      return stop(
        `Asked the network for ${count(view.nodes, 'provider')}${event.attempt === 1 ? '' : ` (attempt ${event.attempt})`}`
      )
    case 'job:waiting':
      return stop(waitText(event))
    case 'job:planned':
      return stop(`Received ${count(((event['plan'] ?? []) as unknown[]).length, 'bid')}`)
    case 'job:leased':
      return stop(`Leased ${peers()}`)
    case 'job:started':
      return stop(`Program started on ${peers()}`, 'good')
    case 'job:attempt-failed':
      return stop(`Attempt ${event.attempt} failed: ${reason(event)}${again(event)}`, 'bad')
    case 'job:member-lost':
      return stop(capitalised(memberLost(event)), 'bad')
    case 'job:lead-changed':
    case 'job:member-added':
    case 'job:member-joined':
      return stop(memberChange(event))
    case 'job:replacing':
      return stop(`Replacing ${nameOf(view, event.peer)} with another provider`)
    case 'job:held':
      return stop('Program failed; its sandbox is kept', 'bad')
    case 'job:finishing':
      return stop('Program finished')
    case 'job:ended':
      if (event['dryRun'] === true) return stop('Dry run ended')
      return event['cause'] === 'succeeded'
        ? stop('Ended: succeeded', 'good')
        : stop(`Ended: ${causeName(String(event['cause']))}`, 'bad')
    default:
      return []
  }
}
