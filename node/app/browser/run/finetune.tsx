/** Fine-tunes a model on a file from this browser. */
import type { JSX } from 'preact'
import { useId } from 'preact/hooks'
import type { Quote } from '../../schema/models.ts'
import { ask } from '../api.tsx'
import { submitAndShow } from '../jobs/job-api.ts'
import { Field } from '../parts/controls.tsx'
import { Card } from '../parts/layout.tsx'
import { ModelForm, type Offer } from './model-form.tsx'
import { upload } from './upload.ts'

export function Finetune(): JSX.Element {
  const id = useId()
  return (
    <Card title="Fine-tune a model" about="Trains a LoRA adapter on your examples.">
      <details class="form">
        <summary>New fine-tuning</summary>
        <ModelForm
          action="Start fine-tuning"
          flags={['epochs', 'maxCost']}
          billing="You pay until the job ends."
          onQuote={quoted}
        >
          <p class="field">
            <label for={id}>Examples</label>
            <input id={id} type="file" name="examples" aria-describedby={`${id}-hint`} required />
            <span class="muted" id={`${id}-hint`}>
              Conversations, prompts with completions, or text, as JSONL, CSV or Parquet
            </span>
          </p>
          <Field name="epochs" label="Epochs (optional)" type="number" min="1" max="1000" />
          <Field name="maxCost" label="Maximum cost (optional)" hint="For example 5USD. The job stops before it." />
        </ModelForm>
      </details>
    </Card>
  )
}

/** The upload of the last quote, until its fine-tuning starts. The file may have changed since, so it is not reused. */
let unused: string | undefined

async function quoted(flags: object, form: FormData): Promise<Offer> {
  const file = form.get('examples') as File
  if (unused !== undefined) await ask('DELETE', `uploads/${unused}`)
  const id = await upload([{ path: file.name, file }], () => {})
  unused = id
  const request = { ...flags, file: file.name }
  const quote = await ask<Quote>('POST', `uploads/${id}/finetune/quote`, request)
  const start = async (): Promise<void> => {
    await submitAndShow(`uploads/${id}/finetune`, { ...request, prices: quote.prices })
    unused = undefined
  }
  return { quote: { ...quote, summary: `Read ${quote.summary}.` }, start }
}
