/** A month's GPU hours in a managed network, as bar charts by person and by machine. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { GpuTime, NetworkUsage } from '../../../jobs/usage/schema.ts'
import { peerText } from '../../format/machines.ts'
import { gpuHoursText, noUsageText, ownedMachineText, uncountedLines } from '../../format/network-usage.ts'
import { capitalised } from '../../format/text.ts'
import { useLive } from '../api.tsx'
import { Button } from '../parts/controls.tsx'
import { Card, Empty, ErrorNotice, UntrustedText } from '../parts/layout.tsx'

/** Polled rarely, because every machine reads its history for each request. */
const POLL_MS = 60_000

export function GpuHours(): JSX.Element {
  const [monthsAgo, setMonthsAgo] = useState(0)
  const now = new Date()
  const from = new Date(now.getFullYear(), now.getMonth() - monthsAgo)
  const to = new Date(from.getFullYear(), from.getMonth() + 1)
  const month = from.toLocaleDateString('en', { month: 'long', year: 'numeric' })
  const { data, failure } = useLive<NetworkUsage>(
    `network/usage?fromAt=${from.getTime()}&toAt=${to.getTime()}`,
    POLL_MS
  )
  return (
    <Card
      title="GPU hours"
      about={`in ${month}`}
      action={
        <>
          <Button onClick={() => setMonthsAgo(monthsAgo + 1)}>Previous month</Button>
          <Button disabled={monthsAgo === 0} onClick={() => setMonthsAgo(monthsAgo - 1)}>
            Next month
          </Button>
        </>
      }
    >
      <ErrorNotice failure={failure} />
      {data === undefined && failure === undefined && <Empty>Asking the machines…</Empty>}
      {data !== undefined && <Report usage={data} month={month} />}
    </Card>
  )
}

function Report({ usage, month }: { usage: NetworkUsage; month: string }): JSX.Element {
  const { people, machines, gpuMs, runningGpuMs, onlyOf } = usage
  return (
    <div class="gpu-hours">
      {uncountedLines(usage).map((line) => (
        <p class="notice warn">{capitalised(line)}.</p>
      ))}
      {people.length === 0 ? (
        <Empty>{capitalised(noUsageText(usage, month))}.</Empty>
      ) : (
        <>
          <Bars title="By person" bars={people.map((row) => ({ ...row, label: peerText(row.person) }))} />
          <Bars title="By machine" bars={machines.map((row) => ({ ...row, label: ownedMachineText(row) }))} />
          <p class="muted">
            {gpuHoursText(gpuMs)} GPU hours in all.
            {runningGpuMs > 0 && ' The paler part of a bar is from jobs that still run.'}
            {onlyOf !== undefined && " Only admins see other people's."}
          </p>
        </>
      )}
    </div>
  )
}

function Bars({ title, bars }: { title: string; bars: ReadonlyArray<GpuTime & { label: string }> }): JSX.Element {
  const maxMs = Math.max(...bars.map(({ gpuMs }) => gpuMs))
  const widthOf = (ms: number): { width: string } => ({ width: `${(100 * ms) / maxMs}%` })
  return (
    <div>
      <h3>{title}</h3>
      <ul aria-label={`GPU hours ${title.toLowerCase()}`}>
        {bars.map(({ label, gpuMs, runningGpuMs }) => (
          <li>
            <UntrustedText>{label}</UntrustedText>
            <span class="hours-bar" aria-hidden="true">
              <i style={widthOf(gpuMs - runningGpuMs)} />
              <i class="still-running" style={widthOf(runningGpuMs)} />
            </span>
            <span>
              {gpuHoursText(gpuMs)}
              {runningGpuMs > 0 && <span class="unseen">, of which {gpuHoursText(runningGpuMs)} still running</span>}
            </span>
          </li>
        ))}
      </ul>
    </div>
  )
}
