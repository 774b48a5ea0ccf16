/** What a job or workload costs. Nothing is shown for free work. */
import type { JSX } from 'preact'
import { type Costing, costText, limitText } from '../../format/cost.ts'
import { capitalised } from '../../format/text.ts'

export function CostLine({ of }: { of: Costing }): JSX.Element | null {
  if (of.cost === undefined) return null
  const limit = limitText(of)
  return (
    <p>
      Cost: <strong>{costText(of)}</strong>. {limit !== '' && <span class="muted">{capitalised(limit)}.</span>}
    </p>
  )
}
