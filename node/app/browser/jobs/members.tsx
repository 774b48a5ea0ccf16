/** A job's providers: their roles, resource usage and connections to each other. */
import type { JSX } from 'preact'
import type { JobNetwork, JobView } from '../../../jobs/job.ts'
import { CPU_METER, type UsageMeter } from '../../../core/usage/view.ts'
import { units } from '../../format/gpus.ts'
import { relationWord } from '../../format/relation.ts'
import { roleNames } from '../../job-text/text.ts'
import { bytes } from '../../format/units.ts'
import { ConfirmButton } from '../parts/controls.tsx'
import { Card, Table, UntrustedText, IS_REMOTE_VIEWER } from '../parts/layout.tsx'
import { Spark } from '../parts/spark.tsx'
import type { TimelineView } from './job-api.ts'
import { memberStateText } from '../../format/members.ts'
import { isReturned } from '../../../../protocol/messages/roster.ts'

/** @param road the job's timeline, which includes its usage meters and network paths */
export function Members({ view, road }: { view: JobView; road: TimelineView | undefined }): JSX.Element | null {
  if (view.members.length === 0) return null
  return (
    <Card title="Providers">
      <Table
        label="Providers"
        heads={['Provider', 'Owner', 'Role', 'Resources', 'Utilization', 'Memory', 'Connection', '']}
        rows={view.members}
        keyOf={({ peer }) => peer}
        cells={(member) => {
          const { peer, name, units: leased, region, lost } = member
          const state = memberStateText(member)
          const meters = road?.usage?.find((each) => each.peer === peer)?.meters ?? []
          const primaryMeter = meters.find(({ unit }) => unit !== CPU_METER) ?? meters[0]
          const utilizationPct = primaryMeter?.now.utilisationPct ?? primaryMeter?.mean.utilisationPct
          return [
            <>
              <UntrustedText>{name}</UntrustedText> <span class="muted">{region}</span>
            </>,
            relationWord(member) || '–',
            lost !== undefined && !isReturned(lost) ? (
              <span class="state bad">{state}</span>
            ) : (
              state || roleNames(member).join(', ')
            ),
            units(leased),
            utilizationPct === undefined ? (
              '–'
            ) : (
              <div class="busy">
                {Math.round(utilizationPct)} % <Spark values={primaryMeter?.series?.utilisationPct ?? []} max={100} />
              </div>
            ),
            <MemoryUse meters={meters} isRunning={view.phase === 'running' && lost === undefined} />,
            pathText(road?.network, peer),
            view.phase === 'running' && lost === undefined && view.nodes > 1 && !IS_REMOTE_VIEWER ? (
              <div class="actions">
                <ConfirmButton
                  button="Replace"
                  of={name}
                  title="Replace this provider?"
                  confirmLook="main"
                  request={['POST', `jobs/${view.job}/replace`, { provider: peer }]}
                >
                  The program restarts without <UntrustedText>{name}</UntrustedText>, from its last checkpoint.
                </ConfirmButton>
              </div>
            ) : (
              ''
            )
          ]
        }}
      />
    </Card>
  )
}

/** Shows RAM and GPU memory. With several GPUs, shows the one with the highest peak, which would run out first. */
function MemoryUse({ meters, isRunning }: { meters: readonly UsageMeter[]; isRunning: boolean }): JSX.Element {
  const formatMib = (mib = 0): string => bytes(Math.round(mib * 2 ** 20))
  const memoryMeters = meters.filter(({ peak }) => peak.memoryMib !== undefined)
  const gpus = memoryMeters.filter(({ unit }) => unit !== CPU_METER)
  const fullest = gpus.sort((a, b) => (b.peak.memoryMib ?? 0) - (a.peak.memoryMib ?? 0)).slice(0, 1)
  return (
    <>
      {memoryMeters.length === 0 && '–'}
      {[...fullest, ...memoryMeters.filter(({ unit }) => unit === CPU_METER)].map(
        ({ unit, now, peak, memoryTotalMib }) => (
          <p>
            <span class="muted">{unit === CPU_METER ? 'RAM' : 'GPU'}</span>{' '}
            {isRunning && now.memoryMib !== undefined && `${formatMib(now.memoryMib)}, `}
            <span class="unbroken">
              peak {formatMib(peak.memoryMib)}
              {memoryTotalMib !== undefined && ` of ${formatMib(memoryTotalMib)}`}
            </span>
          </p>
        )
      )}
    </>
  )
}

/** Describes how the other members connect to this one, reporting the worst path. */
function pathText(network: JobNetwork | undefined, peer: string): string {
  const pairs = (network?.paths ?? []).flatMap(({ pair }) => (pair.peer === peer ? [pair] : []))
  if (pairs.length === 0) return '–'
  const used = pairs.flatMap(({ candidates, used = 0 }) => candidates[used] ?? [])
  const relay = used.find(({ kind }) => kind === 'relay')
  const maxRttMs = Math.max(...used.map(({ rttMs = 0 }) => rttMs))
  const route = relay === undefined ? 'direct' : `via ${relay.relayName ?? 'a relay'}`
  const transportSuffix = pairs.some(({ streams }) => streams !== undefined) ? ' (streams)' : ''
  return pairs.some(({ state }) => state === 'failed')
    ? 'unreachable'
    : `${route}${transportSuffix}, ${Math.ceil(maxRttMs)} ms`
}
