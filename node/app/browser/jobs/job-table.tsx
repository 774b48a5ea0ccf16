/** Jobs as rows: what runs where, how far it is, and why it failed. */
import { waitsForText } from '../../../core/text/waits-for.ts'
import type { JSX } from 'preact'
import type { JobView } from '../../../jobs/job.ts'
import { scalarsText } from '../../format/scalars.ts'
import { plain } from '../../format/text.ts'
import { ago, duration, metricsText } from '../../format/units.ts'
import { outcomeText } from '../../job-text/outcome.ts'
import { JobState } from '../parts/job-state.tsx'
import { Table, Theirs } from '../parts/layout.tsx'
import { commandText } from './command.ts'
import { rateText, spentText } from '../../format/cost.ts'

const SHOWN_PROVIDERS = 2
const SHOWN_SCALARS = 3

export function JobTable({ label, jobs }: { label: string; jobs: readonly JobView[] }): JSX.Element {
  const hasCost = jobs.some(({ cost }) => cost !== undefined)
  return (
    <Table
      label={label}
      heads={['Job', 'State', 'Providers', 'Duration', ...(hasCost ? ['Cost'] : []), 'Submitted']}
      rows={jobs.map((job) => [
        <>
          <a href={`#/jobs/${job.job}`}>
            <Theirs>{job.name}</Theirs>
          </a>
          <Excerpt text={commandText(job.typedCommand ?? job.command)} isCode />
        </>,
        <>
          <JobState job={job} />
          <Excerpt text={stateText(job)} />
          <Excerpt text={errorLine(job)} isCode />
        </>,
        <Providers job={job} />,
        <span class="unbroken">{tookText(job)}</span>,
        ...(hasCost ? [<Cost job={job} />] : []),
        <span class="unbroken">{ago(job.submittedAt, Date.now())}</span>
      ])}
    />
  )
}

/** The job's page has the whole text. */
function Excerpt({ text, isCode = false }: { text: string; isCode?: boolean }): JSX.Element | null {
  if (text === '') return null
  return (
    <p class="excerpt muted" title={text}>
      {isCode ? <samp>{text}</samp> : text}
    </p>
  )
}

function Providers({ job: { members } }: { job: JobView }): JSX.Element {
  return (
    <div class="providers">
      {members.length === 0 && '–'}
      {members.slice(0, SHOWN_PROVIDERS).map(({ name }) => (
        <p>
          <Theirs>{name}</Theirs>
        </p>
      ))}
      {members.length > SHOWN_PROVIDERS && <p class="muted">and {members.length - SHOWN_PROVIDERS} more</p>}
    </div>
  )
}

function Cost({ job }: { job: JobView }): JSX.Element {
  return (
    <>
      <span class="unbroken">{spentText(job) || '–'}</span>
      <Excerpt text={rateText(job)} />
    </>
  )
}

function failureOf({ outcome, held, dryRun }: JobView): JobView['outcome'] {
  const end = outcome ?? held?.outcome
  return dryRun === true || end?.cause === 'succeeded' || end?.cause === 'stopped' ? undefined : end
}

function stateText(job: JobView): string {
  const { phase, waiting, preparing, progress, scalars = [] } = job
  const failure = failureOf(job)
  if (failure !== undefined) return outcomeText(job, failure)
  if (phase === 'ended') return ''
  if (job.waitsFor !== undefined) return waitsForText(job.waitsFor)
  return (
    waiting?.why ??
    job.unpayable ??
    preparing ??
    (progress ? metricsText(progress) : scalarsText(scalars, SHOWN_SCALARS))
  )
}

/** The exception, which warnings or a launcher's own error may follow, or else the last line. */
function errorLine(job: JobView): string {
  const lines = (failureOf(job)?.lastLines ?? []).map((line) => plain(line).trim())
  const isException = (line: string): boolean => /\w(Error|Exception): \S/.test(line)
  return lines.findLast(isException) ?? lines.findLast((line) => /\w/.test(line)) ?? ''
}

function tookText({ startedAt, endedAt }: JobView): string {
  return startedAt === undefined ? '–' : duration(Math.max(0, (endedAt ?? Date.now()) - startedAt))
}
