/** A two-step form for serving or fine-tuning a model: it first shows a price quote, then the start button. */
import type { ComponentChildren, JSX } from 'preact'
import { useRef, useState } from 'preact/hooks'
import { capitalised } from '../../format/text.ts'
import type { Quote } from '../../schema/models.ts'
import { Field, formFlags, formText, useAsyncAction } from '../parts/controls.tsx'
import { ErrorNotice } from '../parts/layout.tsx'
import { gpuFlags, GpuSelect, timeLimitFlag, useKinds } from './machines.tsx'
import { PrivacyFields, privacyOptionsOf } from './privacy.tsx'
import { QuoteText } from './quote.tsx'

/** A quote, and a function that starts exactly the quoted request. */
export interface QuotedAction {
  quote: Quote
  start: () => Promise<unknown>
}

interface ModelFormProps {
  /** The label of the start button. */
  action: string
  /** The names of the fields among `children` that are flags. */
  flags: readonly string[]
  /** A sentence that tells the user what they are billed for. */
  billing: string
  onQuote: (request: object, form: FormData) => Promise<QuotedAction>
  children: ComponentChildren
}

export function ModelForm({ action, flags, billing, onQuote, children }: ModelFormProps): JSX.Element {
  const kinds = useKinds()
  const { busy, failure, run } = useAsyncAction()
  const [quoted, setQuoted] = useState<QuotedAction>()
  const edits = useRef(0)
  const onEdit = (): void => {
    edits.current += 1
    setQuoted(undefined)
  }
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    const element = event.currentTarget as HTMLFormElement
    const form = new FormData(element)
    const request = {
      model: toModelReference(formText(form, 'model')),
      ...gpuFlags(form, kinds),
      ...timeLimitFlag(form),
      ...formFlags(form, flags),
      ...privacyOptionsOf(form)
    }
    run(async () => {
      const editsAtSubmit = edits.current
      if (quoted === undefined) {
        const newQuote = await onQuote(request, form)
        // Discard the quote if the form was edited while it was being fetched.
        if (edits.current === editsAtSubmit) setQuoted(newQuote)
        return
      }
      await quoted.start().finally(() => setQuoted(undefined))
      element.reset()
    })
  }
  return (
    <>
      <form class="run" onSubmit={onSubmit} onInput={onEdit}>
        <Field name="model" label="Model" hint="Its name on Hugging Face, such as Qwen/Qwen3-0.6B" required />
        <GpuSelect kinds={kinds} canFit />
        {children}
        <PrivacyFields />
        <div class="quote" aria-live="polite">
          {quoted !== undefined && (
            <>
              <p>{quoted.quote.summary}</p>
              <QuoteText quote={quoted.quote} billing={billing} />
              {quoted.quote.warnings.map((warning) => (
                <p class="notice warn">{capitalised(warning)}.</p>
              ))}
            </>
          )}
        </div>
        {/* Two buttons, so that a second click or Enter does not start the work before its price was read. */}
        <div class="actions">
          <button type="submit" class={quoted === undefined ? 'main' : 'plain'} disabled={busy || quoted !== undefined}>
            {busy && quoted === undefined ? 'Asking providers …' : 'Show the price'}
          </button>
          {quoted !== undefined && (
            <button type="submit" class="main" disabled={busy}>
              {action}
            </button>
          )}
        </div>
      </form>
      <ErrorNotice failure={failure} />
    </>
  )
}

/** Accepts a model's name or its Hugging Face URL, and returns an `hf:` reference. */
function toModelReference(text: string): string {
  return text.startsWith('hf:') ? text : `hf:${text.replace(/^https:\/\/huggingface\.co\//, '')}`
}
