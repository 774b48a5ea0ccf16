/** What a job or workload costs. Nothing is shown for free work. */
import type { JSX } from 'preact'
import { type HasCost, costText, limitText } from '../../format/cost.ts'
import { capitalised } from '../../format/text.ts'
import { type Priced, priceLines } from '../../job-text/prices.ts'

export function CostLine({ of }: { of: HasCost & Priced }): JSX.Element | null {
  const notes = [...priceLines(of), limitText(of)].filter((note) => note !== '')
  if (of.cost === undefined && notes.length === 0) return null
  return (
    <div class="cost">
      {of.cost !== undefined && (
        <p>
          Cost: <strong>{costText(of)}</strong>
        </p>
      )}
      {notes.length > 0 && <p class="muted">{notes.map((note) => `${capitalised(note)}.`).join(' ')}</p>}
    </div>
  )
}
