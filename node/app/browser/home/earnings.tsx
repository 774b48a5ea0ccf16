/** Money and hours by month. */
import type { JSX } from 'preact'
import type { Earnings as EarningsView } from '../../../jobs/bills/earnings.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { EARNINGS_HEADS, earningsRows, priorityText, TEST_TOKENS_NOTE } from '../../format/earnings.ts'
import { capitalised } from '../../format/text.ts'
import { useLive } from '../api.tsx'
import { Statements } from '../bills/statements.tsx'
import { Card, Failed, Table } from '../parts/layout.tsx'

/** The node reads all of its receipts for this. */
const EVERY_MS = 600_000
const MOST_MONTHS = 12
const REQUESTER_HEADS = ['Month', 'Used', 'Spent', 'You owe']

export function Earnings({ status }: { status: NodeStatus }): JSX.Element | null {
  const { data, failure } = useLive<EarningsView>('earnings', EVERY_MS)
  const { months = [], hasTestTokens = false } = data ?? {}
  if (failure === undefined && months.length === 0) return null
  const hasProvided = months.some(
    ({ providedMs, money }) => providedMs > 0 || money.some(({ claimedMicro }) => claimedMicro > 0)
  )
  const title = hasProvided ? 'Earnings' : 'Usage by month'
  const heads = hasProvided ? EARNINGS_HEADS : REQUESTER_HEADS
  const rows = months.slice(-MOST_MONTHS).reverse().flatMap(earningsRows)
  return (
    <>
      {data !== undefined && <Statements earnings={data} self={status.peer} />}
      <Card title={title} about={hasProvided ? 'by month, in UTC' : 'in UTC'}>
        <Failed failure={failure} />
        <Table
          label={hasProvided ? 'Earnings by month' : title}
          heads={heads}
          rows={rows.map((row) => heads.map((head) => row[EARNINGS_HEADS.indexOf(head)]))}
        />
        <p class="muted">
          {hasProvided && `${capitalised(priorityText(status.standing))}. `}
          {hasTestTokens && `${capitalised(TEST_TOKENS_NOTE)}.`}
        </p>
      </Card>
    </>
  )
}
