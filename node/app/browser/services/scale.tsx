/** A dialog that changes a service's number of replicas, or its autoscaling range. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import { readReplicas } from '../../engines/service/replica-count.ts'
import { apiRequest } from '../api.tsx'
import { DialogButton, Field, formText } from '../parts/controls.tsx'

export function Scale({ service }: { service: ServiceView }): JSX.Element {
  const { name } = service
  const scale = async (form: FormData): Promise<unknown> =>
    await apiRequest('PATCH', `services/${name}`, { replicas: readReplicas('replicas', formText(form, 'replicas'), 0) })
  return (
    <DialogButton button="Scale" of={name} title={`Replicas of ${name}`} confirm="Save" onConfirm={scale}>
      <ReplicasField service={service} />
    </DialogButton>
  )
}

function ReplicasField({ service: { range, wanted, overBudget = 0 } }: { service: ServiceView }): JSX.Element {
  const current = range === undefined ? String(wanted + overBudget) : `${range.min}..${range.max}`
  const [typed, setTyped] = useState(current)
  return (
    <>
      <Field
        name="replicas"
        label="Number of replicas"
        hint="A range such as 0..2 autoscales. A fixed number of replicas also runs, and is billed, while idle. At 0 the service answers no requests, and keeps its address."
        value={current}
        onInput={setTyped}
        required
      />
      {range !== undefined && /^\s*\d+\s*$/.test(typed) && (
        <p class="notice warn" role="status">
          This ends autoscaling. To get it back, enter {current} again.
        </p>
      )}
    </>
  )
}
