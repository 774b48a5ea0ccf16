/** Builds the status view of a service, and the error that clients get when it has no replica. */
import { isHubAddress, parseHubAddress } from '../../files/models/address.ts'
import { othersWaitingText } from '../../core/text/others-waiting.ts'
import type { Refusal } from '../base/api-errors.ts'
import { committedCost } from '../base/replicas/budget.ts'
import type { ReplicaSet } from '../base/replicas/replica-set.ts'
import type { Spare } from './gateway/spare.ts'
import type { Scaler } from './scaling/scaler.ts'
import { warmHoursPerWeek } from './scaling/warm.ts'
import { isScaledToZeroByUser, rangeOf, type ServiceSetup, type ServiceView } from './setup.ts'
import { isTuned, modelsOf } from './setup-changes.ts'
import { omitUndefined } from '../../core/given.ts'
import { ReplicaState } from '../base/replicas/state.ts'
import { limitCurrency } from '../../jobs/fields/limit-unit.ts'
import { pricesOf } from '../base/program-job.ts'
import { WAITING_FOR_PROVIDER_TEXT } from '../base/replicas/replica-progress.ts'

const LOADING_RETRY_MS = 5_000

const NO_CAPACITY_HINT =
  'no provider has room for the new version alongside the old one: run the command again with `--replace` to stop the old one first, with a short downtime'

interface ServiceSnapshot {
  setup: ServiceSetup
  /** Runs batches on the replicas' spare capacity. */
  spare: Spare
  models: string[]
  replicas: ReplicaSet
  scaler: Scaler
  /** A problem to show in the status note, or an empty string. */
  trouble: string
  version: number
}

/**
 * `takenBack` is set if the last update was rolled back. `lacksRoom` means that no provider has capacity for the new
 * version alongside the old one.
 * @param origin the base URL of this node's services
 */
export function viewOf(service: ServiceSnapshot, origin: string): ServiceView {
  const { setup, models, replicas, scaler, spare, version } = service
  const {
    name,
    openedAt,
    generation,
    replicas: range,
    budgetMicroPerHour: hourlyBudgetMicro,
    endsAt,
    takenBack,
    failure
  } = setup
  const { failedJob, lacksRoom, ready, costs, changedDataset } = replicas
  const changedData = changedDataset === undefined ? undefined : [changedDataset]
  // Counts only the replicas that have their providers (`isSettled`). The others reserve part of the budget, but cost
  // nothing.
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
    ...(hourlyBudgetMicro === undefined
      ? {}
      : {
          budget: {
            mostMicroPerHour: hourlyBudgetMicro,
            spentMicroPerHour: Math.min(hourlyBudgetMicro, committedCost(running)),
            ...omitUndefined({ currency })
          }
        }),
    ...pricesOf(setup.job, { budgetMicro: hourlyBudgetMicro }),
    ...(setup.tuning && { fineTuning: pricesOf(setup.tuning.job) }),
    generation,
    ...omitUndefined({ warm: warmOf(service), yieldedTo: scaler.yieldedTo }),
    ...(failedJob === undefined || (failure ?? takenBack) === undefined ? {} : { failedJob }),
    ...(lacksRoom ? { lacksRoom } : {}),
    replicas: replicas.all.map(({ view }) => view),
    ...(spare.batches.length === 0 ? {} : { batches: spare.batches }),
    openedAt,
    version,
    ...omitUndefined({ endsAt, takenBack: takenBack?.failure, changedData })
  }
}

function warmOf({ setup, scaler }: ServiceSnapshot): ServiceView['warm'] {
  if (setup.warm === undefined) return undefined
  const nowAt = Date.now()
  return { hours: setup.warm, hoursPerWeek: warmHoursPerWeek(setup, nowAt), ...scaler.warmHours.at(setup, nowAt) }
}

/** `resting`: the user scaled it to zero. `idle`: it currently needs no replicas. */
function stateOf({ setup, replicas, scaler }: ServiceSnapshot): ServiceView['state'] {
  if (setup.failure !== undefined) return 'failed'
  if (isScaledToZeroByUser(setup)) return 'resting'
  if (replicas.ready.length > 0) return 'ready'
  return scaler.wanted === 0 ? 'idle' : 'starting'
}

function noteOf(service: ServiceSnapshot): string {
  const waiting = Math.max(0, ...service.replicas.all.map(({ view }) => view.othersWaiting ?? 0))
  return [
    progressOf(service),
    budgetNote(service),
    service.trouble,
    changedDataNote(service),
    othersWaitingText(waiting)
  ]
    .filter((part) => part !== '')
    .join('; ')
}

function changedDataNote({ setup, replicas: { changedDataset } }: ServiceSnapshot): string {
  if (changedDataset === undefined) return ''
  const { replicas, targetRequests, idleMs, warm } = setup
  // The original command alone would undo a later `swarm serve scale`. Its autoscaling flags need a range.
  const { min, max } = rangeOf({ replicas: replicas === 0 ? 1 : replicas })
  const count = min === max && (targetRequests ?? idleMs ?? warm) === undefined ? max : `${min}..${max}`
  return `the dataset ${changedDataset} has changed, so no replica starts: run the command again with --replicas ${count} to use its current files`
}

/** How many of the minimum number of replicas the budget cannot pay for. */
function overBudget({ setup, scaler }: ServiceSnapshot): number {
  return Math.max(0, rangeOf(setup).min - scaler.wanted)
}

function budgetNote(service: ServiceSnapshot): string {
  const { setup, scaler } = service
  return overBudget(service) === 0 ? '' : `--budget pays for ${scaler.wanted} of ${rangeOf(setup).min} replicas`
}

function progressOf({ setup, replicas, scaler }: ServiceSnapshot): string {
  const { name, failure } = setup
  if (failure !== undefined) return failure
  if (isScaledToZeroByUser(setup)) return `${name} is scaled to zero; \`swarm serve scale ${name} 1\` starts it`
  if (scaler.yieldedTo !== undefined) return `gave its GPU to ${scaler.yieldedTo}`
  const { all, trouble, lacksRoom } = replicas
  const ready = replicas.ready.length
  // A replica that expires without a replacement is an outage to come.
  if (ready === scaler.wanted && all.length === ready && !all.some(({ isExpiring }) => isExpiring)) return ''
  const isWaitingForProvider = all.some(({ view }) => view.doing?.startsWith(WAITING_FOR_PROVIDER_TEXT) === true)
  const stateCounts = Object.values(ReplicaState).flatMap((state) => {
    const count = all.filter((replica) => replica.state === state).length
    if (count === 0 || state === ReplicaState.ready) return []
    return [`${count} ${state}${state === ReplicaState.waiting && isWaitingForProvider ? ' for a free provider' : ''}`]
  })
  const lastFailure = trouble === '' ? [] : [`the last one ended: ${trouble}`]
  const capacityHint = lacksRoom ? [NO_CAPACITY_HINT] : []
  return [[`${ready} of ${scaler.wanted} ready`, ...stateCounts].join(', '), ...lastFailure, ...capacityHint].join('; ')
}

/** The error response for a request that no replica can take. */
export function noReplicaError(service: ServiceSnapshot): Refusal {
  const { name, failure } = service.setup
  if (failure !== undefined)
    return { status: 503, code: 'service_failed', message: `the service ${name} failed: ${failure}` }
  if (isScaledToZeroByUser(service.setup)) return { status: 503, code: 'service_resting', message: noteOf(service) }
  const reason = noteOf(service) || 'the running replicas are still loading the model'
  const message = `no replica of ${name} is ready yet: ${reason}`
  return { status: 503, code: 'not_ready', message, retryAfterMs: LOADING_RETRY_MS }
}

/**
 * Whether a model name refers to this service: either a hub model among its job's datasets, or a model fine-tuned for
 * it.
 */
export function servesModel({ name, job }: ServiceSetup, model: string): boolean {
  if (isTuned(model)) return model.startsWith(`ft:${name}:`)
  return job.data?.some(({ path = '' }) => isHubAddress(path) && parseHubAddress(path).repository === model) === true
}
