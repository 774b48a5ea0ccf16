/** The Services view: each service's state and metrics, and a chat box for models. */
import type { JSX } from 'preact'
import type { ServiceList } from '../../../workloads/serving/services.ts'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import { count, duration } from '../../format/units.ts'
import { useLive } from '../api.tsx'
import { ConfirmButton } from '../parts/controls.tsx'
import {
  Card,
  Empty,
  Facts,
  ErrorNotice,
  Metric,
  IS_REMOTE_VIEWER,
  LocalOnly,
  State,
  Table,
  UntrustedText
} from '../parts/layout.tsx'
import { Scale } from './scale.tsx'
import { Serve } from './serve.tsx'
import { ChatBox } from './talk.tsx'
import { CostLine } from '../parts/cost.tsx'
import { markOf, placeText } from '../../format/place.ts'
import { DeputyNotes, useDeputyServices } from '../jobs/deputy.tsx'

const POLL_INTERVAL_MS = 3000

export function Services(): JSX.Element {
  const { data, failure } = useLive<ServiceList>('services', POLL_INTERVAL_MS)
  const { services = [], address = '', key = '', joined = [] } = data ?? {}
  const reported = useDeputyServices()
  const { deputy, rows } = reported
  const shared = joined.filter(({ places }) => places === undefined)
  const isInReport = (name: string, on: string): boolean => on === '@deputy' && rows.some((row) => row.name === name)
  const unreported = joined.flatMap((view) =>
    (view.places ?? []).filter((on) => on !== '@here' && !isInReport(view.name, on)).map((on) => ({ ...view, on }))
  )
  return (
    <>
      <h1>Services</h1>
      <ErrorNotice failure={failure} />
      {rows.length > 0 && <DeputyNotes of={reported} />}
      {data !== undefined && services.length + joined.length + rows.length === 0 && (
        <Card title="Your services">
          <Empty>No services yet.</Empty>
        </Card>
      )}
      {deputy !== undefined &&
        rows.map((service) => <HostedService service={service} where={placeText(markOf(deputy))} key={service.name} />)}
      {unreported.map(({ name, on, models }) => (
        <Card title={name} about={<UntrustedText>{`on ${on}`}</UntrustedText>} key={`${name} ${on}`}>
          <ManageHint name={name} />
          {!IS_REMOTE_VIEWER && <ChatBox service={name} model={models[0] ?? name} />}
        </Card>
      ))}
      {services.map((service) => (
        <Service
          listed={service}
          places={joined.find(({ name }) => name === service.name)?.places ?? []}
          key={service.name}
        />
      ))}
      {shared.length > 0 && (
        <Card title="Shared by other nodes">
          <ul class="rows">
            {shared.map(({ name, models }) => (
              <li>
                <UntrustedText>{name}</UntrustedText> <span class="muted">{models.join(', ')}</span>
              </li>
            ))}
          </ul>
        </Card>
      )}
      {address !== '' && (
        <Card title="API endpoint" about="Works with any OpenAI-compatible client.">
          <Facts
            of={{
              Address: <code>{address}</code>,
              Key: (
                <details>
                  <summary>Show</summary>
                  <p class="copy">{key}</p>
                </details>
              )
            }}
          />
        </Card>
      )}
      <LocalOnly>
        <Serve />
      </LocalOnly>
    </>
  )
}

/** A service in the deputy's report, which has no metrics. */
function HostedService({ service, where }: { service: ServiceView; where: string }): JSX.Element {
  const { name, state, note, replicas, wanted } = service
  const ready = replicas.filter((replica) => replica.state === 'ready')
  return (
    <Card title={name} about={<State of={state} />}>
      {note !== '' && <p class="notice warn">{note}</p>}
      <CostLine of={service} />
      <Facts
        of={{
          Where: <UntrustedText>{where}</UntrustedText>,
          Replicas: `${ready.length} of ${wanted}`,
          Providers: <UntrustedText>{replicas.flatMap(({ providers }) => providers).join(', ') || '–'}</UntrustedText>
        }}
      />
      <ManageHint name={name} />
      <Chat service={service} />
    </Card>
  )
}

function ManageHint({ name }: { name: string }): JSX.Element {
  return (
    <p class="muted">
      Manage it with <code>swarm serve show {name}</code>, <code>scale</code> and <code>stop</code>.
    </p>
  )
}

function Chat({ service: { name, state, models } }: { service: ServiceView }): JSX.Element | null {
  const [model] = models
  if (IS_REMOTE_VIEWER || model === undefined || state === 'resting' || state === 'failed') return null
  return <ChatBox service={name} model={model} />
}

/** @param places empty unless the service also runs on a host */
function Service({ listed, places }: { listed: ServiceView; places: readonly string[] }): JSX.Element {
  const { name } = listed
  // The list endpoint omits metrics, so fetch the service itself.
  const { data: service = listed } = useLive<ServiceView>(`services/${name}`, POLL_INTERVAL_MS)
  const { state, note, range, replicas, wanted: targetReplicas, figures: metrics = [], reason = '' } = service
  const sum = (field: 'requests' | 'running' | 'waiting' | 'completionTokens'): number =>
    metrics.reduce((total, row) => total + row[field], 0)
  const firstTokenTimes = metrics.flatMap(({ firstTokenMs, durationMs }) => firstTokenMs ?? durationMs ?? [])
  return (
    <Card
      title={name}
      about={<State of={state} />}
      action={
        <>
          <LocalOnly>
            <Scale service={service} />
          </LocalOnly>
          <ConfirmButton button="Stop" of={name} title="Stop this service?" request={['DELETE', `services/${name}`]}>
            {places.length === 0
              ? 'Its replicas stop, and it no longer answers requests.'
              : 'It stops on this machine only, and keeps running in its other place.'}
          </ConfirmButton>
        </>
      }
    >
      {note !== '' && <p class="notice warn">{note}</p>}
      {places.indexOf('@here') > 0 && <p class="muted">A standby on this machine.</p>}
      {reason !== '' && <p class="muted">{reason}</p>}
      <CostLine of={service} />
      <div class="levels">
        <Metric
          name="Requests"
          value={String(sum('requests'))}
          more={`in all, ${sum('running')} running, ${sum('waiting')} queued`}
        />
        <Metric name="Tokens" value={sum('completionTokens').toLocaleString('en')} more="answered" />
        <Metric
          name="Time to first token"
          value={firstTokenTimes.length === 0 ? '–' : duration(Math.max(...firstTokenTimes))}
          more=""
        />
        <Metric
          name="Replicas"
          value={String(replicas.filter((each) => each.state === 'ready').length)}
          more={`of ${targetReplicas + (service.overBudget ?? 0)}${range === undefined ? '' : `, autoscaling ${range.min}..${range.max}`}`}
        />
      </div>
      <Table
        label={`Replicas of ${name}`}
        heads={['Replica', 'State', 'Provider', 'Requests served']}
        rows={replicas}
        keyOf={({ job }) => job}
        cells={(replica) => [
          <a href={`#/jobs/${replica.job}`}>{replica.job}</a>,
          <>
            {replica.state} <span class="muted">{replica.doing}</span>
          </>,
          <UntrustedText>{replica.providers.join(', ')}</UntrustedText>,
          count(replica.answered, 'request')
        ]}
      />
      <Chat service={service} />
    </Card>
  )
}
