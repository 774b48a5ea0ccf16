/** The Run view: starts a program, a fine-tuning or a notebook. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import { submitAndShow } from '../jobs/job-api.ts'
import type { HardwareKind } from '../network/kinds.ts'
import { formFlags, useAsyncAction } from '../parts/controls.tsx'
import { Card, ErrorNotice } from '../parts/layout.tsx'
import { Finetune } from './finetune.tsx'
import { gpuFlags, GpuSelect, TimeLimitField, timeLimitFlag, useKinds } from './machines.tsx'
import { PrivacyFields, privacyOptionsOf } from './privacy.tsx'
import { Program } from './program.tsx'
import { LiveQuote, useQuote } from './quote.tsx'

export function Run(): JSX.Element {
  const kinds = useKinds()
  return (
    <>
      <h1>Run a job</h1>
      <Program kinds={kinds} />
      <Finetune />
      <Notebook kinds={kinds} />
    </>
  )
}

function Notebook({ kinds }: { kinds: readonly HardwareKind[] }): JSX.Element {
  const { busy, failure, run } = useAsyncAction()
  const [form, setForm] = useState(() => new FormData())
  const flags = { ...gpuFlags(form, kinds), ...timeLimitFlag(form) }
  const quote = useQuote({ ...flags, ...formFlags(form, ['only']) })
  const onSubmit = (event: SubmitEvent): void => {
    event.preventDefault()
    run(
      async () => await submitAndShow('notebooks', { ...flags, prices: quote.data?.prices, ...privacyOptionsOf(form) })
    )
  }
  return (
    <Card title="Notebook" about="JupyterLab on a provider's machine. It stops after 30 minutes of inactivity.">
      <form class="run" onSubmit={onSubmit} onInput={({ currentTarget }) => setForm(new FormData(currentTarget))}>
        <GpuSelect kinds={kinds} />
        <TimeLimitField />
        <PrivacyFields />
        <LiveQuote of={quote} billing="You pay until it stops." />
        <button type="submit" class="main" disabled={busy || quote.data === undefined}>
          Open a notebook
        </button>
      </form>
      <ErrorNotice failure={failure} />
    </Card>
  )
}
