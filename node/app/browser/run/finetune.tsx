/** A form that fine-tunes a model on a file uploaded from the browser. */
import type { JSX } from 'preact'
import { useId } from 'preact/hooks'
import type { Quote } from '../../schema/models.ts'
import { apiRequest } from '../api.tsx'
import { submitAndShow } from '../jobs/job-api.ts'
import { Field } from '../parts/controls.tsx'
import { Card } from '../parts/layout.tsx'
import { bytesOf } from './choose.ts'
import { TimeLimitField } from './machines.tsx'
import { ModelForm, type QuotedAction } from './model-form.tsx'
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
          onQuote={requestQuote}
        >
          <p class="field">
            <label for={id}>Examples</label>
            <input id={id} type="file" name="examples" aria-describedby={`${id}-hint`} required />
            <span class="muted" id={`${id}-hint`}>
              Conversations, prompts with completions, or text, as JSONL, CSV or Parquet
            </span>
          </p>
          <label class="choice">
            <input type="checkbox" name="chat" /> Train prompts and completions as a chat (--chat)
          </label>
          <Field name="epochs" label="Epochs (optional)" type="number" min="1" max="1000" />
          <TimeLimitField />
          <Field name="maxCost" label="Maximum cost (optional)" hint="For example 5USD. The job stops before it." />
        </ModelForm>
      </details>
    </Card>
  )
}

/**
 * The upload made for the last quote, until its job starts. A new quote replaces it, because the file may have changed.
 */
let pendingUploadId: string | undefined

async function requestQuote(flags: object, form: FormData): Promise<QuotedAction> {
  const file = form.get('examples') as File
  const examples = { path: file.name, file }
  if (pendingUploadId !== undefined) await apiRequest('DELETE', `uploads/${pendingUploadId}`)
  const id = await upload([examples])
  pendingUploadId = id
  const request = { ...flags, file: file.name, ...(form.has('chat') && { chat: true }) }
  const quote = await apiRequest<Quote>('POST', `uploads/${id}/finetune/quote`, request)
  const start = async (): Promise<void> => {
    // Fails if the file has changed since the quote uploaded it.
    await bytesOf(examples, 1)
    await submitAndShow(`uploads/${id}/finetune`, { ...request, prices: quote.prices })
    pendingUploadId = undefined
  }
  return { quote: { ...quote, summary: `Read ${quote.summary}.` }, start }
}
