/** Money and hours by month. */
import type { JSX } from 'preact'
import type { Earnings as EarningsView } from '../../../jobs/bills/earnings.ts'
import type { NodeStatus } from '../../../jobs/node.ts'
import { EARNINGS_HEADERS, earningsRows, priorityText, TEST_TOKENS_NOTE } from '../../format/earnings.ts'
import { capitalised } from '../../format/text.ts'
import { useLive } from '../api.tsx'
import { Statements } from '../bills/statements.tsx'
import { Card, ErrorNotice, TextTable } from '../parts/layout.tsx'

/** Polled rarely, because the node reads all of its receipts for each request. */
const POLL_INTERVAL_MS = 600_000
const MAX_MONTHS = 12
const REQUESTER_COLUMNS = ['Month', 'Used', 'Spent', 'You owe']

export function Earnings({ status }: { status: NodeStatus }): JSX.Element | null {
  const { data, failure } = useLive<EarningsView>('earnings', POLL_INTERVAL_MS)
  const { months = [], hasTestTokens = false } = data ?? {}
  if (failure === undefined && months.length === 0) return null
  const hasProvided = months.some(
    ({ providedMs, money }) => providedMs > 0 || money.some(({ claimedMicro }) => claimedMicro > 0)
  )
  const title = hasProvided ? 'Earnings' : 'Usage by month'
  const heads = hasProvided ? EARNINGS_HEADERS : REQUESTER_COLUMNS
  const rows = months.slice(-MAX_MONTHS).reverse().flatMap(earningsRows)
  return (
    <>
      {data !== undefined && <Statements earnings={data} self={status.peer} />}
      <Card title={title} about={hasProvided ? 'by month, in UTC' : 'in UTC'}>
        <ErrorNotice failure={failure} />
        <TextTable
          label={hasProvided ? 'Earnings by month' : title}
          heads={heads}
          rows={rows.map((row) => heads.map((head) => row[EARNINGS_HEADERS.indexOf(head)] ?? ''))}
        />
        <p class="muted">
          {hasProvided && `${capitalised(priorityText(status.standing))}. `}
          {hasTestTokens && `${capitalised(TEST_TOKENS_NOTE)}.`}
        </p>
      </Card>
    </>
  )
}
