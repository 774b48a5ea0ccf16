/** What a program reports, as curves. Earlier runs of the same name can be laid over each other. */
import type { JSX } from 'preact'
import { useEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { Report } from '../../../jobs/history/reports.ts'
import type { JobPage, JobView } from '../../../jobs/job.ts'
import { ago } from '../../cli/format/units.ts'
import { ask, useLive } from '../api.tsx'
import { Chart, type Curve } from '../parts/chart.tsx'
import { Card } from '../parts/layout.tsx'

const MOST_RUNS = 8
/** The answer has the newest report of a running job every two seconds. All of them are read again less often. */
const EVERY_MS = 60_000

interface Run {
  name: string
  reports: readonly Report[]
}

export function Reports({ view }: { view: JobView }): JSX.Element | null {
  const { job, name } = view
  const reports = useReports(view)
  const [others, setOthers] = useState<ReadonlyMap<string, Run>>(new Map())
  if (reports.length === 0) return null
  const runs = [{ name: 'this run', reports }, ...others.values()]
  const metrics = [...new Set(runs.flatMap((run) => run.reports.flatMap((report) => Object.keys(report.metrics))))]
  return (
    <Card title="Metrics" action={<Compare job={job} name={name} chosen={others} onChange={setOthers} />}>
      <div class="charts">
        {metrics.map((metric) => (
          <Chart title={metric} curves={runs.flatMap((run) => curveOf(run, metric))} />
        ))}
      </div>
    </Card>
  )
}

/** The reports that were read, and those that came since. */
function useReports({ job, progress, phase }: JobView): readonly Report[] {
  const hasAny = progress !== undefined || phase === 'ended'
  const { data } = useLive<{ reports: Report[] }>(hasAny ? `jobs/${job}/reports` : undefined, EVERY_MS)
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
  const known = reports.filter(({ metrics }) => metrics[metric] !== undefined)
  if (known.length === 0) return []
  // After a restart a program comes to the same steps again.
  const bySteps = new Map(known.map(({ step, metrics }) => [step, metrics[metric] ?? null]))
  const steps = [...bySteps.keys()].sort((a, b) => a - b)
  return [{ name, x: steps, y: steps.map((step) => bySteps.get(step) ?? null) }]
}

function Compare(props: {
  job: string
  name: string
  chosen: ReadonlyMap<string, Run>
  onChange: (runs: ReadonlyMap<string, Run>) => void
}): JSX.Element | null {
  const [jobs, setJobs] = useState<JobView[]>([])
  useEffect(() => {
    const query = new URLSearchParams({ name: props.name, limit: String(MOST_RUNS + 1) }).toString()
    void ask<JobPage>('GET', `jobs?${query}`).then(
      (page) => setJobs(page.jobs.filter(({ job }) => job !== props.job)),
      () => {}
    )
  }, [props.job])
  if (jobs.length === 0) return null
  const toggle = async (job: JobView, isOn: boolean): Promise<void> => {
    const runs = new Map(props.chosen)
    if (isOn) {
      const { reports } = await ask<{ reports: Report[] }>('GET', `jobs/${job.job}/reports`)
      runs.set(job.job, { name: ago(job.submittedAt, Date.now()), reports: ofOneMember(reports) })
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
            {ago(job.submittedAt, Date.now())} <span class="muted">{job.outcome?.cause ?? job.phase}</span>
          </label>
        ))}
      </div>
    </details>
  )
}
