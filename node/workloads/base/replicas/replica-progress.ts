/** What a replica does that takes no requests, and since when, for people. */
import { RefusalCode } from '../../../../protocol/messages/messages.ts'
import { JobPhase, type JobView } from '../../../jobs/job.ts'
import { isHubAddress } from '../../../files/models/address.ts'
import { preparingText } from '../../../core/preparing.ts'
import type { ReplicaPlan, ReplicaView } from './plan.ts'
import { poolWaitText } from '../../../core/text/waiting-for-busy.ts'
import { ReplicaState } from './state.ts'
import { formatAmount, formatTotal } from '../../../core/text/money.ts'
import { excessIn, obstacleText } from '../../../core/text/price-detail.ts'
import { CREDITS } from '../../../../protocol/payment/money.ts'
import { paidUnits } from '../../../jobs/prices/units.ts'

const MAX_NAMES = 3

export const WAITS_FOR_FREE = 'waiting for a free provider'

export class ReplicaProgress {
  readonly #plan: Pick<ReplicaPlan, 'job' | 'port'>
  #step = ''
  #doing = ''
  #sinceAt = 0

  constructor(plan: Pick<ReplicaPlan, 'job' | 'port'>) {
    this.#plan = plan
  }

  get view(): Pick<ReplicaView, 'doing' | 'sinceAt'> {
    return this.#doing === '' ? {} : { doing: this.#doing, sinceAt: this.#sinceAt }
  }

  /**
   * @param jobs all jobs of this node
   * @returns whether it does something else than before
   */
  note(state: ReplicaState, job: JobView, jobs: () => readonly JobView[] = () => []): boolean {
    const isPreparing = isPlaced(job) && (state === ReplicaState.placing || state === ReplicaState.waiting)
    const step = isPreparing ? 'preparing' : state === ReplicaState.waiting ? ReplicaState.placing : state
    const doing = isPreparing ? prepared(job) : this.#textOf(state, job, jobs)
    if (step === this.#step && doing === this.#doing) return false
    if (step !== this.#step) this.#sinceAt = beganAt(state, job, this.#step === '')
    this.#step = step
    this.#doing = doing
    return true
  }

  #textOf(state: ReplicaState, { funnel, waiting }: JobView, jobs: () => readonly JobView[]): string {
    const { job, port } = this.#plan
    const why = poolWaitText(waiting) || funnel?.shortfall?.why || priceProblemText(funnel, job)
    switch (state) {
      case ReplicaState.placing:
        return why || 'looking for a provider'
      case ReplicaState.waiting:
        return why || `${WAITS_FOR_FREE}${crowdText(funnel, jobs())}`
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

/** Why this node cannot pay a provider that fits. Empty if others are only busy, since the job waits for those. */
export function unpayableText(funnel: JobView['funnel'] | undefined): string {
  const [obstacle = ''] = priceRefusals(funnel).flatMap((refusal) => obstacleText(refusal) ?? [])
  return obstacle
}

/**
 * Like `unpayableText`, or else which limit of the workload is below the price of a provider that fits.
 * @param job the workload's job; needed only if the workload may have a budget
 */
export function priceProblemText(
  funnel: JobView['funnel'] | undefined,
  job?: Pick<ReplicaPlan['job'], 'needs'>
): string {
  const obstacle = unpayableText(funnel)
  const [refusal] = priceRefusals(funnel)
  const excess = excessIn(refusal?.example ?? '')
  if (obstacle !== '' || excess === undefined) return obstacle
  const { priceMicro, allowedMicro } = excess
  const currency = refusal?.limitUnit === CREDITS ? undefined : refusal?.limitUnit
  const ownMicro = job?.needs.maxPriceMicroPerGpuHour ?? allowedMicro
  if (job === undefined || (ownMicro > 0 && priceMicro > ownMicro))
    return `a provider asks ${formatAmount(priceMicro, currency)} per GPU hour, but --max-price is ${formatAmount(ownMicro, currency)}; raise --max-price`
  // Only a budget gives a job a lower limit than that of its workload.
  const units = paidUnits(job.needs)
  return `a replica would cost ${formatAmount(priceMicro * units, currency)} per hour, but --budget leaves ${formatTotal(allowedMicro * units, currency)} for it; raise --budget`
}

function priceRefusals(funnel: JobView['funnel'] | undefined): JobView['funnel']['refusals'] {
  const { refusals = [] } = funnel ?? {}
  if (refusals.some(({ code }) => code === RefusalCode.busy)) return []
  return refusals.filter(({ code }) => code === RefusalCode.price)
}

/** Why no provider is free, with the user's own jobs: often they have them all, and only the user can end those. */
export function crowdText(funnel: JobView['funnel'] | undefined, jobs: readonly JobView[]): string {
  const busy = funnel?.refusals.find(({ code }) => code === RefusalCode.busy)?.count ?? 0
  if (busy === 0) return ''
  const crowd = `: ${busy} that would fit ${busy === 1 ? 'is' : 'are'} busy`
  const running = jobs.filter(({ phase }) => phase === JobPhase.running)
  if (running.length === 0) return crowd
  const names = new Set(running.map(({ name }) => name))
  const providers = new Set(running.flatMap(({ members }) => members.map(({ name }) => name)))
  return `${crowd}; your ${listed(names)} ${names.size === 1 ? 'runs' : 'run'} on ${listed(providers)}`
}

function listed(names: ReadonlySet<string>): string {
  const shown = [...names].slice(0, MAX_NAMES)
  return [...shown, ...(names.size > MAX_NAMES ? [`${names.size - MAX_NAMES} more`] : [])].join(', ')
}

/** Whether the providers of a job have said yes, and prepare it. */
export function isPlaced({ phase }: JobView): boolean {
  return phase === JobPhase.forming || phase === JobPhase.running
}

function prepared({ preparing }: JobView): string {
  return preparing === undefined ? 'starting' : preparingText(preparing)
}

/** @param isFirst whether nothing was known of the replica before, which may have begun in an earlier life of this node */
function beganAt(state: ReplicaState, { submittedAt, startedAt }: JobView, isFirst: boolean): number {
  if (state === ReplicaState.loading && startedAt !== undefined) return startedAt
  return isFirst ? submittedAt : Date.now()
}
