/** Explains why no provider has accepted a job, and how to fix that. */
import { waitsForText } from '../../../core/text/waits-for.ts'
import type { JSX } from 'preact'
import { useContext } from 'preact/hooks'
import { obstacleIn } from '../../../../protocol/requester/payment/obstacles.ts'
import { funnelAdvice, totalAdvice, poolProblemLines, refusalLines } from '../../job-text/refusals.ts'
import type { JobView } from '../../../jobs/job.ts'
import { Card } from '../parts/layout.tsx'
import { ViewerContext } from '../parts/viewer.ts'
import { RunAgain } from './again.tsx'
import { QUEUE_TIME } from './job-api.ts'
import { isPoolStarting } from '../../../core/text/waiting-for-busy.ts'
import { capitalised } from '../../format/text.ts'

/** Refusals that a single flag change can fix, by refusal code. A null value removes the flag. */
const REMEDIES: Readonly<Record<string, [text: string, flags: Record<string, string | boolean | null>]>> = {
  busy: ['Queue the job', { wait: QUEUE_TIME }],
  price: ['Run at any price', { maxPrice: null }],
  region: ['Run in any region', { region: null }],
  term: ['Run with a 1-hour limit', { maxTime: '1h' }],
  claimed: ['Accept claimed GPUs', { acceptClaimed: true }]
}

export function NoProviderCard({ view }: { view: JobView }): JSX.Element | null {
  const { peer } = useContext(ViewerContext)
  const { funnel, outcome, phase, nodes, waiting } = view
  if (outcome?.cause !== 'no-provider' && waiting === undefined && phase !== 'waiting') return null
  if (view.waitsFor !== undefined)
    return (
      <Card title="Waiting for other jobs">
        <p>{capitalised(waitsForText(view.waitsFor))}</p>
      </Card>
    )
  if (isPoolStarting(waiting))
    return (
      <Card title="Waiting for a pool">
        <p>{capitalised(waiting?.why ?? '')}</p>
      </Card>
    )
  // How many providers reached each stage of scheduling, from being discovered to bidding.
  const funnelStages: Array<[string, number]> = [
    ['seen', funnel.seen],
    ['match', funnel.matched],
    ['asked', funnel.asked],
    ['answered', funnel.answered],
    ['bid', funnel.bids]
  ]
  const maxCount = Math.max(1, ...funnelStages.map(([, count]) => count))
  // Do not suggest queueing a job that is already queued.
  const refusals = funnel.refusals
    .filter(({ code }) => waiting === undefined || (code !== 'busy' && code !== 'draining'))
    .toSorted((a, b) => b.count - a.count)
  const lines = refusalLines({ refusals }, peer)
  const advice = waiting?.closed === undefined ? (totalAdvice(view) ?? funnelAdvice(funnel, nodes)) : ''
  return (
    <Card
      title={phase === 'ended' ? 'No provider accepted the job' : 'Waiting for a provider'}
      about={capitalised(waiting?.why ?? '')}
    >
      <ol class="funnel">
        {funnelStages.map(([name, count]) => (
          <li>
            <span>{name}</span>
            <i style={{ width: `${(100 * count) / maxCount}%` }} />
            <strong>{count}</strong>
          </li>
        ))}
      </ol>
      {waiting === undefined && poolProblemLines(funnel).map((line) => <p class="notice warn">{capitalised(line)}</p>)}
      {advice !== '' && <p>{advice}</p>}
      <ul class="rows">
        {refusals.map(({ code, ...refusal }, index) => {
          const [text, flags] = (obstacleIn(refusal) === undefined ? REMEDIES[code] : undefined) ?? []
          return (
            <li key={code}>
              <span class="grow">{lines[index]}</span>
              {text !== undefined && phase === 'ended' && (
                <div class="actions">
                  <RunAgain view={view} change={flags ?? {}}>
                    {text}
                  </RunAgain>
                </div>
              )}
            </li>
          )
        })}
      </ul>
    </Card>
  )
}
