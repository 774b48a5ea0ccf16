/** What a program reports or logs, as curves. Earlier runs of the same name can be laid over each other. */
import type { JSX } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Report } from '../../../jobs/history/reports.ts'
import type { JobPage, JobView } from '../../../jobs/job.ts'
import type { LoggedCurve } from '../../../jobs/history/scalars.ts'
import { runLabel } from '../../format/scalars.ts'
import { ago } from '../../format/units.ts'
import { ask, useLive } from '../api.tsx'
import { Chart, type Curve } from '../parts/chart.tsx'
import { Card } from '../parts/layout.tsx'
import { causeText } from '../../../core/text/end-cause.ts'

const MOST_RUNS = 8
/** The answer has the newest report of a running job every two seconds. All of them are read again less often. */
const EVERY_MS = 60_000
/** Until a run is that old, its logged scalars are read more often. */
const YOUNG_MS = 600_000
const YOUNG_EVERY_MS = 3000
const SCALARS_EVERY_MS = 15_000
const MOST_CHARTS = 32

interface Metrics {
  reports: readonly Report[]
  scalars?: readonly LoggedCurve[] | undefined
}

interface Run extends Metrics {
  name: string
}

export function Reports({ view }: { view: JobView }): JSX.Element | null {
  const { job, name } = view
  const data = useMetrics(view)
  const reports = useReports(view, data)
  const [others, setOthers] = useState<ReadonlyMap<string, Run>>(new Map())
  const [filter, setFilter] = useState('')
  if (reports.length === 0 && data?.scalars === undefined) return null
  const runs = [{ name: 'this run', reports, scalars: data?.scalars }, ...others.values()]
  const all = [...new Set(runs.flatMap(namesIn))]
  const hasFilter = all.length > MOST_CHARTS
  const matching = all.filter((metric) => !hasFilter || metric.toLowerCase().includes(filter))
  const shown = matching.slice(0, MOST_CHARTS)
  return (
    <Card
      title="Metrics"
      about={hasFilter ? `${shown.length} of ${all.length}` : undefined}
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
          <Compare job={job} name={name} chosen={others} onChange={setOthers} />
        </>
      }
    >
      <div class="charts">
        {shown.map((metric) => (
          <Chart
            key={metric}
            title={metric}
            curves={runs.flatMap((run) => [...curveOf(run, metric), ...loggedCurves(run, metric, runs.length > 1)])}
          />
        ))}
      </div>
    </Card>
  )
}

function namesIn({ reports, scalars = [] }: Run): string[] {
  return [...reports.flatMap(({ metrics }) => Object.keys(metrics)), ...scalars.map(({ tag }) => tag)]
}

function loggedCurves({ name, scalars = [] }: Run, metric: string, isCompared: boolean): Curve[] {
  const curves = scalars.filter(({ tag }) => tag === metric)
  return curves.map((curve) => {
    const label = runLabel(curve, curves)
    return { name: isCompared && label !== '' ? `${name}: ${label}` : label || name, x: curve.steps, y: curve.values }
  })
}

/** The interval changes when a job with scalars ends, so their last values are read at once. */
function useMetrics({ job, progress, scalars, startedAt, phase }: JobView): Metrics | undefined {
  const scalarsMs = Date.now() - (startedAt ?? 0) < YOUNG_MS ? YOUNG_EVERY_MS : SCALARS_EVERY_MS
  const path = progress !== undefined || scalars !== undefined || phase === 'ended' ? `jobs/${job}/reports` : undefined
  return useLive<Metrics>(path, scalars === undefined ? EVERY_MS : scalarsMs).data
}

/** The reports that were read, and those that came since. */
function useReports({ progress }: JobView, data: Metrics | undefined): readonly Report[] {
  const newer = useRef<Report[]>([])
  return useMemo(() => {
    const read = data?.reports ?? []
    const isNew = ({ at }: Report): boolean => at > (read.at(-1)?.at ?? 0)
    const known = newer.current.at(-1)?.at ?? 0
    if (progress !== undefined && progress.at > known) newer.current.push(progress)
    newer.current = newer.current.filter(isNew)
    return ofOneMember([...read, ...newer.current])
  }, [data, progress?.at])
}

/** Of a program that runs on several providers, all of them report the same. */
function ofOneMember(reports: readonly Report[]): readonly Report[] {
  const last = reports.at(-1)?.peer
  return reports.filter(({ peer }) => peer === last)
}

function curveOf({ name, reports }: Run, metric: string): Curve[] {
  const known = reports.filter(({ metrics }) => Object.hasOwn(metrics, metric))
  if (known.length === 0) return []
  // After a restart a program comes to the same steps again.
  const bySteps = new Map(known.map(({ step, metrics }) => [step, metrics[metric] ?? null]))
  const steps = [...bySteps.keys()].sort((a, b) => a - b)
  return [{ name, x: steps, y: steps.map((step) => bySteps.get(step) ?? null), latest: known.at(-1)?.metrics[metric] }]
}

function Compare(props: {
  job: string
  name: string
  chosen: ReadonlyMap<string, Run>
  onChange: (runs: ReadonlyMap<string, Run>) => void
}): JSX.Element | null {
  const [jobs, setJobs] = useState<JobView[]>([])
  useEffect(() => {
    const query = new URLSearchParams({ name: props.name, plans: 'false', limit: String(MOST_RUNS + 1) }).toString()
    void ask<JobPage>('GET', `jobs?${query}`).then(
      (page) => setJobs(page.jobs.filter(({ job }) => job !== props.job)),
      () => {}
    )
  }, [props.job])
  if (jobs.length === 0) return null
  const toggle = async (job: JobView, isOn: boolean): Promise<void> => {
    const runs = new Map(props.chosen)
    if (isOn) {
      const { reports, scalars } = await ask<Metrics>('GET', `jobs/${job.job}/reports`)
      runs.set(job.job, { name: ago(job.submittedAt, Date.now()), reports: ofOneMember(reports), scalars })
    } else runs.delete(job.job)
    props.onChange(runs)
  }
  return (
    <details class="menu">
      <summary>Compare with</summary>
      <div>
        {jobs.map((job) => (
          <label class="choice">
            <input type="checkbox" onChange={({ currentTarget }) => void toggle(job, currentTarget.checked)} />
            {ago(job.submittedAt, Date.now())}{' '}
            <span class="muted">{job.outcome === undefined ? job.phase : causeText(job.outcome)}</span>
          </label>
        ))}
      </div>
    </details>
  )
}
