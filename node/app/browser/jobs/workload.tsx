/** The header of a workload's view: its state, progress, command and total cost. */
import type { JSX } from 'preact'
import type { GroupedPage } from '../../../workloads/list/page.ts'
import { isActive } from '../../../workloads/list/rows.ts'
import { commandPlaceholder } from '../../format/job-rows.ts'
import { capitalised } from '../../format/text.ts'
import { useLive } from '../api.tsx'
import { CostLine } from '../parts/cost.tsx'
import { Card, Empty, UntrustedText } from '../parts/layout.tsx'
import { StopWorkload } from '../parts/owner-actions.tsx'
import { commandText } from './command.ts'
import { WorkloadState } from './job-table.tsx'

const POLL_INTERVAL_MS = 3000

/** @param address the workload's kind and name, such as `map/render` */
export function Workload({ address }: { address: string }): JSX.Element {
  const query = new URLSearchParams({ group: 'true', parent: address, limit: '1' }).toString()
  const { data } = useLive<GroupedPage>(`jobs?${query}`, POLL_INTERVAL_MS)
  const workload = data?.workloads?.[0]
  return (
    <>
      <section class="hero">
        <div>
          <p>
            <a href="#/jobs">Jobs</a>
          </p>
          <h1>
            <UntrustedText>{address.slice(address.indexOf('/') + 1)}</UntrustedText>
          </h1>
        </div>
      </section>
      {data !== undefined && workload === undefined && <Empty>This node has no such workload.</Empty>}
      {workload !== undefined && (
        <Card
          title={capitalised(workload.kind)}
          about={<WorkloadState of={workload} />}
          action={isActive(workload) && <StopWorkload kind={workload.kind} name={workload.name} />}
        >
          {workload.note !== '' && <p class="notice warn">{workload.note}</p>}
          <p class="workload-command">
            <samp>{commandPlaceholder(workload) ?? commandText(workload.command)}</samp>
          </p>
          <CostLine of={workload} />
        </Card>
      )}
    </>
  )
}
