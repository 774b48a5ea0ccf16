/** A table of jobs and workloads, with their providers, progress and failure reasons. */
import { waitsForText } from '../../../core/text/waits-for.ts'
import type { JSX } from 'preact'
import type { JobView } from '../../../jobs/job.ts'
import { scalarsText } from '../../format/scalars.ts'
import { placeText } from '../../format/place.ts'
import { plain, shellWord } from '../../format/text.ts'
import { ago, metricsText } from '../../format/units.ts'
import { outcomeText } from '../../job-text/outcome.ts'
import { GiveUpNotices, useGiveUpWarnings } from '../parts/give-up.tsx'
import { JobState } from '../parts/job-state.tsx'
import { State, Table, UntrustedText } from '../parts/layout.tsx'
import { StopJob, StopWorkload } from '../parts/owner-actions.tsx'
import { commandText } from './command.ts'
import type { PlacedRow } from './deputy.tsx'
import { rateText, spentText } from '../../format/cost.ts'
import { isWorkload, positionOf, type Row } from '../../../workloads/list/page.ts'
import { hasFailed, isActive, type WorkloadRow } from '../../../workloads/list/rows.ts'
import {
  commandOf,
  commandPlaceholder,
  progressText,
  providersOf,
  elapsedText,
  workerEndText
} from '../../format/job-rows.ts'

const MAX_SHOWN_PROVIDERS = 2
const MAX_SHOWN_SCALARS = 3

export function JobTable({ label, jobs }: { label: string; jobs: readonly PlacedRow[] }): JSX.Element {
  const hasCost = jobs.some(({ cost }) => cost !== undefined)
  const hasDeputy = jobs.some(({ deputy }) => deputy !== undefined)
  const hasActions = jobs.some(canStop)
  const warnings = useGiveUpWarnings(jobs.flatMap((row) => (isWorkload(row) ? [] : row)))
  return (
    <>
      <GiveUpNotices warnings={warnings} />
      <Table
        label={label}
        heads={[
          'Job',
          ...(hasDeputy ? ['Where'] : []),
          'State',
          'Providers',
          'Duration',
          ...(hasCost ? ['Cost'] : []),
          'Submitted',
          ...(hasActions ? [''] : [])
        ]}
        rows={jobs}
        keyOf={(row) => `${row.deputy === undefined ? 'own' : 'deputy'}/${positionOf(row).job}`}
        cells={(row) => [
          <>
            {row.deputy === undefined ? (
              <a href={`#/jobs/${positionOf(row).job}`}>
                <UntrustedText>{row.name}</UntrustedText>
              </a>
            ) : (
              <UntrustedText>{row.name}</UntrustedText>
            )}
            {isWorkload(row) && <span class="muted"> {row.kind}</span>}
            <Excerpt text={commandPlaceholder(row) ?? commandText(commandOf(row))} isCode />
          </>,
          ...(hasDeputy ? [<Place of={row} />] : []),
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
          <span class="unbroken">{elapsedText(row) || '–'}</span>,
          ...(hasCost ? [<Cost of={row} />] : []),
          <span class="unbroken">{ago(row.submittedAt, Date.now())}</span>,
          ...(hasActions ? [canStop(row) && <Stop row={row} />] : [])
        ]}
      />
    </>
  )
}

/** The deputy's work is stopped by the command. */
function canStop(row: PlacedRow): boolean {
  return row.deputy === undefined && (isWorkload(row) ? isActive(row) : row.phase !== 'ended')
}

function Stop({ row }: { row: Row }): JSX.Element {
  return (
    <div class="actions">
      {isWorkload(row) ? <StopWorkload kind={row.kind} name={row.name} /> : <StopJob job={row.job} name={row.name} />}
    </div>
  )
}

export function WorkloadState({ of }: { of: WorkloadRow }): JSX.Element {
  return (
    <>
      <State of={of.state} hasFailed={hasFailed(of)} /> {progressText(of)}
    </>
  )
}

/** The dashboard has no view of the deputy's work, so its row names the command that shows it. */
function Place({ of }: { of: PlacedRow }): JSX.Element {
  const command = isWorkload(of) ? `swarm ps ${shellWord(plain(of.name))}` : `swarm job show ${of.job}`
  return (
    <>
      <UntrustedText>{placeText(of)}</UntrustedText>
      {of.deputy !== undefined && <Excerpt text={command} isCode />}
    </>
  )
}

/** A truncated line of text. The job's own view shows it in full. */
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
      {names.slice(0, MAX_SHOWN_PROVIDERS).map((name) => (
        <p>
          <UntrustedText>{name}</UntrustedText>
        </p>
      ))}
      {names.length > MAX_SHOWN_PROVIDERS && <p class="muted">and {names.length - MAX_SHOWN_PROVIDERS} more</p>}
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
  const finalOutcome = outcome ?? held?.outcome
  return dryRun === true || finalOutcome?.cause === 'succeeded' || finalOutcome?.cause === 'stopped'
    ? undefined
    : finalOutcome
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
    (progress ? metricsText(progress) : scalarsText(scalars, MAX_SHOWN_SCALARS))
  )
}

/**
 * Picks the log line that best explains a failure: the last exception (warnings or a launcher's own error may follow
 * it), or else the last line.
 */
function errorLine(job: JobView): string {
  const lines = (failureOf(job)?.lastLines ?? []).map((line) => plain(line).trim())
  const isException = (line: string): boolean => /\w(Error|Exception): \S/.test(line)
  return lines.findLast(isException) ?? lines.findLast((line) => /\w/.test(line)) ?? ''
}
