/** What clients and people see of a service. */
import { isHubAddress, parseHubAddress } from '../../files/models/address.ts'
import type { Refusal } from '../base/api-errors.ts'
import { spent } from '../base/replicas/budget.ts'
import type { ReplicaSet } from '../base/replicas/replica-set.ts'
import type { Spare } from './gateway/spare.ts'
import type { Scaler } from './scaling/scaler.ts'
import { isResting, rangeOf, type ServiceSetup, type ServiceView } from './setup.ts'
import { isTuned, modelsOf } from './setup-changes.ts'
import { given } from '../../core/given.ts'
import { ReplicaState } from '../base/replicas/state.ts'
import { limitCurrency } from '../../jobs/fields/limit-unit.ts'
import { pricesOf } from '../base/program-job.ts'
import { WAITS_FOR_FREE } from '../base/replicas/replica-progress.ts'

const LOADING_RETRY_MS = 5_000

const NO_ROOM =
  'no provider has room for the new version alongside the old one: run the command again with `--replace` to stop the old one first, with a short downtime'

interface Described {
  setup: ServiceSetup
  spare: Spare
  models: string[]
  replicas: ReplicaSet
  scaler: Scaler
  trouble: string
  version: number
}

export function viewOf(service: Described, origin: string): ServiceView {
  const { setup, models, replicas, scaler, spare, version } = service
  const { name, openedAt, generation, replicas: range, budgetMicroPerHour: most, endsAt, takenBack, failure } = setup
  const { failedJob, lacksRoom, ready, costs } = replicas
  // A replica without providers holds a part of the budget, but costs nothing.
  const running = costs.filter(({ isSettled }) => isSettled)
  const currency = limitCurrency(setup.job.needs)
  return {
    name,
    command: setup.job.command,
    state: stateOf(service),
    note: noteOf(service),
    url: `${origin}/${name}`,
    models: ready.length === 0 ? models : modelsOf(ready),
    wanted: scaler.wanted,
    ...(overBudget(service) > 0 && { overBudget: overBudget(service) }),
    ...(typeof range === 'number' ? {} : { range, reason: scaler.reason }),
    ...(most === undefined
      ? {}
      : {
          budget: { mostMicroPerHour: most, spentMicroPerHour: Math.min(most, spent(running)), ...given({ currency }) }
        }),
    ...pricesOf(setup.job, { budgetMicro: most }),
    ...(setup.tuning && { fineTuning: pricesOf(setup.tuning.job) }),
    generation,
    ...(failedJob === undefined || (failure ?? takenBack) === undefined ? {} : { failedJob }),
    ...(lacksRoom ? { lacksRoom } : {}),
    replicas: replicas.all.map(({ view }) => view),
    ...(spare.batches.length === 0 ? {} : { batches: spare.batches }),
    openedAt,
    version,
    ...given({ endsAt, takenBack: takenBack?.failure })
  }
}

function stateOf({ setup, replicas, scaler }: Described): ServiceView['state'] {
  if (setup.failure !== undefined) return 'failed'
  if (isResting(setup)) return 'resting'
  if (replicas.ready.length > 0) return 'ready'
  return scaler.wanted === 0 ? 'idle' : 'starting'
}

function noteOf(service: Described): string {
  return [progressOf(service), budgetNote(service), service.trouble].filter((part) => part !== '').join('; ')
}

function overBudget({ setup, scaler }: Described): number {
  return Math.max(0, rangeOf(setup).min - scaler.wanted)
}

function budgetNote(service: Described): string {
  const { setup, scaler } = service
  return overBudget(service) === 0 ? '' : `--budget pays for ${scaler.wanted} of ${rangeOf(setup).min} replicas`
}

function progressOf({ setup, replicas, scaler }: Described): string {
  const { name, failure } = setup
  if (failure !== undefined) return failure
  if (isResting(setup)) return `${name} is scaled to zero; \`swarm serve scale ${name} 1\` starts it`
  const { all, trouble, lacksRoom } = replicas
  const ready = replicas.ready.length
  if (ready === scaler.wanted && all.length === ready) return ''
  const isCrowded = all.some(({ view }) => view.doing?.startsWith(WAITS_FOR_FREE) === true)
  const others = Object.values(ReplicaState).flatMap((state) => {
    const count = all.filter((replica) => replica.state === state).length
    if (count === 0 || state === ReplicaState.ready) return []
    return [`${count} ${state}${state === ReplicaState.waiting && isCrowded ? ' for a free provider' : ''}`]
  })
  const last = trouble === '' ? [] : [`the last one ended: ${trouble}`]
  const crowded = lacksRoom ? [NO_ROOM] : []
  return [[`${ready} of ${scaler.wanted} ready`, ...others].join(', '), ...last, ...crowded].join('; ')
}

/** Why no replica takes a request. */
export function whyNone(service: Described): Refusal {
  const { name, failure } = service.setup
  if (failure !== undefined)
    return { status: 503, code: 'service_failed', message: `the service ${name} failed: ${failure}` }
  if (isResting(service.setup)) return { status: 503, code: 'service_resting', message: noteOf(service) }
  const why = noteOf(service) || 'the running replicas are still loading the model'
  const message = `no replica of ${name} is ready yet: ${why}`
  return { status: 503, code: 'not_ready', message, retryAfterMs: LOADING_RETRY_MS }
}

/** Whether a service is meant by the name of a model of a hub that its job gets, or of one that was fine-tuned for it. */
export function isGivenTo({ name, job }: ServiceSetup, model: string): boolean {
  if (isTuned(model)) return model.startsWith(`ft:${name}:`)
  return job.data?.some(({ path = '' }) => isHubAddress(path) && parseHubAddress(path).repository === model) === true
}
