/** A form that starts a service from a model's name. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import { capitalised } from '../../format/text.ts'
import type { Quote } from '../../schema/models.ts'
import { apiRequest } from '../api.tsx'
import { Field } from '../parts/controls.tsx'
import { Card } from '../parts/layout.tsx'
import { ModelForm, type QuotedAction } from '../run/model-form.tsx'

export function Serve(): JSX.Element {
  const [notes, setNotes] = useState<string[]>([])
  const requestQuote = async (request: object): Promise<QuotedAction> => {
    setNotes([])
    const quote = await apiRequest<Quote>('POST', 'run/model/quote', request)
    const start = async (): Promise<void> => {
      const { leftOut = [] } = await apiRequest<ServiceView>('POST', 'run/model', { ...request, prices: quote.prices })
      setNotes(leftOut)
      // The new service appears at the top of the list.
      scrollTo(0, 0)
    }
    return { quote: { ...quote, summary: `The service will be named ${quote.summary}.` }, start }
  }
  return (
    <Card title="Serve a model" about="Providers download it, and you get an OpenAI-compatible endpoint.">
      {notes.map((note) => (
        <p class="notice note">{capitalised(note)}</p>
      ))}
      <ModelForm
        action="Start serving"
        flags={['name', 'budget']}
        billing="You pay for each replica until you stop the service, also while it is idle."
        onQuote={requestQuote}
      >
        <Field name="name" label="Service name (optional)" />
        <Field name="budget" label="Maximum cost per hour (optional)" hint="For example 2USD" />
      </ModelForm>
    </Card>
  )
}
