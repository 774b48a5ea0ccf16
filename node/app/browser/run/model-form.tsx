/** A form that starts work on a model in two steps: it shows the price, and only then offers to start. */
import type { ComponentChildren, JSX } from 'preact'
import { useId, useRef, useState } from 'preact/hooks'
import type { LimitView } from '../../../jobs/limit/monthly-limit.ts'
import { formatAmount } from '../../../core/text/money.ts'
import { capitalised } from '../../format/text.ts'
import { currentPriceLines } from '../../job-text/prices.ts'
import type { Quote } from '../../schema/models.ts'
import { useLive } from '../api.tsx'
import { Field, flagsIn, textIn, useWork } from '../parts/controls.tsx'
import { Failed } from '../parts/layout.tsx'
import { Gpus, useKinds } from './machines.tsx'
import { PrivacyFields, privacyIn } from './privacy.tsx'

const LIMIT_MS = 30_000

/** A quote, and what starts exactly the request that it is for. */
export interface Offer {
  quote: Quote
  start: () => Promise<unknown>
}

interface ModelFormProps {
  /** The button that starts the work. */
  action: string
  /** The names of the fields among `children` that are flags. */
  flags: readonly string[]
  /** When the price applies. */
  billing: string
  onQuote: (request: object, form: FormData) => Promise<Offer>
  children: ComponentChildren
}

export function ModelForm({ action, flags, billing, onQuote, children }: ModelFormProps): JSX.Element {
  const id = useId()
  const kinds = useKinds()
  const { busy, failure, run } = useWork()
  const [offer, setOffer] = useState<Offer>()
  const edits = useRef(0)
  const onEdit = (): void => {
    edits.current += 1
    setOffer(undefined)
  }
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    const element = event.currentTarget as HTMLFormElement
    const form = new FormData(element)
    const isClaimed = kinds.some(({ model, isClaimed }) => isClaimed && model === textIn(form, 'gpus'))
    const request = {
      model: addressOf(textIn(form, 'model')),
      ...flagsIn(form, ['gpus', ...flags]),
      ...(isClaimed && { acceptClaimed: true }),
      ...privacyIn(form)
    }
    run(async () => {
      const before = edits.current
      if (offer === undefined) {
        const made = await onQuote(request, form)
        // The form may have been edited while the providers were asked.
        if (edits.current === before) setOffer(made)
        return
      }
      await offer.start().finally(() => setOffer(undefined))
      element.reset()
    })
  }
  return (
    <>
      <form class="run" onSubmit={onSubmit} onInput={onEdit}>
        <Field name="model" label="Model" hint="Its name on Hugging Face, such as Qwen/Qwen3-0.6B" required />
        <Gpus id={id} kinds={kinds} canFit />
        {children}
        <PrivacyFields />
        <div class="quote" aria-live="polite">
          {offer !== undefined && <QuoteText quote={offer.quote} billing={billing} />}
        </div>
        {/* Two buttons, so that a second click or Enter does not start the work before its price was read. */}
        <div class="actions">
          <button type="submit" class={offer === undefined ? 'main' : 'plain'} disabled={busy || offer !== undefined}>
            {busy && offer === undefined ? 'Asking providers …' : 'Show the price'}
          </button>
          {offer !== undefined && (
            <button type="submit" class="main" disabled={busy}>
              {action}
            </button>
          )}
        </div>
      </form>
      <Failed failure={failure} />
    </>
  )
}

/** People paste a model's name, or the URL of its page. */
function addressOf(text: string): string {
  return text.startsWith('hf:') ? text : `hf:${text.replace(/^https:\/\/huggingface\.co\//, '')}`
}

function QuoteText({ quote, billing }: { quote: Quote; billing: string }): JSX.Element {
  const { data: month } = useLive<LimitView>('limit', LIMIT_MS)
  const { summary, prices, warnings, isPriceCeiling } = quote
  const charged = prices.filter(({ highestMicro }) => highestMicro > 0)
  const [price = ''] = currentPriceLines({ ...quote, isPriceCeiling: false })
  const currencies = charged.flatMap(({ currency }) => currency ?? [])
  const limit = month?.limit
  const lacksLimit = month !== undefined && currencies.length > 0 && !currencies.includes(limit?.currency ?? '')
  return (
    <>
      <p>{summary}</p>
      {prices.length === 0 ? (
        <p class="notice warn">
          No provider that fits has stated a price. If you start now, it waits for one, and pays what that one asks
          within your limits.
        </p>
      ) : (
        <p>
          <strong>{charged.length === 0 ? 'Price: free' : capitalised(price)}.</strong> {charged.length > 0 && billing}{' '}
          {isPriceCeiling === true && 'This is also the price ceiling.'}
        </p>
      )}
      {lacksLimit && (
        <p class="notice warn">
          Providers that charge {currencies.join(' or ')} are used only after you <a href="#/">set a monthly limit</a>{' '}
          in that currency.
        </p>
      )}
      {limit !== undefined && <p class="muted">Your monthly limit is {formatAmount(limit.micro, limit.currency)}.</p>}
      {warnings.map((warning) => (
        <p class="notice warn">{capitalised(warning)}.</p>
      ))}
    </>
  )
}
