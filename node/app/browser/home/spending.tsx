/** The monthly limit, and what this node has spent of it. */
import type { JSX } from 'preact'
import { formatAmount, formatTotal } from '../../../core/text/money.ts'
import type { LimitView } from '../../../jobs/limit/monthly-limit.ts'
import { listed } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { Card, Failed, Figure } from '../parts/layout.tsx'

const EVERY_MS = 10_000

export function Spending(): JSX.Element | null {
  const { data, failure } = useLive<LimitView>('limit', EVERY_MS)
  if (data === undefined || (data.limit === undefined && data.spent.length === 0)) return null
  const { month, limit, spent } = data
  const totals = spent.map(({ micro, currency }) => formatTotal(micro, currency))
  return (
    <Card title="Spending" about={`in ${month}, UTC`}>
      <Failed failure={failure} />
      <div class="levels">
        <Figure name="Spent" value={listed(totals) || 'Nothing'} more="by all jobs of this node" />
        <Figure
          name="Monthly limit"
          value={limit === undefined ? 'Off' : formatAmount(limit.micro, limit.currency)}
          more={limit === undefined ? 'jobs spend no money' : 'jobs stop before it'}
        />
      </div>
      <p class="muted">
        Change the limit with <code>swarm limit AMOUNT</code>
      </p>
    </Card>
  )
}
