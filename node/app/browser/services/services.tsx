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

const POLL_INTERVAL_MS = 3000

export function Services(): JSX.Element {
  const { data, failure } = useLive<ServiceList>('services', POLL_INTERVAL_MS)
  const { services = [], address = '', key = '', joined = [] } = data ?? {}
  return (
    <>
      <h1>Services</h1>
      <ErrorNotice failure={failure} />
      {data !== undefined && services.length + joined.length === 0 && (
        <Card title="Your services">
          <Empty>No services yet.</Empty>
        </Card>
      )}
      {services.map((service) => (
        <Service listed={service} key={service.name} />
      ))}
      {joined.length > 0 && (
        <Card title="Shared by other nodes">
          <ul class="rows">
            {joined.map(({ name, models }) => (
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

function Service({ listed }: { listed: ServiceView }): JSX.Element {
  const { name } = listed
  // The list endpoint omits metrics, so fetch the service itself.
  const { data: service = listed } = useLive<ServiceView>(`services/${name}`, POLL_INTERVAL_MS)
  const { state, note, range, replicas, wanted: targetReplicas, figures: metrics = [], models, reason = '' } = service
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
            Its replicas stop, and it no longer answers requests.
          </ConfirmButton>
        </>
      }
    >
      {note !== '' && <p class="notice warn">{note}</p>}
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
      {!IS_REMOTE_VIEWER && models.length > 0 && state !== 'resting' && state !== 'failed' && (
        <ChatBox service={name} model={models[0] ?? ''} />
      )}
    </Card>
  )
}
