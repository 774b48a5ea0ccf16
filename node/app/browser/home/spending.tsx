/** The monthly spending limit, and this node's spending so far. */
import type { JSX } from 'preact'
import { useState } from 'preact/hooks'
import type { Money } from '../../../../protocol/payment/money.ts'
import { formatAmount, formatTotal, parseAmount } from '../../../core/text/money.ts'
import type { LimitView } from '../../../jobs/limit/monthly-limit.ts'
import { capitalised } from '../../format/text.ts'
import { listed } from '../../format/units.ts'
import { apiRequest, Failure, useLive } from '../api.tsx'
import { DialogButton, Field, formText } from '../parts/controls.tsx'
import { Card, ErrorNotice, Metric, LocalOnly } from '../parts/layout.tsx'

const POLL_INTERVAL_MS = 10_000

export function Spending(): JSX.Element | null {
  const { data, failure } = useLive<LimitView>('limit', POLL_INTERVAL_MS)
  const [warning, setWarning] = useState<string>()
  if (data === undefined) return null
  const { month, limit, spent } = data
  const totals = spent.map(({ micro, currency }) => formatTotal(micro, currency))
  const amount = limit && formatAmount(limit.micro, limit.currency)
  const save = async (form: FormData): Promise<void> => {
    const saved = await apiRequest<{ warning?: string }>('PUT', 'limit', { limit: parseLimit(formText(form, 'limit')) })
    setWarning(saved.warning)
  }
  return (
    <Card
      title="Spending"
      about={`in ${month}, UTC`}
      action={
        <LocalOnly>
          <DialogButton
            button={limit ? 'Change the limit' : 'Set a limit'}
            title="Monthly limit"
            confirm="Save"
            onConfirm={save}
          >
            <Field
              name="limit"
              label="Most that your jobs may spend in a month"
              hint="For example 50 USD. It applies to running jobs too. Leave it empty to spend no money."
              value={amount ?? ''}
            />
          </DialogButton>
        </LocalOnly>
      }
    >
      <ErrorNotice failure={failure} />
      {warning !== undefined && <p class="notice warn">{capitalised(warning)}.</p>}
      <div class="levels">
        <Metric name="Spent" value={listed(totals) || 'Nothing'} more="by all jobs of this node" />
        <Metric
          name="Monthly limit"
          value={amount ?? 'Not set'}
          more={limit ? 'jobs stop before it' : 'so jobs spend no money'}
        />
      </div>
    </Card>
  )
}

/** Warns if every machine that could run a job charges money, and no monthly limit allows paying any of them. */
export function MissingLimit({
  prices
}: {
  prices: ReadonlyArray<{ currency?: string | undefined }>
}): JSX.Element | null {
  const { data } = useLive<LimitView>('limit', POLL_INTERVAL_MS)
  const canPay = prices.some(({ currency }) => currency === undefined || currency === data?.limit?.currency)
  if (data === undefined || prices.length === 0 || canPay) return null
  return (
    <p class="notice warn">
      These machines charge {listed(prices.flatMap(({ currency }) => currency ?? []))}. Unless one is free for you,
      first{' '}
      <a href="#/" target="_blank">
        set a monthly limit
      </a>
      : without it, jobs spend no money.
    </p>
  )
}

/** Returns null for no limit. `micro` is the amount in millionths of the currency. */
function parseLimit(text: string): Money | null {
  if (text === '' || text.toLowerCase() === 'off') return null
  const { micro = 0, currency } = parseAmount(text) ?? {}
  if (currency !== undefined) return { micro, currency }
  throw new Failure(400, { message: 'the limit must be an amount with its currency, such as 50 USD', hint: '' })
}
