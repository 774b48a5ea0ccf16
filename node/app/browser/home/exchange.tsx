/** This month's compute hours: those provided to others, and those used on their machines. */
import type { JSX } from 'preact'
import { hours } from '../../format/units.ts'
import type { UsageTotals, GivenTaken } from '../../../jobs/receipts/given-taken.ts'
import { useLive } from '../api.tsx'
import { Card, ErrorNotice, Metric, ChartDataTable } from '../parts/layout.tsx'
import { formatTotal } from '../../../core/text/money.ts'

const POLL_INTERVAL_MS = 60_000
const BAR_WIDTH = 10
const HALF_HEIGHT = 40

export function MonthlyUsage(): JSX.Element {
  const now = new Date()
  const monthStart = new Date(now.getFullYear(), now.getMonth())
  const { data, failure } = useLive<GivenTaken>(`receipts/sum?sinceAt=${monthStart.getTime()}`, POLL_INTERVAL_MS)
  const month = now.toLocaleDateString('en', { month: 'long' })
  return (
    <Card title="Usage" about={`in ${month}`}>
      <ErrorNotice failure={failure} />
      {data !== undefined && (
        <>
          <div class="levels">
            <UsageTotal name="Provided" of={data.gave} />
            <UsageTotal name="Used" of={data.took} />
          </div>
          {data.days.length > 0 && (
            <>
              <DailyChart days={data.days} last={new Date(now.getFullYear(), now.getMonth() + 1, 0).getDate()} />
              <ChartDataTable
                of="usage"
                heads={['Day', 'Provided', 'Used']}
                rows={() => data.days.map(({ at, gaveMs, tookMs }) => [dayText(at), hours(gaveMs), hours(tookMs)])}
              />
            </>
          )}
        </>
      )}
    </Card>
  )
}

/**
 * One of the month's two totals. In the API, `gave` is the compute provided to others, and `took` is the compute used.
 */
function UsageTotal({ name, of }: { name: string; of: UsageTotals }): JSX.Element {
  // The hours include those paid with money, but only credits are shown here. Money has its own dashboard cards.
  const credits = of.amountMicro === 0 ? '' : formatTotal(of.amountMicro)
  return <Metric name={name} value={hours(of.unitMs)} more={credits} />
}

/**
 * A bar chart by day, with hours provided above the axis and hours used below it.
 * @param last the last day of the month
 */
function DailyChart({ days, last }: { days: GivenTaken['days']; last: number }): JSX.Element {
  const maxMs = Math.max(1, ...days.flatMap(({ gaveMs, tookMs }) => [gaveMs, tookMs]))
  return (
    <svg
      class="days"
      viewBox={`0 0 ${last * BAR_WIDTH} ${2 * HALF_HEIGHT}`}
      preserveAspectRatio="none"
      aria-hidden="true"
    >
      {days.map(({ at, gaveMs, tookMs }) => {
        const x = (new Date(at).getDate() - 1) * BAR_WIDTH + 1
        const [providedHeight, usedHeight] = [gaveMs, tookMs].map((value) => (value / maxMs) * (HALF_HEIGHT - 2)) as [
          number,
          number
        ]
        return (
          <>
            <rect class="gave" x={x} width={BAR_WIDTH - 2} y={HALF_HEIGHT - providedHeight} height={providedHeight} />
            <rect class="took" x={x} width={BAR_WIDTH - 2} y={HALF_HEIGHT} height={usedHeight} />
          </>
        )
      })}
      <line x1="0" x2={last * BAR_WIDTH} y1={HALF_HEIGHT} y2={HALF_HEIGHT} />
    </svg>
  )
}

function dayText(at: number): string {
  return new Date(at).toLocaleDateString('en', { day: 'numeric', month: 'short' })
}
