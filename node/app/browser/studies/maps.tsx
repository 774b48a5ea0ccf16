/** Programs that run once for each of many inputs: pieces that fill a grid. */
import type { JSX } from 'preact'
import type { MapView } from '../../../workloads/maps/setup.ts'
import { count, duration } from '../../format/units.ts'
import { Confirm } from '../parts/controls.tsx'
import { Card, State, Table, Theirs } from '../parts/layout.tsx'
import { CostLine } from '../parts/cost.tsx'

/** With more pieces, a square stands for several. */
const SQUARES = 400
const COLUMNS = 50
const SHOWN = 20

export function MapCard({ map }: { map: MapView }): JSX.Element {
  const { name, state, note, reason, pieces, done, failed, leftMs, workers, failures } = map
  const left = leftMs === undefined ? '' : `, about ${duration(leftMs)} left`
  return (
    <Card
      title={name}
      about={
        <>
          <State of={state} /> {done} of {count(pieces, 'piece')}
          {failed > 0 && `, ${failed} failed`}
          {left}
        </>
      }
      action={
        state === 'running' && (
          <Confirm button="Stop" of={name} title="Stop this map?" request={['POST', `maps/${name}/stop`]}>
            Finished pieces are kept, and you can resume the map later.
          </Confirm>
        )
      }
    >
      {(note || reason) !== '' && <p class="notice warn">{note || reason}</p>}
      <CostLine of={map} />
      <Grid pieces={pieces} done={done} failed={failed} />
      <Table
        label={`Machines of ${name}`}
        heads={['Machine', 'State', 'Done']}
        rows={workers.slice(0, SHOWN).map((worker) => [
          <a href={`#/jobs/${worker.job}`}>
            <Theirs>{worker.provider || worker.job}</Theirs>
          </a>,
          worker.state,
          count(worker.done, 'piece')
        ])}
      />
      <Table
        label={`Failed pieces of ${name}`}
        heads={['Piece', 'Error']}
        rows={failures
          .slice(0, SHOWN)
          .map((failure) => [<Theirs>{failure.input}</Theirs>, <Theirs>{failure.reason}</Theirs>])}
      />
    </Card>
  )
}

function Grid({ pieces, done, failed }: Pick<MapView, 'pieces' | 'done' | 'failed'>): JSX.Element {
  const squares = Math.min(pieces, SQUARES)
  const lookOf = (at: number): string => {
    const piece = ((at + 0.5) * pieces) / squares
    return piece < done ? 'done' : piece < done + failed ? 'failed' : ''
  }
  return (
    <svg class="pieces" viewBox={`0 0 ${COLUMNS * 10} ${Math.ceil(squares / COLUMNS) * 10}`} aria-hidden="true">
      {Array.from({ length: squares }, (_, at) => (
        <rect
          class={lookOf(at)}
          x={(at % COLUMNS) * 10}
          y={Math.floor(at / COLUMNS) * 10}
          width="8"
          height="8"
          rx="1.5"
        />
      ))}
    </svg>
  )
}
