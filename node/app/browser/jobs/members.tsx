/** The providers of a job: what they do, and how they reach each other. */
import type { JSX } from 'preact'
import type { JobNetwork, JobView } from '../../../jobs/job.ts'
import { CPU_METER, type UsageMeter } from '../../../core/usage/view.ts'
import { units } from '../../format/gpus.ts'
import { roleNames } from '../../job-text/text.ts'
import { bytes } from '../../format/units.ts'
import { Confirm } from '../parts/controls.tsx'
import { Card, Table, Theirs, ONLY_LOOKS } from '../parts/layout.tsx'
import { Spark } from '../parts/spark.tsx'
import type { TimelineView } from './job-api.ts'

export function Members({ view, road }: { view: JobView; road: TimelineView | undefined }): JSX.Element | null {
  if (view.members.length === 0) return null
  return (
    <Card title="Providers">
      <Table
        label="Providers"
        heads={['Provider', 'Owner', 'Role', 'Resources', 'Utilization', 'Memory', 'Connection', '']}
        rows={view.members.map(({ peer, name, roles, units: leased, region, relation, lost }) => {
          const meters = road?.usage?.find((each) => each.peer === peer)?.meters ?? []
          const shown = meters.find(({ unit }) => unit !== CPU_METER) ?? meters[0]
          const busy = shown?.now.utilisationPct ?? shown?.mean.utilisationPct
          return [
            <>
              <Theirs>{name}</Theirs> <span class="muted">{region}</span>
            </>,
            relation ?? '–',
            lost === undefined ? roleNames({ roles }).join(', ') : <span class="state bad">lost</span>,
            units(leased),
            busy === undefined ? (
              '–'
            ) : (
              <div class="busy">
                {Math.round(busy)} % <Spark values={shown?.series?.utilisationPct ?? []} max={100} />
              </div>
            ),
            <MemoryUse meters={meters} isRunning={view.phase === 'running' && lost === undefined} />,
            pathText(road?.network, peer),
            view.phase === 'running' && lost === undefined && view.nodes > 1 && !ONLY_LOOKS ? (
              <div class="actions">
                <Confirm
                  button="Replace"
                  of={name}
                  title="Replace this provider?"
                  confirmLook="main"
                  request={['POST', `jobs/${view.job}/replace`, { provider: peer }]}
                >
                  The program restarts without <Theirs>{name}</Theirs>, from its last checkpoint.
                </Confirm>
              </div>
            ) : (
              ''
            )
          ]
        })}
      />
    </Card>
  )
}

/** Of several GPUs the fullest one, which would run out first. */
function MemoryUse({ meters, isRunning }: { meters: readonly UsageMeter[]; isRunning: boolean }): JSX.Element {
  const size = (mib = 0): string => bytes(Math.round(mib * 2 ** 20))
  const known = meters.filter(({ peak }) => peak.memoryMib !== undefined)
  const gpus = known.filter(({ unit }) => unit !== CPU_METER)
  const fullest = gpus.sort((a, b) => (b.peak.memoryMib ?? 0) - (a.peak.memoryMib ?? 0)).slice(0, 1)
  return (
    <>
      {known.length === 0 && '–'}
      {[...fullest, ...known.filter(({ unit }) => unit === CPU_METER)].map(({ unit, now, peak, memoryTotalMib }) => (
        <p>
          <span class="muted">{unit === CPU_METER ? 'RAM' : 'GPU'}</span>{' '}
          {isRunning && now.memoryMib !== undefined && `${size(now.memoryMib)}, `}
          <span class="unbroken">
            peak {size(peak.memoryMib)}
            {memoryTotalMib !== undefined && ` of ${size(memoryTotalMib)}`}
          </span>
        </p>
      ))}
    </>
  )
}

/** How the others reach a member: the slowest way counts. */
function pathText(network: JobNetwork | undefined, peer: string): string {
  const pairs = (network?.paths ?? []).flatMap(({ pair }) => (pair.peer === peer ? [pair] : []))
  if (pairs.length === 0) return '–'
  const used = pairs.flatMap(({ candidates, used = 0 }) => candidates[used] ?? [])
  const relay = used.find(({ kind }) => kind === 'relay')
  const slowest = Math.max(...used.map(({ rttMs = 0 }) => rttMs))
  const how = relay === undefined ? 'direct' : `via ${relay.relayName ?? 'a relay'}`
  const carrier = pairs.some(({ streams }) => streams !== undefined) ? ' (streams)' : ''
  return pairs.some(({ state }) => state === 'failed') ? 'unreachable' : `${how}${carrier}, ${Math.ceil(slowest)} ms`
}
