/** What this machine gave others in this month, and what its owner took of theirs. */
import type { JSX } from 'preact'
import { hours } from '../../format/units.ts'
import type { Exchanged, GivenTaken } from '../../../jobs/receipts/given-taken.ts'
import { useLive } from '../api.tsx'
import { Card, Failed, Metric, Numbers } from '../parts/layout.tsx'
import { formatTotal } from '../../../core/text/money.ts'

const EVERY_MS = 60_000
const BAR = 10
const HEIGHT = 40

export function Exchange(): JSX.Element {
  const now = new Date()
  const first = new Date(now.getFullYear(), now.getMonth())
  const { data, failure } = useLive<GivenTaken>(`receipts/sum?sinceAt=${first.getTime()}`, EVERY_MS)
  const month = now.toLocaleDateString('en', { month: 'long' })
  return (
    <Card title="Usage" about={`in ${month}`}>
      <Failed failure={failure} />
      {data !== undefined && (
        <>
          <div class="levels">
            <Sum name="Provided" of={data.gave} />
            <Sum name="Used" of={data.took} />
          </div>
          {data.days.length > 0 && (
            <>
              <Days days={data.days} last={new Date(now.getFullYear(), now.getMonth() + 1, 0).getDate()} />
              <Numbers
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

function Sum({ name, of }: { name: string; of: Exchanged }): JSX.Element {
  // These hours include those that were paid with money, which has its own cards.
  const credits = of.amountMicro === 0 ? '' : formatTotal(of.amountMicro)
  return <Metric name={name} value={hours(of.unitMs)} more={credits} />
}

/** Given above the line, taken below it. */
function Days({ days, last }: { days: GivenTaken['days']; last: number }): JSX.Element {
  const most = Math.max(1, ...days.flatMap(({ gaveMs, tookMs }) => [gaveMs, tookMs]))
  return (
    <svg class="days" viewBox={`0 0 ${last * BAR} ${2 * HEIGHT}`} preserveAspectRatio="none" aria-hidden="true">
      {days.map(({ at, gaveMs, tookMs }) => {
        const x = (new Date(at).getDate() - 1) * BAR + 1
        const [up, down] = [gaveMs, tookMs].map((value) => (value / most) * (HEIGHT - 2)) as [number, number]
        return (
          <>
            <rect class="gave" x={x} width={BAR - 2} y={HEIGHT - up} height={up} />
            <rect class="took" x={x} width={BAR - 2} y={HEIGHT} height={down} />
          </>
        )
      })}
      <line x1="0" x2={last * BAR} y1={HEIGHT} y2={HEIGHT} />
    </svg>
  )
}

function dayText(at: number): string {
  return new Date(at).toLocaleDateString('en', { day: 'numeric', month: 'short' })
}
