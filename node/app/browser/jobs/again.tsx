/** The buttons that run a job again, and the note that such a run can have. */
import type { JSX } from 'preact'
import { isDevSession } from '../../../../protocol/fit/features.ts'
import { highestPriceMicro } from '../../../../protocol/payment/prices.ts'
import type { EarlierSubmission, JobView } from '../../../jobs/job.ts'
import { capitalised } from '../../format/text.ts'
import { currentPriceLines } from '../../job-text/prices.ts'
import type { AgainQuote } from '../../schema/models.ts'
import { apiRequest, useLive } from '../api.tsx'
import { Button, DialogButton, Field, formFlags, KEEP_DIALOG_OPEN } from '../parts/controls.tsx'
import { IS_REMOTE_VIEWER, UntrustedText } from '../parts/layout.tsx'
import { submitAndShow } from './job-api.ts'

const POLL_INTERVAL_MS = 60_000

/** Changed flags of `swarm run`. A null value removes a flag. */
type FlagChange = Readonly<Record<string, string | boolean | null>>

/** Undefined for a job without flags of its own, such as a study's trial. */
function useFlags({ job }: JobView): EarlierSubmission['flags'] | undefined {
  return useLive<EarlierSubmission>(`jobs/${job}/submission`, POLL_INTERVAL_MS).data?.flags
}

function useCanRunAgain(view: JobView): boolean {
  const { command, typedCommand = [] } = view
  const hasOwnCommand =
    isDevSession(command) ||
    command.includes('swarm._notebook') ||
    typedCommand.slice(0, 2).join(' ') === 'swarm finetune'
  return useFlags(view) !== undefined && !hasOwnCommand && !IS_REMOTE_VIEWER
}

export function JobNote({ view }: { view: JobView }): JSX.Element | null {
  const note = useFlags(view)?.['note']
  if (typeof note !== 'string') return null
  return (
    <p>
      Note: <UntrustedText>{note}</UntrustedText>
    </p>
  )
}

/** Without a `change`, it is the page's main button. */
export function RunAgain(props: { view: JobView; change?: FlagChange; children: string }): JSX.Element | null {
  const { view, change, children } = props
  if (!useCanRunAgain(view)) return null
  return (
    <Button look={change === undefined ? 'main' : 'plain'} onClick={async () => void (await runAgain(view, change))}>
      {children}
    </Button>
  )
}

export function EditAndRunAgain({ view }: { view: JobView }): JSX.Element | null {
  if (!useCanRunAgain(view)) return null
  const onConfirm = async (form: FormData): Promise<unknown> =>
    await runAgain(view, formFlags(form, ['nodes', 'gpus', 'memory', 'maxTime', 'maxPrice', 'note']))
  return (
    <DialogButton button="Edit and run again" title="Run again with changes" confirm="Run" onConfirm={onConfirm}>
      <p class="muted">Empty fields keep their previous values.</p>
      <Field name="gpus" label="GPUs" hint="For example 24GB.. or A100:2" />
      <Field name="nodes" label="Providers" />
      <Field name="memory" label="Memory" hint="For example 4GB" />
      <Field name="maxTime" label="Time limit" hint="For example 90m or 48h" />
      <Field name="maxPrice" label="Maximum price per GPU hour" hint="For example 0.50USD, or 0.5 for credits." />
      <Field name="note" label="Note" hint="What is different about this run" />
    </DialogButton>
  )
}

/** Resubmits a job and navigates to the new one. Asks first if its inputs differ, or its price is higher. */
async function runAgain({ job, prices: shownPrices = [] }: JobView, flags: FlagChange = {}): Promise<unknown> {
  const quote = await apiRequest<AgainQuote>('POST', `jobs/${job}/again/quote`, { flags })
  const costsMore = quote.prices.some(
    ({ highestMicro, currency }) => highestMicro > highestPriceMicro(shownPrices, currency)
  )
  const price = costsMore ? currentPriceLines(quote).slice(0, 1).map(capitalised) : []
  const changes = [...quote.differences, ...price]
  if (changes.length > 0 && !confirm([...changes, 'Run it anyway?'].join('\n\n'))) return KEEP_DIALOG_OPEN
  return await submitAndShow(`jobs/${job}/again`, {
    flags,
    prices: quote.prices.length > 0 ? quote.prices : shownPrices
  })
}
