/** The hardware fields of the run form, with a cost and time estimate for the command. */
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
import { ALL_PROVIDERS_QUERY, type HardwareKind, kindsOf, lowestPriceText, cpuOnlyKind } from '../network/kinds.ts'
import { formatAmount, formatTotal } from '../../../core/text/money.ts'

const SEARCH_POLL_MS = 30_000
const FORECAST_POLL_MS = 60_000
/** The debounce delay for the command field. */
const DEBOUNCE_MS = 300

/** The types of hardware currently on offer. */
export function useKinds(): HardwareKind[] {
  const { data } = useLive<ProviderQueryResult>('providers/search', SEARCH_POLL_MS, ALL_PROVIDERS_QUERY)
  return kindsOf(data?.providers ?? [])
}

interface GpuSelectProps {
  id: string
  kinds: readonly HardwareKind[]
  /** Whether Swarm can pick a GPU that fits, as it can for a model. If so, that is the default option. */
  canFit?: boolean
  onChange?: (model: string) => void
}

export function GpuSelect(props: GpuSelectProps): JSX.Element {
  const cpuOnly = cpuOnlyKind(props.kinds)
  const gpus = props.kinds.filter(({ model }) => model !== 'cpu')
  return (
    <p class="field">
      <label for={props.id}>GPU</label>
      <select id={props.id} name="gpus" onChange={({ currentTarget }) => props.onChange?.(currentTarget.value)}>
        {props.canFit === true && <option value="1">Any GPU that fits the model</option>}
        <option value="">None (CPU only){cpuOnly !== undefined && `: ${lowestPriceText(cpuOnly, ' per hour')}`}</option>
        {gpus.map((kind) => (
          <option value={kind.model}>
            {kind.name}: {lowestPriceText(kind, ' per hour')}
          </option>
        ))}
      </select>
    </p>
  )
}

/** @param props.bytes the size of the upload */
export function HardwareFields({ command, bytes }: { command: string; bytes: number }): JSX.Element {
  const kinds = useKinds()
  const [model, setModel] = useState('')
  const [hours, setHours] = useState('')
  const [machines, setMachines] = useState('1')
  const nodes = Math.max(1, Number(machines))
  const argv = parseCommand(useDebounced(command))
  const forecastRequest = { command: argv, nodes, bytes, ...(model === '' ? {} : { gpu: model }) }
  const { data: forecast } = useLive<Forecast>(argv && 'jobs/forecast', FORECAST_POLL_MS, forecastRequest)
  const kind = model === '' ? cpuOnlyKind(kinds) : kinds.find((each) => each.model === model)
  const forecastHours = forecast?.run && forecast.run.ms / HOUR_MS
  return (
    <>
      <GpuSelect id="gpus" kinds={kinds} onChange={setModel} />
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
        {kind !== undefined && <Cost kind={kind} nodes={nodes} hours={hours === '' ? forecastHours : Number(hours)} />}
      </p>
      {kind !== undefined && <MissingLimit prices={kind.least} />}
    </>
  )
}

/** The estimated cost. `kind.least` has the lowest hourly price in each currency, in millionths. */
function Cost({ kind, nodes, hours }: { kind: HardwareKind; nodes: number; hours: number | undefined }): JSX.Element {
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

/** Debounces the text. A forecast makes the node search earlier jobs, which is too expensive for every keystroke. */
function useDebounced(text: string): string {
  const [debounced, setDebounced] = useState(text)
  useEffect(() => {
    const timer = setTimeout(() => setDebounced(text), DEBOUNCE_MS)
    return () => clearTimeout(timer)
  }, [text])
  return debounced
}

/** Splits the command into arguments. Returns undefined if it is invalid; the form shows the error on submit. */
function parseCommand(command: string): string[] | undefined {
  try {
    return commandWords(command, 'command')
  } catch {
    return undefined
  }
}
