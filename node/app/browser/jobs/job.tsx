/** The dashboard view of one job. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { outcomeText } from '../../job-text/outcome.ts'
import { idleText } from '../../format/usage.ts'
import { memory } from '../../format/gpus.ts'
import { ago, count, dateTime, duration, listed } from '../../format/units.ts'
import { nameOf } from '../../job-text/text.ts'
import type { JobView } from '../../../jobs/job.ts'
import { apiRequest, useLive } from '../api.tsx'
import { Button } from '../parts/controls.tsx'
import { GiveUpNotices, useGiveUpWarnings } from '../parts/give-up.tsx'
import { JobState } from '../parts/job-state.tsx'
import { Card, Facts, ErrorNotice, UntrustedText, LocalOnly } from '../parts/layout.tsx'
import { StopJob } from '../parts/owner-actions.tsx'
import { EditAndRunAgain, JobNote, RunAgain } from './again.tsx'
import { commandText } from './command.ts'
import { Files } from './files.tsx'
import { uploadNotes, type TimelineView } from './job-api.ts'
import { Log } from './log.tsx'
import { Members } from './members.tsx'
import { NoProviderCard } from './nobody.tsx'
import { Reports } from './reports.tsx'
import { StepTimes } from './step-times.tsx'
import { Timeline } from './timeline.tsx'
import { CostLine } from '../parts/cost.tsx'

const JOB_POLL_MS = 2000
const TIMELINE_POLL_MS = 20_000

export function Job({ job }: { job: string }): JSX.Element {
  const { data: view, failure } = useLive<JobView>(`jobs/${job}`, JOB_POLL_MS)
  // Fetching the timeline (the endpoint is named "road") queries every member, so it is polled slowly. This key in the
  // URL forces a refetch when the job's state changes.
  const stateKey =
    view === undefined
      ? ''
      : `${view.phase}-${view.attempt}-${view.members.map(({ lost, added, unreachableSinceAt }) => lost?.at ?? unreachableSinceAt ?? added).join('')}`
  const { data: timeline } = useLive<TimelineView>(
    view === undefined ? undefined : `jobs/${job}/road?at=${stateKey}`,
    TIMELINE_POLL_MS
  )
  const warnings = useGiveUpWarnings(view === undefined ? [] : [view])
  if (view === undefined) return <ErrorNotice failure={failure} />
  return (
    <>
      <JobHeader view={view} />
      <ErrorNotice failure={failure} />
      {uploadNotes.get(job)?.map((note) => (
        <p class="notice warn">{note}</p>
      ))}
      {timeline?.idle !== undefined && (
        <p class="notice warn">{idleText(timeline.idle, (peer) => nameOf(view, peer))}</p>
      )}
      <GiveUpNotices warnings={warnings} isOwnNode />
      <NoProviderCard view={view} />
      {timeline !== undefined && <Timeline road={timeline} view={view} />}
      <Reports view={view} />
      <StepTimes view={view} usage={timeline?.usage} />
      <Log view={view} />
      <Members view={view} road={timeline} />
      {view.phase === 'ended' && view.startedAt !== undefined && <Files job={job} />}
      <JobDetails view={view} />
    </>
  )
}

function JobHeader({ view }: { view: JobView }): JSX.Element {
  const { job, name, phase, outcome, submittedAt, startedAt, endedAt } = view
  return (
    <section class="hero">
      <div>
        <p>
          <a href="#/jobs">Jobs</a>
        </p>
        <h1>
          <UntrustedText>{name}</UntrustedText>
        </h1>
        <p>
          <JobState job={view} />{' '}
          {outcome === undefined ? `submitted ${ago(submittedAt, Date.now())}` : outcomeText(view, outcome)}
          {startedAt !== undefined &&
            `, ${endedAt === undefined ? 'running for' : 'ran for'} ${duration((endedAt ?? Date.now()) - startedAt)}`}
        </p>
        <JobNote view={view} />
        <CostLine of={view} />
        {view.hazards?.map(({ warning }) => (
          <p key={warning} class="notice warn">
            {warning}
          </p>
        ))}
      </div>
      <div class="actions">
        {phase === 'running' && view.command.includes('swarm._notebook') && (
          <LocalOnly>
            <OpenNotebook job={job} />
          </LocalOnly>
        )}
        {phase === 'ended' ? <RunAgain view={view}>Run again</RunAgain> : <StopJob job={job} name={name} />}
        <EditAndRunAgain view={view} />
      </div>
    </section>
  )
}

/**
 * JupyterLab is served from a separate origin, because its pages come from an untrusted machine. Each URL is
 * single-use.
 */
function OpenNotebook({ job }: { job: string }): JSX.Element {
  const [address, setAddress] = useState('')
  const fetchUrl = async (): Promise<void> => {
    const { url, page } = await apiRequest<{ url: string; page: string }>('POST', `jobs/${job}/notebook`)
    // `page` is on a subdomain of localhost, which Safari does not resolve, so Safari gets `url` instead.
    setAddress(/^((?!chrome|android).)*safari/i.test(navigator.userAgent) ? url : page)
  }
  if (address === '')
    return (
      <Button look="main" onClick={fetchUrl}>
        Connect to JupyterLab
      </Button>
    )
  return (
    <a
      class="button main"
      href={address}
      target="_blank"
      rel="noopener"
      onClick={() => setTimeout(() => setAddress(''))}
    >
      Open JupyterLab
    </a>
  )
}

function requestedResourcesText(
  { nodes, maxNodes, totalGpus }: JobView,
  { gpus, cpus, memoryMib }: NonNullable<JobView['requested']>
): string {
  const perProvider = [
    gpus === undefined ? 'no GPU' : `GPUs ${gpus}`,
    ...(cpus > 0 ? [count(cpus, 'core')] : []),
    ...(memoryMib > 0 ? [`${memory(memoryMib)} of memory`] : [])
  ]
  if (totalGpus !== undefined)
    return `${count(totalGpus, 'GPU')} in all${gpus === '1' ? '' : ` (${gpus})`}, on providers with ${listed(perProvider.slice(1))}`
  if (maxNodes !== undefined) return `${nodes} to ${maxNodes} providers, each with ${listed(perProvider)}`
  return `${count(nodes, 'provider')}${nodes > 1 ? ', each' : ''} with ${listed(perProvider)}`
}

function JobDetails({ view }: { view: JobView }): JSX.Element {
  const { job, command, requested, output, submittedAt, attempt } = view
  return (
    <Card title="Details">
      <Facts
        of={{
          Command: <code>{commandText(view.typedCommand ?? command)}</code>,
          ...(requested && { Requested: requestedResourcesText(view, requested) }),
          Results: <code>{output}</code>,
          Submitted: `${dateTime(submittedAt)}${attempt > 1 ? `, attempt ${attempt}` : ''}`,
          Id: <code>{job}</code>
        }}
      />
    </Card>
  )
}
