/** Money and hours by month. */
import type { JSX } from 'preact'
import type { Earnings as EarningsView } from '../../../jobs/bills/earnings.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { balanceText, EARNINGS_HEADS, earningsRows, priorityText, TEST_TOKENS_NOTE } from '../../format/earnings.ts'
import { capitalised } from '../../format/text.ts'
import { shortPeer } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { Card, Failed, Table, Theirs } from '../parts/layout.tsx'

/** The node reads all of its receipts for this. */
const EVERY_MS = 600_000
const MOST_MONTHS = 12

export function Earnings({ status }: { status: NodeStatus }): JSX.Element | null {
  const { data, failure } = useLive<EarningsView>('earnings', EVERY_MS)
  const { months = [], unpaid = [], hasTestTokens = false } = data ?? {}
  if (failure === undefined && months.length === 0) return null
  return (
    <Card title="Earnings" about="by month, in UTC">
      <Failed failure={failure} />
      <Table
        label="Earnings by month"
        heads={EARNINGS_HEADS}
        rows={months.slice(-MOST_MONTHS).reverse().flatMap(earningsRows)}
      />
      {unpaid.map(({ month, name, totals }) => (
        <p>
          {month}: <Theirs>{balanceText(shortPeer(name), totals)}</Theirs>
        </p>
      ))}
      <p class="muted">
        {capitalised(priorityText(status.standing))}. {hasTestTokens && `${capitalised(TEST_TOKENS_NOTE)}. `}
        {unpaid.length > 0 && (
          <>
            Write a statement with <code>swarm bill NAME --month MONTH</code>
          </>
        )}
      </p>
    </Card>
  )
}
