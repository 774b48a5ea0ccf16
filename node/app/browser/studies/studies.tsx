/** Lists the studies (hyperparameter searches) with their trials' curves, and the maps. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { MapView } from '../../../workloads/maps/setup.ts'
import type { StudyView, TrialView } from '../../../workloads/studies/view.ts'
import { isWorkload } from '../../../workloads/list/page.ts'
import { studyRow } from '../../../workloads/list/rows.ts'
import { count } from '../../format/units.ts'
import { apiRequest, useLive } from '../api.tsx'
import { DeputyNotes, mergeRows, useDeputyRows } from '../jobs/deputy.tsx'
import { JobTable } from '../jobs/job-table.tsx'
import { Button } from '../parts/controls.tsx'
import { Chart, type Curve } from '../parts/chart.tsx'
import { Card, Empty, ErrorBoundary, ErrorNotice, State, Table, IS_REMOTE_VIEWER } from '../parts/layout.tsx'
import { MapCard } from './maps.tsx'
import { CostLine } from '../parts/cost.tsx'
import { NOT_FINITE, trialState } from '../../../workloads/studies/state.ts'
import { StopWorkload } from '../parts/owner-actions.tsx'

const POLL_INTERVAL_MS = 4000
const MAX_ROWS = 30

export function Studies(): JSX.Element {
  const { data, failure } = useLive<{ studies: StudyView[] }>('studies', POLL_INTERVAL_MS)
  const { data: mapList, failure: mapFailure } = useLive<{ maps: MapView[] }>('maps', POLL_INTERVAL_MS)
  const studies = data?.studies ?? []
  const maps = mapList?.maps ?? []
  const deputyRows = useDeputyRows({})
  const atDeputy = mergeRows([], deputyRows).filter((row) => isWorkload(row) && row.kind !== 'pipeline')
  return (
    <>
      <h1>Studies and maps</h1>
      <ErrorNotice failure={failure ?? mapFailure} />
      {data !== undefined && mapList !== undefined && studies.length + maps.length + atDeputy.length === 0 && (
        <Card title="Your studies and maps">
          <Empty>
            None yet. <code>swarm tune study.yaml</code> runs a hyperparameter search, and <code>swarm map</code> runs a
            program over many inputs.
          </Empty>
        </Card>
      )}
      {atDeputy.length > 0 && (
        <Card title="Managed by your deputy">
          <DeputyNotes of={deputyRows} />
          <JobTable label="Studies and maps of your deputy" jobs={atDeputy} />
        </Card>
      )}
      {maps.map((map) => (
        <ErrorBoundary key={map.name} of={`the map ${map.name}`}>
          <MapCard map={map} />
        </ErrorBoundary>
      ))}
      {studies.map((study) => (
        <ErrorBoundary key={study.name} of={`the study ${study.name}`}>
          <Study study={study} />
        </ErrorBoundary>
      ))}
    </>
  )
}

function Study({ study }: { study: StudyView }): JSX.Element {
  const { name, state, trials, best, wanted: targetTrials, metric, mode } = study
  const { note } = studyRow(study)
  const [isExhausted, setExhausted] = useState(false)
  const resume = async (): Promise<void> => {
    // A study that continues loses the reason for which it had ended.
    const { reason } = await apiRequest<StudyView>('POST', `studies/${name}/resume`)
    setExhausted(reason !== '' && state !== 'interrupted')
  }
  const endedCount = trials.filter(({ endedAt }) => endedAt !== undefined).length
  const notFiniteCount = trials.filter(({ isNotFinite }) => isNotFinite === true).length
  const sorted = trials.toSorted((a, b) => score(b, mode) - score(a, mode))
  return (
    <Card
      title={name}
      about={
        <>
          <State of={state} /> {endedCount} of {count(targetTrials, 'trial')}, {mode === 'min' ? 'least' : 'most'}{' '}
          {metric}
        </>
      }
      action={
        state === 'running' ? (
          <StopWorkload kind="study" name={name} />
        ) : state === 'completed' || IS_REMOTE_VIEWER ? undefined : (
          <Button of={name} onClick={resume}>
            Resume
          </Button>
        )
      }
    >
      {note !== '' && <p class="notice warn">{note}</p>}
      {isExhausted && state !== 'running' && endedCount === targetTrials && (
        <p class="notice note" role="status">
          No trial is left to resume. For more, raise <code>trials</code> in the study file, and run{' '}
          <code>swarm tune</code> with it again.
        </p>
      )}
      {notFiniteCount > 0 && (
        <p class="notice warn">
          {count(notFiniteCount, 'trial')} reported {NOT_FINITE}.
        </p>
      )}
      <CostLine of={study} />
      <Chart title={metric} curves={sorted.slice(0, 4).flatMap(curveOf)} />
      <Table
        label={`Trials of ${name}`}
        heads={['Trial', 'Parameters', metric, 'Step', 'State']}
        rows={sorted.slice(0, MAX_ROWS)}
        keyOf={({ number }) => number}
        cells={(trial) => [
          trial.job === undefined ? String(trial.number) : <a href={`#/jobs/${trial.job}`}>{trial.number}</a>,
          Object.entries(trial.params)
            .map(([param, value]) => `${param} ${typeof value === 'number' ? Number(value.toPrecision(4)) : value}`)
            .join(', '),
          valueCell(trial),
          trial.step,
          trial.number === best ? <span class="state good">best</span> : trialState(trial)
        ]}
      />
    </Card>
  )
}

function valueCell({ value, isNotFinite }: TrialView): string {
  if (isNotFinite === true) return NOT_FINITE
  return value === undefined ? '–' : String(Number(value.toPrecision(5)))
}

function score({ value }: TrialView, mode: StudyView['mode']): number {
  return value === undefined ? -Infinity : mode === 'min' ? -value : value
}

function curveOf({ number, reports }: TrialView): Curve[] {
  if (reports.length === 0) return []
  return [{ name: `trial ${number}`, x: reports.map(({ step }) => step), y: reports.map(({ value }) => value) }]
}
