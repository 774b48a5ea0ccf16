/**
 * Describes to the user what a replica is doing while it is not serving requests, and since when. A job's `funnel`
 * summarizes its search for providers: how many matched, and why they refused.
 */
import { RefusalCode } from '../../../../protocol/messages/messages.ts'
import { JobPhase, type JobView } from '../../../jobs/job.ts'
import { isHubAddress } from '../../../files/models/address.ts'
import { preparingText } from '../../../core/preparing.ts'
import type { ReplicaPlan, ReplicaView } from './plan.ts'
import { poolWaitText, closedWaitText } from '../../../core/text/waiting-for-busy.ts'
import { ReplicaState } from './state.ts'
import { formatAmount, formatTotal } from '../../../core/text/money.ts'
import { priceExcess, obstacleText } from '../../../core/text/price-detail.ts'
import { CREDITS } from '../../../../protocol/payment/money.ts'
import { paidUnits } from '../../../jobs/prices/units.ts'

const MAX_NAMES = 3

export const WAITING_FOR_PROVIDER_TEXT = 'waiting for a free provider'

export class ReplicaProgress {
  readonly #plan: Pick<ReplicaPlan, 'job' | 'port'>
  #phase = ''
  #statusText = ''
  #sinceAt = 0

  constructor(plan: Pick<ReplicaPlan, 'job' | 'port'>) {
    this.#plan = plan
  }

  get view(): Pick<ReplicaView, 'doing' | 'sinceAt'> {
    return this.#statusText === '' ? {} : { doing: this.#statusText, sinceAt: this.#sinceAt }
  }

  /**
   * Updates the status text.
   * @param jobs returns all jobs of this node
   * @returns whether the status changed
   */
  note(state: ReplicaState, job: JobView, jobs: () => readonly JobView[] = () => []): boolean {
    const isPreparing = isPlaced(job) && (state === ReplicaState.placing || state === ReplicaState.waiting)
    const phase = isPreparing ? 'preparing' : state === ReplicaState.waiting ? ReplicaState.placing : state
    const doing = isPreparing ? preparationStatus(job) : this.#textOf(state, job, jobs)
    if (phase === this.#phase && doing === this.#statusText) return false
    if (phase !== this.#phase) this.#sinceAt = phaseStartedAt(state, job, this.#phase === '')
    this.#phase = phase
    this.#statusText = doing
    return true
  }

  #textOf(state: ReplicaState, { funnel, waiting }: JobView, jobs: () => readonly JobView[]): string {
    const { job, port } = this.#plan
    const why = poolWaitText(waiting) || funnel?.shortfall?.why || priceProblemText(funnel, job)
    switch (state) {
      case ReplicaState.placing:
        return why || 'looking for a provider'
      case ReplicaState.waiting:
        if (why === '' && waiting?.outdated !== undefined) return waiting.why
        if (why === '' && waiting?.queue?.gpuLimit !== undefined) return waiting.why
        if (why === '' && waiting?.closed !== undefined)
          return `${WAITING_FOR_PROVIDER_TEXT}: ${closedWaitText(waiting)}`
        return why || unansweredText(funnel) || `${WAITING_FOR_PROVIDER_TEXT}${busyProvidersText(funnel, jobs())}`
      case ReplicaState.loading:
        return job.data?.some(({ path = '' }) => isHubAddress(path)) === true
          ? 'loading the model'
          : `waiting for the program to respond on port ${port}`
      case ReplicaState.silent:
        return 'does not answer'
      case ReplicaState.leaving:
        return 'stopping after its current requests'
      case ReplicaState.ready:
        return ''
    }
  }
}

/**
 * Why this node cannot pay a matching provider. Empty if other providers are merely busy, because the job waits for
 * those.
 */
export function unpayableText(funnel: JobView['funnel'] | undefined): string {
  const [obstacle = ''] = priceRefusals(funnel).flatMap((refusal) => obstacleText(refusal) ?? [])
  return obstacle
}

/**
 * Returns `unpayableText` if there is one. Otherwise names the workload's limit that is below a matching provider's
 * price.
 * @param job the workload's job; needed only if the workload may have a budget
 */
export function priceProblemText(
  funnel: JobView['funnel'] | undefined,
  job?: Pick<ReplicaPlan['job'], 'needs'>
): string {
  const obstacle = unpayableText(funnel)
  const [refusal] = priceRefusals(funnel)
  const excess = refusal && priceExcess(refusal)
  if (obstacle !== '' || excess === undefined) return obstacle
  const { priceMicro, allowedMicro } = excess
  const currency = refusal?.limitUnit === CREDITS ? undefined : refusal?.limitUnit
  const maxPriceMicro = job?.needs.maxPriceMicroPerGpuHour ?? allowedMicro
  if (job === undefined || (maxPriceMicro > 0 && priceMicro > maxPriceMicro))
    return `a provider asks ${formatAmount(priceMicro, currency)} per GPU hour, but --max-price is ${formatAmount(maxPriceMicro, currency)}; raise --max-price`
  // Only a budget can give a job a lower price limit than its workload's.
  const units = paidUnits(job.needs)
  return `a replica would cost ${formatAmount(priceMicro * units, currency)} per hour, but --budget leaves ${formatTotal(allowedMicro * units, currency)} for it; raise --budget`
}

/** Empty unless providers were asked, and none has answered. */
export function unansweredText(funnel: JobView['funnel'] | undefined): string {
  const isUnanswered = funnel !== undefined && funnel.asked > 0 && funnel.answered === 0
  return isUnanswered ? 'no provider that it may use has answered; see `swarm machines` and `swarm only`' : ''
}

function priceRefusals(funnel: JobView['funnel'] | undefined): JobView['funnel']['refusals'] {
  const { refusals = [] } = funnel ?? {}
  if (refusals.some(({ code }) => code === RefusalCode.busy)) return []
  return refusals.filter(({ code }) => code === RefusalCode.price)
}

/**
 * Explains that providers are busy, and lists the user's running jobs: those often occupy them all, and only the user
 * can stop them.
 */
export function busyProvidersText(funnel: JobView['funnel'] | undefined, jobs: readonly JobView[]): string {
  const busy = funnel?.refusals.find(({ code }) => code === RefusalCode.busy)?.count ?? 0
  if (busy === 0) return ''
  const busyText = `: ${busy} that would fit ${busy === 1 ? 'is' : 'are'} busy`
  const running = jobs.filter(({ phase }) => phase === JobPhase.running)
  if (running.length === 0) return busyText
  const names = new Set(running.map(({ name }) => name))
  const providers = new Set(running.flatMap(({ members }) => members.map(({ name }) => name)))
  return `${busyText}; your ${formatNames(names)} ${names.size === 1 ? 'runs' : 'run'} on ${formatNames(providers)}`
}

function formatNames(names: ReadonlySet<string>): string {
  const shown = [...names].slice(0, MAX_NAMES)
  return [...shown, ...(names.size > MAX_NAMES ? [`${names.size - MAX_NAMES} more`] : [])].join(', ')
}

/** Whether providers have accepted the job, and are preparing or running it. */
export function isPlaced({ phase }: JobView): boolean {
  return phase === JobPhase.forming || phase === JobPhase.running
}

function preparationStatus({ preparing }: JobView): string {
  return preparing === undefined ? 'starting' : preparingText(preparing)
}

/**
 * When the replica's current phase began.
 * @param isFirst whether this is the replica's first known status, in which case it may have started before this node
 * restarted
 */
function phaseStartedAt(state: ReplicaState, { submittedAt, startedAt }: JobView, isFirst: boolean): number {
  if (state === ReplicaState.loading && startedAt !== undefined) return startedAt
  return isFirst ? submittedAt : Date.now()
}
