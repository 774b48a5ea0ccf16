/** What an owner wants to see and change after dinner: their own jobs, the machine, who uses it, and on which terms. */
import type { JSX } from 'preact'
import type { NodeStatus } from '../../../jobs/node.ts'
import { capitalised } from '../../format/text.ts'
import { Earnings } from './earnings.tsx'
import { Exchange } from './exchange.tsx'
import { Guests } from './guests.tsx'
import { MachineUsage } from './machine.tsx'
import { Offer, onlySubmits } from './offer.tsx'
import { OwnJobs } from './own-jobs.tsx'
import { People } from './people.tsx'
import { RecentJobs } from './recent-jobs.tsx'
import { Terms } from './terms.tsx'
import { Pools } from './pools.tsx'
import { Spending } from './spending.tsx'

export function Home({ status }: { status: NodeStatus }): JSX.Element {
  const isRequester = onlySubmits(status.provider)
  return (
    <>
      <Offer status={status} />
      {status.warnings.map((warning) => (
        <p class="notice warn">{warning}</p>
      ))}
      {(status.alerts ?? []).map(({ severity, text, fix }) => (
        <p class={`notice ${severity === 'note' ? 'note' : 'warn'}`}>
          {capitalised(text)}. {fix !== '' && <code>{fix}</code>}
        </p>
      ))}
      <OwnJobs />
      {isRequester && <RecentJobs />}
      {isRequester && <Spending />}
      <Pools status={status} />
      {!isRequester && (
        <>
          <MachineUsage />
          <Guests status={status} />
          <div class="columns">
            <Exchange />
            <Terms status={status} />
          </div>
          <Spending />
        </>
      )}
      <Earnings status={status} />
      <People />
    </>
  )
}
