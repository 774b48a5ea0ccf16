/** One job: what became of it, and what it does. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { isDevSession } from '../../../../protocol/fit/features.ts'
import { outcomeText } from '../../job-text/outcome.ts'
import { idleText } from '../../format/usage.ts'
import { memory } from '../../format/gpus.ts'
import { ago, count, dateTime, duration, listed } from '../../format/units.ts'
import { nameOf } from '../../job-text/text.ts'
import type { JobView } from '../../../jobs/job.ts'
import { ask, useLive } from '../api.tsx'
import { Ask, Button, Confirm, Field, flagsIn } from '../parts/controls.tsx'
import { JobState } from '../parts/job-state.tsx'
import { Card, Facts, Failed, Theirs, OnlyHere } from '../parts/layout.tsx'
import { commandText } from './command.ts'
import { Files } from './files.tsx'
import { uploadNotes, type TimelineView, runAgain } from './job-api.ts'
import { Log } from './log.tsx'
import { Members } from './members.tsx'
import { Nobody } from './nobody.tsx'
import { Reports } from './reports.tsx'
import { StepTimes } from './step-times.tsx'
import { Timeline } from './timeline.tsx'
import { CostLine } from '../parts/cost.tsx'

const JOB_MS = 2000
const ROAD_MS = 20_000

export function Job({ job }: { job: string }): JSX.Element {
  const { data: view, failure } = useLive<JobView>(`jobs/${job}`, JOB_MS)
  // The members are asked for it, so it is read again when something has happened.
  const stage =
    view === undefined ? '' : `${view.phase}-${view.attempt}-${view.members.filter(({ lost }) => lost).length}`
  const { data: road } = useLive<TimelineView>(view === undefined ? undefined : `jobs/${job}/road?at=${stage}`, ROAD_MS)
  if (view === undefined) return <Failed failure={failure} />
  return (
    <>
      <Head view={view} />
      <Failed failure={failure} />
      {uploadNotes.get(job)?.map((note) => (
        <p class="notice warn">{note}</p>
      ))}
      {road?.idle !== undefined && <p class="notice warn">{idleText(road.idle, (peer) => nameOf(view, peer))}</p>}
      <Nobody view={view} />
      {road !== undefined && <Timeline road={road} view={view} />}
      <Reports view={view} />
      <StepTimes view={view} usage={road?.usage} />
      <Log view={view} />
      <Members view={view} road={road} />
      {view.phase === 'ended' && view.startedAt !== undefined && <Files job={job} />}
      <About view={view} />
    </>
  )
}

function Head({ view }: { view: JobView }): JSX.Element {
  const { job, name, phase, outcome, submittedAt, startedAt, endedAt } = view
  const canRunAgain = !isDevSession(view.command) && view.typedCommand?.slice(0, 2).join(' ') !== 'swarm finetune'
  return (
    <section class="hero">
      <div>
        <p>
          <a href="#/jobs">Jobs</a>
        </p>
        <h1>
          <Theirs>{name}</Theirs>
        </h1>
        <p>
          <JobState job={view} />{' '}
          {outcome === undefined ? `submitted ${ago(submittedAt, Date.now())}` : outcomeText(view, outcome)}
          {startedAt !== undefined &&
            `, ${endedAt === undefined ? 'running for' : 'ran for'} ${duration((endedAt ?? Date.now()) - startedAt)}`}
        </p>
        <CostLine of={view} />
      </div>
      <div class="actions">
        {phase === 'running' && view.command.includes('swarm._notebook') && (
          <OnlyHere>
            <OpenNotebook job={job} />
          </OnlyHere>
        )}
        {phase === 'ended' ? (
          canRunAgain && (
            <OnlyHere>
              <Button look="main" onClick={async () => await runAgain(job)}>
                Run again
              </Button>
            </OnlyHere>
          )
        ) : (
          <Confirm button="Stop" title="Stop this job?" confirm="Stop job" request={['POST', `jobs/${job}/stop`]}>
            The program can save a checkpoint, and its output files are downloaded.
          </Confirm>
        )}
        {canRunAgain && (
          <OnlyHere>
            <Ask
              button="Edit and run again"
              title="Run again with changes"
              confirm="Run"
              onConfirm={async (form) =>
                await runAgain(job, flagsIn(form, ['nodes', 'gpus', 'memory', 'maxPrice', 'note']))
              }
            >
              <p class="muted">Empty fields keep their previous values.</p>
              <Field name="gpus" label="GPUs" hint="For example 24GB.. or A100:2" />
              <Field name="nodes" label="Providers" />
              <Field name="memory" label="Memory" hint="For example 4GB" />
              <Field
                name="maxPrice"
                label="Maximum price per GPU hour"
                hint="For example 0.50USD, or 0.5 for credits."
              />
              <Field name="note" label="Note" hint="What is different about this run" />
            </Ask>
          </OnlyHere>
        )}
      </div>
    </section>
  )
}

/** JupyterLab has an address of its own, since its pages come from a stranger's machine. Each one works once. */
function OpenNotebook({ job }: { job: string }): JSX.Element {
  const [address, setAddress] = useState('')
  const find = async (): Promise<void> => {
    const { url, page } = await ask<{ url: string; page: string }>('POST', `jobs/${job}/notebook`)
    // Safari does not know names below localhost.
    setAddress(/^((?!chrome|android).)*safari/i.test(navigator.userAgent) ? url : page)
  }
  if (address === '')
    return (
      <Button look="main" onClick={find}>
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

function requestText(nodes: number, { gpus, cpus, memoryMib }: NonNullable<JobView['requested']>): string {
  const each = [
    gpus === undefined ? 'no GPU' : `GPUs ${gpus}`,
    ...(cpus > 0 ? [count(cpus, 'core')] : []),
    ...(memoryMib > 0 ? [`${memory(memoryMib)} of memory`] : [])
  ]
  return `${count(nodes, 'provider')}${nodes > 1 ? ', each' : ''} with ${listed(each)}`
}

function About({ view }: { view: JobView }): JSX.Element {
  const { job, command, nodes, requested, output, submittedAt, attempt } = view
  return (
    <Card title="Details">
      <Facts
        of={{
          Command: <code>{commandText(view.typedCommand ?? command)}</code>,
          ...(requested && { Requested: requestText(nodes, requested) }),
          Results: <code>{output}</code>,
          Submitted: `${dateTime(submittedAt)}${attempt > 1 ? `, attempt ${attempt}` : ''}`,
          Id: <code>{job}</code>
        }}
      />
    </Card>
  )
}
