/** The dashboard's home view: the user's own jobs, this machine's state, who uses it, and the provider settings. */
import type { JSX } from 'preact'
import type { NodeStatus } from '../../../jobs/node.ts'
import { capitalised } from '../../format/text.ts'
import { Earnings } from './earnings.tsx'
import { MonthlyUsage } from './exchange.tsx'
import { HostedJobs } from './guests.tsx'
import { MachineUsage } from './machine.tsx'
import { ProviderStatus, onlySubmits } from './offer.tsx'
import { OwnJobs } from './own-jobs.tsx'
import { People } from './people.tsx'
import { RecentJobs } from './recent-jobs.tsx'
import { ProviderSettingsCard } from './terms.tsx'
import { Pools } from './pools.tsx'
import { Spending } from './spending.tsx'

export function Home({ status }: { status: NodeStatus }): JSX.Element {
  const isRequesterOnly = onlySubmits(status.provider)
  return (
    <>
      <ProviderStatus status={status} />
      {status.warnings.map((warning) => (
        <p class="notice warn">{warning}</p>
      ))}
      {status.alerts.map(({ severity, text, fix }) => (
        <p class={`notice ${severity === 'note' ? 'note' : 'warn'}`}>
          {capitalised(text)}. {fix !== '' && <code>{fix}</code>}
        </p>
      ))}
      <OwnJobs />
      {isRequesterOnly && <RecentJobs />}
      {isRequesterOnly && <Spending />}
      <Pools status={status} />
      {!isRequesterOnly && (
        <>
          <MachineUsage />
          <HostedJobs status={status} />
          <div class="columns">
            <MonthlyUsage />
            <ProviderSettingsCard status={status} />
          </div>
          <Spending />
        </>
      )}
      <Earnings status={status} />
      <People />
    </>
  )
}
