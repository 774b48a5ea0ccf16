/** Serves a model by its name. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import { capitalised } from '../../format/text.ts'
import type { Quote } from '../../schema/models.ts'
import { ask } from '../api.tsx'
import { Field } from '../parts/controls.tsx'
import { Card } from '../parts/layout.tsx'
import { ModelForm, type Offer } from '../run/model-form.tsx'

export function Serve(): JSX.Element {
  const [notes, setNotes] = useState<string[]>([])
  const quoted = async (request: object): Promise<Offer> => {
    setNotes([])
    const quote = await ask<Quote>('POST', 'run/model/quote', request)
    const start = async (): Promise<void> => {
      const { leftOut = [] } = await ask<ServiceView>('POST', 'run/model', { ...request, prices: quote.prices })
      setNotes(leftOut)
      // The newest service is the first.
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
        onQuote={quoted}
      >
        <Field name="name" label="Service name (optional)" />
        <Field name="budget" label="Maximum cost per hour (optional)" hint="For example 2USD" />
      </ModelForm>
    </Card>
  )
}
