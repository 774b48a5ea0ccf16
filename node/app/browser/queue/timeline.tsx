/** The queue as a chart: a lane for each GPU, and a bar for each job. The tables beside it serve screen readers. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { DAY_MS, HOUR_MS } from '../../../core/text/duration.ts'
import type { NetworkQueue } from '../../../jobs/machine-schema.ts'
import { machineName, notOfferedText, peerText } from '../../format/machines.ts'
import { stateText, unknownText, userText } from '../../format/queue.ts'
import { count, dateTime } from '../../format/units.ts'
import { Card, UntrustedText } from '../parts/layout.tsx'
import { type Bar, barsOn, ticksOf } from './bars.ts'

const SPANS = {
  '2 hours': 2 * HOUR_MS,
  '8 hours': 8 * HOUR_MS,
  '24 hours': DAY_MS,
  '2 days': 2 * DAY_MS,
  '8 days': 8 * DAY_MS
}

export function QueueTimeline({ queue }: { queue: NetworkQueue }): JSX.Element {
  const [chosenMs, setChosenMs] = useState<number>()
  // One service with a long term must not squeeze all other bars.
  const neededMs = Math.min(2 * DAY_MS, Math.max(...queue.jobs.map(({ untilAt = 0 }) => untilAt - queue.at)))
  const spanMs = chosenMs ?? Object.values(SPANS).find((ms) => ms >= neededMs) ?? DAY_MS
  const ticks = ticksOf(queue.at, spanMs)
  const spanChoice = (
    <select aria-label="Time span" value={spanMs} onChange={(event) => setChosenMs(Number(event.currentTarget.value))}>
      {Object.entries(SPANS).map(([label, ms]) => (
        <option value={ms}>{label}</option>
      ))}
    </select>
  )
  return (
    <Card title="Timeline" about="Estimated from time limits; jobs often end sooner." action={spanChoice}>
      <p class="slot-legend" aria-hidden="true">
        {['running', 'waiting', 'reserved', 'yours'].map((kind) => (
          <span class={`slot ${kind}`}>{kind}</span>
        ))}
      </p>
      <div class="scrolls" role="region" aria-label="Timeline" tabIndex={0}>
        <div class="schedule" role="img" aria-label="The jobs of the tables below, on each GPU over time">
          <div />
          <div class="axis muted">
            now
            {ticks.map(({ leftPct, label }) => (
              <span style={{ left: `${leftPct}%` }}>{label}</span>
            ))}
          </div>
          {queue.machines
            .filter(({ gpus }) => gpus > 0)
            .map((machine) => (
              <>
                <div class="lane-name" title={machineName(machine)}>
                  <UntrustedText>{machineName(machine)}</UntrustedText>{' '}
                  <span class="muted">{count(machine.gpus, 'GPU')}</span>
                </div>
                <div class="lanes" style={{ '--lanes': machine.gpus }}>
                  {ticks.map(({ leftPct }) => (
                    <i style={{ left: `${leftPct}%` }} />
                  ))}
                  <span class="muted">{unknownText(machine) || notOfferedText(machine.notOffered ?? '')}</span>
                  {barsOn(queue, machine.peer, spanMs).map((bar) => (
                    <Slot {...bar} />
                  ))}
                </div>
              </>
            ))}
        </div>
      </div>
    </Card>
  )
}

function Slot({ job, lane, lanes, leftPct, widthPct }: Bar): JSX.Element {
  const kind = job.isReserved ? 'reserved' : job.state
  const label = job.own === undefined ? userText(job) : `you: ${peerText(job.own.name)}`
  const times = [job.startAt, job.untilAt].map((at) => (at === undefined ? '?' : dateTime(at).slice(0, -3)))
  return (
    <bdi
      class={`slot ${kind} ${job.own === undefined ? '' : 'yours'}`}
      style={{ left: `${leftPct}%`, width: `${widthPct}%`, '--lane': lane, '--lanes': lanes }}
      title={`${label}, ${count(job.gpus, 'GPU')}, ${stateText(job)}: ${times.join(' to ')}`}
    >
      {job.isYielding ? `${label} (yielding)` : label}
    </bdi>
  )
}
