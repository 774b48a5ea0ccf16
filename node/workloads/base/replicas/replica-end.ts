/**
 * Explains why a replica ended. A job's `funnel` summarizes its search for providers: how many matched, and why they
 * refused. `restrictedBy` lists the restrictions, such as `--only`, that limited the providers it could use.
 */
import { EndCause, RefusalCode } from '../../../../protocol/messages/messages.ts'
import { rewordMismatch, refusalLabel } from '../../../../protocol/market/refusal-words.ts'
import { obstacleText, priceDetail } from '../../../core/text/price-detail.ts'
import { endDetail, namedEndDetail } from '../../../jobs/job-end.ts'
import type { ReplicaEnd } from './replica.ts'
import type { ProgramJob } from '../program-job.ts'
import { priceProblemText } from './replica-progress.ts'

/**
 * Whether every provider that the job's restrictions allow has refused it. Busy providers do not count, because they
 * will accept it later.
 */
export function isRuledOut({ outcome, funnel, restrictedBy }: ReplicaEnd): boolean {
  const isBusy = funnel?.refusals.some(({ code }) => code === RefusalCode.busy) === true
  return restrictedBy !== undefined && outcome?.cause === EndCause.noProvider && !isBusy
}

/**
 * Describes why a replica ended. Refusals include the required and the available amount, such as a model's size and the
 * free disk space.
 */
export function detailOf({ outcome, reason, funnel, restrictedBy, members }: ReplicaEnd, job: ProgramJob): string {
  if (reason !== '' || outcome === undefined) return reason
  if (outcome.cause === EndCause.succeeded) return 'its program exited on its own, without an error'
  const problem = funnel?.pools?.find((pool) => pool.problem !== undefined)?.problem
  if (outcome.cause === EndCause.noProvider && problem !== undefined) return `a pool cannot start providers: ${problem}`
  if (outcome.cause === EndCause.noProvider && funnel?.shortfall !== undefined) return outcome.detail
  if (outcome.cause === EndCause.noProvider && priceProblemText(funnel, job) !== '')
    return priceProblemText(funnel, job)
  // If the job had such restrictions, its outcome already names them.
  if (outcome.cause !== EndCause.noProvider || restrictedBy !== undefined) return namedEndDetail(outcome, members)
  const { matched, answered, refusals = [] } = funnel ?? {}
  const { restriction } = outcome
  if (refusals.length === 0)
    return matched === 0 && answered === 0 && restriction === undefined
      ? 'no provider meets its requirements (`swarm providers` lists the providers)'
      : endDetail(outcome)
  const refusalTexts = refusals.map(({ code, count, ...refusal }) => {
    const detail =
      code === RefusalCode.price ? (obstacleText(refusal) ?? priceDetail(refusal)) : rewordMismatch(refusal)
    return `${count} × ${refusalLabel(code)}${detail === '' ? '' : ` (${detail})`}`
  })
  return `no provider accepts it: ${refusalTexts.join(', ')}${restriction === undefined ? '' : `; ${restriction}`}`
}
