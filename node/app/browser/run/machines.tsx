/** Which machines there are right now, and what a program would cost there and take. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { Forecast } from '../../../jobs/job.ts'
import type { ProviderQueryResult } from '../../../jobs/node.ts'
import { expectedTime } from '../../format/running-time.ts'
import { capitalised } from '../../format/text.ts'
import { HOUR_MS } from '../../format/units.ts'
import { commandWords } from '../../submit/command-words.ts'
import { useLive } from '../api.tsx'
import { MissingLimit } from '../home/spending.tsx'
import { QUEUE_TIME } from '../jobs/job-api.ts'
import { Field } from '../parts/controls.tsx'
import { EVERYBODY, type Kind, kindsOf, leastText, anyMachine } from '../network/kinds.ts'
import { formatAmount, formatTotal } from '../../../core/text/money.ts'

const SEARCH_MS = 30_000
const FORECAST_MS = 60_000
/** After this time without another key, a command counts as typed. */
const TYPED_MS = 300

/** The kinds of machines that there are right now. */
export function useKinds(): Kind[] {
  const { data } = useLive<ProviderQueryResult>('providers/search', SEARCH_MS, EVERYBODY)
  return kindsOf(data?.providers ?? [])
}

interface GpusProps {
  id: string
  kinds: readonly Kind[]
  /** Whether Swarm can work out which GPU fits, as it does for a model. That is then the first choice. */
  canFit?: boolean
  onChange?: (model: string) => void
}

export function Gpus(props: GpusProps): JSX.Element {
  const any = anyMachine(props.kinds)
  const gpus = props.kinds.filter(({ model }) => model !== 'cpu')
  return (
    <p class="field">
      <label for={props.id}>GPU</label>
      <select id={props.id} name="gpus" onChange={({ currentTarget }) => props.onChange?.(currentTarget.value)}>
        {props.canFit === true && <option value="1">Any GPU that fits the model</option>}
        <option value="">None (CPU only){any !== undefined && `: ${leastText(any, ' per hour')}`}</option>
        {gpus.map((kind) => (
          <option value={kind.model}>
            {kind.name}: {leastText(kind, ' per hour')}
          </option>
        ))}
      </select>
    </p>
  )
}

/** @param props.bytes the size of what is sent to them */
export function Machines({ command, bytes }: { command: string; bytes: number }): JSX.Element {
  const kinds = useKinds()
  const [model, setModel] = useState('')
  const [hours, setHours] = useState('')
  const [machines, setMachines] = useState('1')
  const nodes = Math.max(1, Number(machines))
  const words = wordsOf(useTyped(command))
  const intended = { command: words, nodes, bytes, ...(model === '' ? {} : { gpu: model }) }
  const { data: forecast } = useLive<Forecast>(words && 'jobs/forecast', FORECAST_MS, intended)
  const kind = model === '' ? anyMachine(kinds) : kinds.find((each) => each.model === model)
  const knownHours = forecast?.run && forecast.run.ms / HOUR_MS
  return (
    <>
      <Gpus id="gpus" kinds={kinds} onChange={setModel} />
      <Field name="nodes" label="Machines" type="number" min="1" max="256" value="1" onInput={setMachines} />
      <Field
        label="Estimated duration in hours (optional)"
        type="number"
        min="0.1"
        max="720"
        step="0.1"
        onInput={setHours}
      />
      {hours !== '' && <input type="hidden" name="duration" value={`${Math.round(Number(hours) * 60)}m`} />}
      {kind?.isClaimed === true && <input type="hidden" name="acceptClaimed" value="true" />}
      <p aria-live="polite">
        {forecast !== undefined && <>{capitalised(expectedTime(forecast))}. </>}
        {kind !== undefined && <Cost kind={kind} nodes={nodes} hours={hours === '' ? knownHours : Number(hours)} />}
      </p>
      {kind !== undefined && <MissingLimit prices={kind.least} />}
    </>
  )
}

function Cost({ kind, nodes, hours }: { kind: Kind; nodes: number; hours: number | undefined }): JSX.Element {
  const costs = kind.least
    .filter(({ micro }) => micro > 0)
    .map(({ micro, currency }) =>
      hours === undefined
        ? formatAmount(micro * nodes, currency)
        : formatTotal(Math.ceil(micro * nodes * hours), currency)
    )
  const mayBeFree = costs.length < kind.least.length
  return (
    <>
      It costs {mayBeFree && <strong>nothing</strong>}
      {costs.length > 0 && (
        <>
          {mayBeFree && ', or '}about <strong>{costs.join(' or ')}</strong>
        </>
      )}
      {costs.length > 0 && hours === undefined && ' per hour'}
      {costs.length > 0 && ' on the cheapest machine'}. If the machines are busy, it waits in their queue for up to{' '}
      {QUEUE_TIME}.
    </>
  )
}

/** The node looks through earlier jobs for a forecast, which is too much for each key. */
function useTyped(text: string): string {
  const [typed, setTyped] = useState(text)
  useEffect(() => {
    const timer = setTimeout(() => setTyped(text), TYPED_MS)
    return () => clearTimeout(timer)
  }, [text])
  return typed
}

/** Undefined if the command cannot be run. The form says why when it is sent. */
function wordsOf(command: string): string[] | undefined {
  try {
    return commandWords(command, 'command')
  } catch {
    return undefined
  }
}
