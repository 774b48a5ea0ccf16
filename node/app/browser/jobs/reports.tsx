/** Charts of the metrics that a program reports or logs. Earlier runs with the same name can be overlaid. */
import type { JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import type { Report } from '../../../jobs/history/reports.ts'
import type { JobPage, JobView } from '../../../jobs/job.ts'
import type { LoggedCurve } from '../../../jobs/history/scalars.ts'
import { runLabel } from '../../format/scalars.ts'
import { ago } from '../../format/units.ts'
import { apiRequest, type Failure, useLive } from '../api.tsx'
import { Chart, type Curve } from '../parts/chart.tsx'
import { Card, ErrorNotice } from '../parts/layout.tsx'
import { causeText } from '../../../core/text/end-cause.ts'

const MAX_COMPARED_RUNS = 8
/** A young run is polled more often. The interval of an ended one differs, so its end fetches the last values at once. */
const POLL_MS = { young: 3000, running: 15_000, ended: 60_000 }
const YOUNG_FOR_MS = 600_000
const MAX_CHARTS = 32

interface Metrics {
  /** The metrics that the program reported to Swarm. */
  reports: readonly Report[]
  /** The curves read from the program's own metric logs. */
  scalars?: readonly LoggedCurve[] | undefined
}

interface Run extends Metrics {
  name: string
}

export function Reports({ view }: { view: JobView }): JSX.Element | null {
  const { job, name } = view
  const data = useMetrics(view)
  const reports = singleMemberReports(data?.reports ?? [])
  const [comparedRuns, setComparedRuns] = useState<ReadonlyMap<string, Run>>(new Map())
  const [filter, setFilter] = useState('')
  if (reports.length === 0 && data?.scalars === undefined) return null
  const runs = [{ name: 'this run', reports, scalars: data?.scalars }, ...comparedRuns.values()]
  const metricNames = [...new Set(runs.flatMap(metricNamesOf))]
  const hasFilter = metricNames.length > MAX_CHARTS
  const matching = metricNames.filter((metric) => !hasFilter || metric.toLowerCase().includes(filter))
  const shown = matching.slice(0, MAX_CHARTS)
  return (
    <Card
      title="Metrics"
      about={hasFilter ? `${shown.length} of ${metricNames.length}` : undefined}
      action={
        <>
          {hasFilter && (
            <input
              type="search"
              aria-label="Filter metrics"
              placeholder="Filter metrics"
              onInput={({ currentTarget }) => setFilter(currentTarget.value.trim().toLowerCase())}
            />
          )}
          <CompareRunsMenu job={job} name={name} chosen={comparedRuns} onChange={setComparedRuns} />
        </>
      }
    >
      <div class="charts">
        {shown.map((metric) => (
          <Chart
            key={metric}
            title={metric}
            curves={runs.flatMap((run) => [
              ...reportedCurves(run, metric),
              ...loggedCurves(run, metric, runs.length > 1)
            ])}
          />
        ))}
      </div>
    </Card>
  )
}

function metricNamesOf({ reports, scalars = [] }: Run): string[] {
  return [...reports.flatMap(({ metrics }) => Object.keys(metrics)), ...scalars.map(({ tag }) => tag)]
}

function loggedCurves({ name, scalars = [] }: Run, metric: string, isCompared: boolean): Curve[] {
  const curves = scalars.filter(({ tag }) => tag === metric)
  return curves.map((curve) => {
    const label = runLabel(curve, curves)
    return { name: isCompared && label !== '' ? `${name}: ${label}` : label || name, x: curve.steps, y: curve.values }
  })
}

function useMetrics({ job, progress, scalars, startedAt = 0, phase }: JobView): Metrics | undefined {
  const age = phase === 'ended' ? 'ended' : Date.now() - startedAt < YOUNG_FOR_MS ? 'young' : 'running'
  const mayHaveMetrics = progress !== undefined || scalars !== undefined || phase === 'ended'
  return useLive<Metrics>(mayHaveMetrics ? `jobs/${job}/reports` : undefined, POLL_MS[age]).data
}

/**
 * Keeps only the reports of the member that reported last, since all members of a distributed job report the same
 * values.
 */
function singleMemberReports(reports: readonly Report[]): readonly Report[] {
  const last = reports.at(-1)?.peer
  return reports.filter(({ peer }) => peer === last)
}

function reportedCurves({ name, reports }: Run, metric: string): Curve[] {
  const withMetric = reports.filter(({ metrics }) => Object.hasOwn(metrics, metric))
  if (withMetric.length === 0) return []
  // A restarted program repeats steps. The latest value for each step wins.
  const bySteps = new Map(withMetric.map(({ step, metrics }) => [step, metrics[metric] ?? null]))
  const steps = [...bySteps.keys()].sort((a, b) => a - b)
  return [
    { name, x: steps, y: steps.map((step) => bySteps.get(step) ?? null), latest: withMetric.at(-1)?.metrics[metric] }
  ]
}

function CompareRunsMenu(props: {
  job: string
  name: string
  chosen: ReadonlyMap<string, Run>
  onChange: (runs: ReadonlyMap<string, Run>) => void
}): JSX.Element | null {
  const query = new URLSearchParams({ name: props.name, plans: 'false', limit: String(MAX_COMPARED_RUNS + 1) })
  const [failure, setFailure] = useState<Failure>()
  // The first answer stays, or a new run could push a chosen one out of the menu.
  const page = useRef<JobPage>(undefined)
  const { data } = useLive<JobPage>(page.current ? undefined : `jobs?${query.toString()}`, POLL_MS.ended)
  page.current ??= data
  const jobs = page.current?.jobs.filter(({ job }) => job !== props.job) ?? []
  if (jobs.length === 0) return null
  const toggle = async (job: JobView, isOn: boolean): Promise<void> => {
    setFailure(undefined)
    const runs = new Map(props.chosen)
    if (isOn) {
      const { reports, scalars } = await apiRequest<Metrics>('GET', `jobs/${job.job}/reports`)
      runs.set(job.job, { name: ago(job.submittedAt, Date.now()), reports: singleMemberReports(reports), scalars })
    } else runs.delete(job.job)
    props.onChange(runs)
  }
  return (
    <details class="menu">
      <summary>Compare with</summary>
      <div>
        <ErrorNotice failure={failure} />
        {jobs.map((job) => (
          <label class="choice">
            <input
              type="checkbox"
              onChange={({ currentTarget }) =>
                void toggle(job, currentTarget.checked).catch((error: Failure) => {
                  currentTarget.checked = false
                  setFailure(error)
                })
              }
            />
            {ago(job.submittedAt, Date.now())}{' '}
            <span class="muted">{job.outcome === undefined ? job.phase : causeText(job.outcome)}</span>
          </label>
        ))}
      </div>
    </details>
  )
}
