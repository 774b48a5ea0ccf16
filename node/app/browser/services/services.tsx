/** Programs that answer requests, such as models: how they are, and a place to talk to them. */
import type { JSX } from 'preact'
import type { ServiceList } from '../../../workloads/serving/services.ts'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import { count, duration } from '../../format/units.ts'
import { ask, useLive } from '../api.tsx'
import { Ask, Confirm, Field, textIn } from '../parts/controls.tsx'
import { Card, Empty, Facts, Failed, Metric, ONLY_LOOKS, OnlyHere, State, Table, Theirs } from '../parts/layout.tsx'
import { Serve } from './serve.tsx'
import { Talk } from './talk.tsx'
import { CostLine } from '../parts/cost.tsx'

const EVERY_MS = 3000

export function Services(): JSX.Element {
  const { data, failure } = useLive<ServiceList>('services', EVERY_MS)
  const { services = [], address = '', key = '', joined = [] } = data ?? {}
  return (
    <>
      <h1>Services</h1>
      <Failed failure={failure} />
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
                <Theirs>{name}</Theirs> <span class="muted">{models.join(', ')}</span>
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
      <OnlyHere>
        <Serve />
      </OnlyHere>
    </>
  )
}

function Service({ listed }: { listed: ServiceView }): JSX.Element {
  const { name } = listed
  // Only the view of one service has its metrics.
  const { data: service = listed } = useLive<ServiceView>(`services/${name}`, EVERY_MS)
  const { state, note, replicas, wanted, figures: metrics = [], models, reason = '' } = service
  const sum = (of: 'requests' | 'running' | 'waiting' | 'completionTokens'): number =>
    metrics.reduce((total, row) => total + row[of], 0)
  const firstMs = metrics.flatMap(({ firstTokenMs, durationMs }) => firstTokenMs ?? durationMs ?? [])
  const scale = async (form: FormData): Promise<unknown> =>
    await ask('PATCH', `services/${name}`, { replicas: Number(textIn(form, 'replicas')) })
  return (
    <Card
      title={name}
      about={<State of={state} />}
      action={
        <>
          <OnlyHere>
            <Ask button="Scale" of={name} title="Replicas" confirm="Save" onConfirm={scale}>
              <Field
                name="replicas"
                label="Number of replicas"
                hint="At 0 the service is scaled to zero and keeps its address."
                value={String(wanted)}
                required
              />
            </Ask>
          </OnlyHere>
          <Confirm button="Stop" of={name} title="Stop this service?" request={['DELETE', `services/${name}`]}>
            Its replicas stop, and it no longer answers requests.
          </Confirm>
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
          more={`${sum('running')} running, ${sum('waiting')} queued`}
        />
        <Metric name="Tokens" value={sum('completionTokens').toLocaleString('en')} more="answered" />
        <Metric
          name="Time to first token"
          value={firstMs.length === 0 ? '–' : duration(Math.max(...firstMs))}
          more=""
        />
        <Metric
          name="Replicas"
          value={String(replicas.filter((each) => each.state === 'ready').length)}
          more={`of ${wanted + (service.overBudget ?? 0)}`}
        />
      </div>
      <Table
        label={`Replicas of ${name}`}
        heads={['Replica', 'State', 'Provider', 'Requests served']}
        rows={replicas.map((replica) => [
          <a href={`#/jobs/${replica.job}`}>{replica.job}</a>,
          <>
            {replica.state} <span class="muted">{replica.doing}</span>
          </>,
          <Theirs>{replica.providers.join(', ')}</Theirs>,
          count(replica.answered, 'request')
        ])}
      />
      {!ONLY_LOOKS && models.length > 0 && state !== 'resting' && state !== 'failed' && (
        <Talk service={name} models={models} />
      )}
    </Card>
  )
}
