/** The price and the time limit that a form shows before its work is submitted. */
import { omitUndefined } from '../../core/given.ts'
import type { PlannedJob } from '../../jobs/dataset-rules.ts'
import type { JobSubmission } from '../../jobs/job.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { withTypedRule } from '../../jobs/people/audience-rules.ts'
import { pricesOf } from '../../workloads/base/program-job.ts'
import type { JobQuote } from '../schema/models.ts'

type QuotedJob = PlannedJob & Pick<JobSubmission, 'needs' | 'command' | 'split' | 'maxCostMicro'>

/** Asks only the providers that the job's privacy rules allow. Unlike their adverts, they say what this node pays. */
export async function quoteOf(
  node: SwarmNode,
  job: QuotedJob,
  limits?: Parameters<typeof pricesOf>[1]
): Promise<JobQuote> {
  const { audience } = await node.datasetRules.check(withTypedRule(job, node.people))
  const prices = await node.quote(job, audience)
  const { unitsPerJob, isPriceCeiling, maxCostMicro } = pricesOf({ ...job, prices }, limits)
  return {
    prices,
    ...node.timeLimit(job.needs.termMs, audience),
    ...omitUndefined({ unitsPerJob, isPriceCeiling, maxCostMicro })
  }
}
