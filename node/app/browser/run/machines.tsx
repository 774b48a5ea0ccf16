/** The hardware fields of the run form, with a cost and time estimate for the command. */
import type { JSX } from 'preact'
import { useEffect, useState } from 'preact/hooks'
import type { PriceRange } from '../../../../protocol/payment/prices.ts'
import type { Forecast } from '../../../jobs/job.ts'
import type { ProviderQueryResult } from '../../../jobs/node.ts'
import { expectedTime } from '../../format/running-time.ts'
import { capitalised } from '../../format/text.ts'
import { HOUR_MS } from '../../format/units.ts'
import { nonFreeRanges } from '../../job-text/prices.ts'
import { commandWords } from '../../submit/command-words.ts'
import { useLive } from '../api.tsx'
import { MissingLimit } from '../home/spending.tsx'
import { QUEUE_TIME } from '../jobs/job-api.ts'
import { Field } from '../parts/controls.tsx'
import { ALL_PROVIDERS_QUERY, type HardwareKind, kindsOf, pricesText, cpuOnlyKind } from '../network/kinds.ts'
import { formatAmount, formatTotal } from '../../../core/text/money.ts'

const SEARCH_POLL_MS = 30_000
const FORECAST_POLL_MS = 60_000
/** The debounce delay for the command field. */
const DEBOUNCE_MS = 300

/**
 * The types of hardware that a form can choose, CPU only first. Each keeps its place, also if its providers leave, so
 * that a refresh never changes what the user has selected.
 */
export function useKinds(): HardwareKind[] {
  const { data } = useLive<ProviderQueryResult>('providers/search', SEARCH_POLL_MS, ALL_PROVIDERS_QUERY)
  const [seen] = useState(() => new Map<string, HardwareKind>())
  const providers = data?.providers ?? []
  const gpuKinds = kindsOf(providers).filter(({ model }) => model !== 'cpu')
  for (const kind of [cpuOnlyKind(providers), ...gpuKinds]) seen.set(kind.name, kind)
  return [...seen.values()]
}

interface GpuSelectProps {
  id: string
  kinds: readonly HardwareKind[]
  /** Whether Swarm can pick a GPU that fits, as it can for a model. If so, that is the default option. */
  canFit?: boolean
  onChange?: (name: string) => void
}

export function GpuSelect(props: GpuSelectProps): JSX.Element {
  return (
    <p class="field">
      <label for={props.id}>GPU</label>
      <select id={props.id} name="kind" onChange={({ currentTarget }) => props.onChange?.(currentTarget.value)}>
        {props.canFit === true && <option value="">Any GPU that fits the model</option>}
        {props.kinds.map((kind) => (
          <option key={kind.name} value={kind.name}>
            {kind.name}
            {kind.prices.length > 0 && `: ${pricesText(kind, ' per hour')}`}
          </option>
        ))}
      </select>
    </p>
  )
}

interface HardwareRequest {
  flags: { gpus?: string; acceptClaimed?: true }
  /** They become the job's price ceiling. */
  prices: PriceRange[]
}

/** What a form's `GpuSelect` shows, as the fields of a request. */
export function selectedHardware(form: FormData, kinds: readonly HardwareKind[]): HardwareRequest {
  const kind = kinds.find(({ name }) => name === form.get('kind'))
  if (kind === undefined) return { flags: { gpus: '1' }, prices: [] }
  const { gpus, isClaimed, prices } = kind
  return { flags: { ...(gpus !== '' && { gpus }), ...(isClaimed && { acceptClaimed: true }) }, prices }
}

interface HardwareFieldsProps {
  kinds: readonly HardwareKind[]
  command: string
  /** The size of the upload. */
  bytes: number
}

export function HardwareFields({ kinds, command, bytes }: HardwareFieldsProps): JSX.Element {
  const [kindName, setKindName] = useState(kinds[0]?.name)
  const [hours, setHours] = useState('')
  const [machines, setMachines] = useState('1')
  const nodes = Math.max(1, Number(machines))
  const argv = parseCommand(useDebounced(command))
  const { model = '', prices = [] } = kinds.find(({ name }) => name === kindName) ?? {}
  const forecastRequest = { command: argv, nodes, bytes, ...(model === '' ? {} : { gpu: model }) }
  const { data: forecast } = useLive<Forecast>(argv && 'jobs/forecast', FORECAST_POLL_MS, forecastRequest)
  const forecastHours = forecast?.run && forecast.run.ms / HOUR_MS
  return (
    <>
      <GpuSelect id="gpus" kinds={kinds} onChange={setKindName} />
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
      <p aria-live="polite">
        {forecast !== undefined && <>{capitalised(expectedTime(forecast))}. </>}
        {prices.length > 0 && (
          <Cost prices={prices} nodes={nodes} hours={hours === '' ? forecastHours : Number(hours)} />
        )}
      </p>
      <MissingLimit prices={prices} />
    </>
  )
}

/** The estimated cost at the highest prices, which the job may pay. */
function Cost(props: { prices: readonly PriceRange[]; nodes: number; hours: number | undefined }): JSX.Element {
  const { prices, nodes, hours } = props
  const costs = nonFreeRanges(prices).map(({ highestMicro, currency }) =>
    hours === undefined
      ? `${formatAmount(highestMicro * nodes, currency)} per hour`
      : formatTotal(Math.ceil(highestMicro * nodes * hours), currency)
  )
  return (
    <>
      It costs {costs.length > 0 && 'up to about '}
      <strong>{costs.join(' or ') || 'nothing'}</strong>. If the machines are busy, it waits in their queue for up to{' '}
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
