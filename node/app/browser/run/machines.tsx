/** The fields that choose a job's machines and its time limit. */
import type { JSX } from 'preact'
import { useId, useState } from 'preact/hooks'
import type { ProviderQueryResult } from '../../../jobs/node.ts'
import { formatDuration, HOUR_MS, MINUTE_MS } from '../../../core/text/duration.ts'
import { useLive } from '../api.tsx'
import { ALL_PROVIDERS_QUERY, type HardwareKind, kindsOf } from '../network/kinds.ts'
import { Field, formText } from '../parts/controls.tsx'

const SEARCH_POLL_MS = 30_000
const CPU_ONLY = 'None (CPU only)'

/**
 * The types of GPU that a form can choose. Each keeps its place, also if its providers leave, so that a refresh never
 * changes what the user has selected.
 */
export function useKinds(): HardwareKind[] {
  const { data } = useLive<ProviderQueryResult>('providers/search', SEARCH_POLL_MS, ALL_PROVIDERS_QUERY)
  const [seen] = useState(() => new Map<string, HardwareKind>())
  for (const kind of kindsOf(data?.providers ?? [])) if (kind.model !== 'cpu') seen.set(kind.name, kind)
  return [...seen.values()]
}

interface GpuSelectProps {
  kinds: readonly HardwareKind[]
  /** Whether Swarm can pick a GPU that fits, as it can for a model. If so, that is the default option. */
  canFit?: boolean
}

/** The options have no prices, because adverts do not say what this node would pay. */
export function GpuSelect({ kinds, canFit = false }: GpuSelectProps): JSX.Element {
  const id = useId()
  return (
    <p class="field">
      <label for={id}>GPU</label>
      <select id={id} name="kind">
        {canFit && <option value="any">Any GPU that fits the model</option>}
        {[CPU_ONLY, ...kinds.map(({ name }) => name)].map((name) => (
          <option key={name}>{name}</option>
        ))}
      </select>
    </p>
  )
}

export function selectedKind(form: FormData, kinds: readonly HardwareKind[]): HardwareKind | undefined {
  return kinds.find(({ name }) => name === form.get('kind'))
}

/** What a form's `GpuSelect` shows, as flags. */
export function gpuFlags(form: FormData, kinds: readonly HardwareKind[]): { gpus?: string; acceptClaimed?: true } {
  if (form.get('kind') === 'any') return { gpus: '1' }
  const kind = selectedKind(form, kinds)
  return kind === undefined ? {} : { gpus: kind.gpus, ...(kind.isClaimed && { acceptClaimed: true }) }
}

export function HoursField(props: { name: string; label: string }): JSX.Element {
  return <Field {...props} type="number" min="0.1" step="any" />
}

export function TimeLimitField(): JSX.Element {
  return <HoursField name="maxTime" label="Time limit in hours (optional)" />
}

/** The value of an `HoursField` in whole minutes, as milliseconds. Undefined if it is empty or too small. */
export function formMs(form: FormData, name: string): number | undefined {
  const minutes = Math.round((Number(formText(form, name)) * HOUR_MS) / MINUTE_MS)
  return minutes > 0 ? minutes * MINUTE_MS : undefined
}

/** What a form's `TimeLimitField` shows, as a flag. */
export function timeLimitFlag(form: FormData, defaultMs?: number): { maxTime?: string } {
  const ms = formMs(form, 'maxTime') ?? defaultMs
  return ms === undefined ? {} : { maxTime: formatDuration(ms) }
}
