/** The card for a map, with a grid that shows the progress of its pieces. */
import type { JSX } from 'preact'
import { hasFailed, mapRow } from '../../../workloads/list/rows.ts'
import type { MapView } from '../../../workloads/maps/setup.ts'
import { count, duration } from '../../format/units.ts'
import { apiRequest } from '../api.tsx'
import { Button } from '../parts/controls.tsx'
import { Card, LocalOnly, State, Table, UntrustedText } from '../parts/layout.tsx'
import { CostLine } from '../parts/cost.tsx'
import { StopWorkload } from '../parts/owner-actions.tsx'

/** With more pieces than this, each square represents several. */
const MAX_SQUARES = 400
const COLUMNS = 50
const MAX_ROWS = 20

export function MapCard({ map }: { map: MapView }): JSX.Element {
  const { name, state, pieces, done, failed, leftMs, workers, failures } = map
  const row = mapRow(map)
  const etaText = leftMs === undefined ? '' : `, about ${duration(leftMs)} left`
  return (
    <Card
      title={name}
      about={
        <>
          <State of={state} hasFailed={hasFailed(row)} /> {done} of {count(pieces, 'piece')}
          {failed > 0 && `, ${failed} failed`}
          {etaText}
        </>
      }
      action={
        state === 'running' ? (
          <StopWorkload kind="map" name={name} />
        ) : (
          done < pieces && (
            <LocalOnly>
              <Button of={name} onClick={async () => await apiRequest('POST', `maps/${name}/resume`)}>
                Resume
              </Button>
            </LocalOnly>
          )
        )
      }
    >
      {row.note !== '' && <p class="notice warn">{row.note}</p>}
      <CostLine of={map} />
      <Grid pieces={pieces} done={done} failed={failed} />
      <Table
        label={`Machines of ${name}`}
        heads={['Machine', 'State', 'Done']}
        rows={workers.slice(0, MAX_ROWS)}
        keyOf={({ job }) => job}
        cells={(worker) => [
          <a href={`#/jobs/${worker.job}`}>
            <UntrustedText>{worker.provider || worker.job}</UntrustedText>
          </a>,
          worker.state,
          count(worker.done, 'piece')
        ]}
      />
      <Table
        label={`Failed pieces of ${name}`}
        heads={['Piece', 'Error']}
        rows={failures.slice(0, MAX_ROWS)}
        keyOf={({ piece }) => piece}
        cells={(failure) => [
          <UntrustedText>{failure.input}</UntrustedText>,
          <UntrustedText>{failure.reason}</UntrustedText>
        ]}
      />
    </Card>
  )
}

function Grid({ pieces, done, failed }: Pick<MapView, 'pieces' | 'done' | 'failed'>): JSX.Element {
  const squares = Math.min(pieces, MAX_SQUARES)
  const classOf = (index: number): string => {
    const piece = ((index + 0.5) * pieces) / squares
    return piece < done ? 'done' : piece < done + failed ? 'failed' : ''
  }
  return (
    <svg class="pieces" viewBox={`0 0 ${COLUMNS * 10} ${Math.ceil(squares / COLUMNS) * 10}`} aria-hidden="true">
      {Array.from({ length: squares }, (_, index) => (
        <rect
          class={classOf(index)}
          x={(index % COLUMNS) * 10}
          y={Math.floor(index / COLUMNS) * 10}
          width="8"
          height="8"
          rx="1.5"
        />
      ))}
    </svg>
  )
}
