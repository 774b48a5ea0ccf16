/** Jobs and workloads as rows: what runs where, how far it is, and why it failed. */
import { waitsForText } from '../../../core/text/waits-for.ts'
import type { JSX } from 'preact'
import type { JobView } from '../../../jobs/job.ts'
import { scalarsText } from '../../format/scalars.ts'
import { plain } from '../../format/text.ts'
import { ago, metricsText } from '../../format/units.ts'
import { outcomeText } from '../../job-text/outcome.ts'
import { JobState } from '../parts/job-state.tsx'
import { State, Table, Theirs } from '../parts/layout.tsx'
import { commandText } from './command.ts'
import { rateText, spentText } from '../../format/cost.ts'
import { isWorkload, positionOf, type Row } from '../../../workloads/list/page.ts'
import { hasFailed, type WorkloadRow } from '../../../workloads/list/rows.ts'
import { commandOf, commandStandIn, progressText, providersOf, ranText, workerEndText } from '../../format/job-rows.ts'

const SHOWN_PROVIDERS = 2
const SHOWN_SCALARS = 3

export function JobTable({ label, jobs }: { label: string; jobs: readonly Row[] }): JSX.Element {
  const hasCost = jobs.some(({ cost }) => cost !== undefined)
  return (
    <Table
      label={label}
      heads={['Job', 'State', 'Providers', 'Duration', ...(hasCost ? ['Cost'] : []), 'Submitted']}
      rows={jobs.map((row) => [
        <>
          <a href={`#/jobs/${positionOf(row).job}`}>
            <Theirs>{row.name}</Theirs>
          </a>
          {isWorkload(row) && <span class="muted"> {row.kind}</span>}
          <Excerpt text={commandStandIn(row) ?? commandText(commandOf(row))} isCode />
        </>,
        isWorkload(row) ? (
          <>
            <WorkloadState of={row} />
            <Excerpt text={row.note} />
          </>
        ) : (
          <>
            {workerEndText(row) === undefined ? (
              <JobState job={row} />
            ) : (
              <span class="state">{workerEndText(row)}</span>
            )}
            <Excerpt text={stateText(row)} />
            <Excerpt text={errorLine(row)} isCode />
          </>
        ),
        <Providers names={providersOf(row)} />,
        <span class="unbroken">{ranText(row) || '–'}</span>,
        ...(hasCost ? [<Cost of={row} />] : []),
        <span class="unbroken">{ago(row.submittedAt, Date.now())}</span>
      ])}
    />
  )
}

export function WorkloadState({ of }: { of: WorkloadRow }): JSX.Element {
  return (
    <>
      {hasFailed(of) ? <span class="state bad">{of.state}</span> : <State of={of.state} />} {progressText(of)}
    </>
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

function Providers({ names }: { names: readonly string[] }): JSX.Element {
  return (
    <div class="providers">
      {names.length === 0 && '–'}
      {names.slice(0, SHOWN_PROVIDERS).map((name) => (
        <p>
          <Theirs>{name}</Theirs>
        </p>
      ))}
      {names.length > SHOWN_PROVIDERS && <p class="muted">and {names.length - SHOWN_PROVIDERS} more</p>}
    </div>
  )
}

function Cost({ of }: { of: Row }): JSX.Element {
  return (
    <>
      <span class="unbroken">{spentText(of) || '–'}</span>
      <Excerpt text={rateText(of)} />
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
