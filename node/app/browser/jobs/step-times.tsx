/** Compares compute time with communication time for each provider of a training run. */
import type { JSX } from 'preact'
import type { JobView } from '../../../jobs/job.ts'
import { networkWarning, STEP_ROWS_NOTE, stepRows } from '../../format/step-times.ts'
import { bytes, duration } from '../../format/units.ts'
import { Card, Table, UntrustedText } from '../parts/layout.tsx'
import type { TimelineView } from './job-api.ts'

export function StepTimes({ view, usage }: { view: JobView; usage: TimelineView['usage'] }): JSX.Element | null {
  const rows = stepRows(view.members, usage)
  if (rows.length === 0) return null
  const warning = networkWarning(view.members, usage)
  return (
    <>
      {warning !== undefined && <p class="notice warn">This {warning}.</p>}
      <Card title="Compute and communication" about={STEP_ROWS_NOTE}>
        <Table
          label="Step times"
          heads={['Provider', 'Steps', 'Compute', 'Share', 'Waiting', 'Sent']}
          rows={rows}
          keyOf={({ name }) => name}
          cells={({ name, steps, computeMs, waitMs, waitPct, sentBytes }) => [
            <UntrustedText>{name}</UntrustedText>,
            steps,
            <span class="step-compute">{duration(computeMs)}</span>,
            <svg class="step-share" role="img" aria-label={`${100 - waitPct} % compute`}>
              <rect class="step-wait" width="100%" height="100%" />
              <rect class="step-compute" width={`${100 - waitPct}%`} height="100%" />
            </svg>,
            <span class="step-wait">
              {duration(waitMs)} ({waitPct} %)
            </span>,
            bytes(sentBytes)
          ]}
        />
      </Card>
    </>
  )
}
