/** `swarm run --dry-run`: prints the plan of a job without running it. */
import { responseJson, type ApiClient } from '../../http/client.ts'
import type { JobView } from '../../../jobs/job.ts'
import { EndCause, RefusalCode } from '../../../../protocol/messages/messages.ts'
import { ExitCode, exitCodeName } from '../../command/exit-codes.ts'
import { type Output, printJson } from '../../terminal/output.ts'

import { exitCodeOf, outcomeText } from '../../job-text/outcome.ts'
import { relaxedText } from '../../submit/job/packages.ts'
import { dependencyKindOf, planNotes, type PlanRow, planTable, timeLine } from '../../job-text/plan.ts'
import { funnelLine, poolCapacity } from '../../job-text/refusals.ts'
import type { Steps } from '../../format/steps.ts'
import type { Submission } from '../../submit/job/submission.ts'
import { printJobFailure } from '../../job-text/summary.ts'
import { count, duration } from '../../format/units.ts'
import { paceWarning } from '../../job-text/pace.ts'

/**
 * Waits for the plan and prints it to stdout. The exit code is 0, or 121 if there is no plan, and neither a pool nor the queue
 * would provide the missing providers.
 */
export async function printDryRun(options: {
  client: ApiClient
  output: Output
  steps: Steps
  job: string
  needs: Submission['needs']
  /** How long the real job would stay queued. */
  waitMs?: number | undefined
}): Promise<number> {
  const { client, output, steps, job } = options
  const param = { job }
  steps.now('collecting bids')
  const view = await responseJson(client.jobs[':job'].wait.$get({ param, query: { until: 'ended' } })).finally(
    steps.close
  )
  const { events } = await responseJson(client.jobs[':job'].story.$get({ param }))
  const planned = events.findLast(({ event }) => event === 'job:planned')
  const rows = (planned?.['plan'] ?? []) as unknown as PlanRow[]
  const poolStarts = poolStartsOf(view)
  const outcomeExitCode = view.outcome === undefined ? ExitCode.internal : exitCodeOf(view.outcome, false)
  const { waitMs = 0 } = options
  const isQueued = waitMs > 0 && poolStarts === undefined && isOnlyBusy(view)
  const exitCode = poolStarts === undefined && !isQueued ? outcomeExitCode : ExitCode.ok
  if (output.json)
    printJson(output, {
      job,
      exitCode,
      exit: exitCodeName(exitCode),
      plan: rows,
      prices: view.prices,
      isPriceCeiling: view.isPriceCeiling,
      tokenRate: planned?.['tokenRate'],
      range: planned?.['range'],
      totalGpus: view.totalGpus,
      paceWarning: options.needs.perNode === true ? paceWarning(rows, view.totalGpus !== undefined) : undefined,
      poolStarts,
      ...(isQueued && { queued: true }),
      egress: planned?.['egress'] ?? 'none',
      image: planned?.['image'],
      apt: planned?.['apt'],
      funnel: view.funnel,
      outcome: view.outcome
    })
  else if (poolStarts !== undefined)
    output.out.line(
      `a pool would start ${count(poolStarts, 'provider')}; \`swarm providers\` shows its hardware and price`
    )
  else if (isQueued)
    output.out.line(`the providers that fit are busy, so the job would be queued for up to ${duration(waitMs)}`)
  else if (planned !== undefined && rows.length > 0) {
    output.out.line(planTable(output.out, rows, view.members, dependencyKindOf(planned)))
    output.err.line(timeLine(rows))
    const { minNodes = 0, perNode } = options.needs
    for (const line of planNotes(planned, rows, minNodes > 0, perNode)) output.err.line(line)
  }
  const relaxed = events.filter(({ event }) => event === 'job:relaxed')
  const shown = relaxed.filter((each) => each === relaxed.at(-1) || 'pypiTorch' in each || 'driverBelow' in each)
  if (!output.json) for (const each of shown) output.err.line(relaxedText(each))
  await printDryRunEnd(options, view, exitCode)
  return exitCode
}

function isOnlyBusy({ outcome, nodes, funnel }: JobView): boolean {
  const busy = funnel.refusals.find(({ code }) => code === RefusalCode.busy)?.count ?? 0
  return outcome?.cause === EndCause.noProvider && busy > 0 && funnel.bids + busy >= nodes
}

/** Returns the number of missing providers if pools could start them all, or else undefined. */
function poolStartsOf({ outcome, nodes, funnel, totalGpus }: JobView): number | undefined {
  if (totalGpus !== undefined) return undefined
  const missing = nodes - funnel.bids
  return outcome?.cause === EndCause.noProvider && missing > 0 && missing <= poolCapacity(funnel) ? missing : undefined
}

async function printDryRunEnd(
  { client, output, needs }: { client: ApiClient; output: Output; needs: Submission['needs'] },
  view: JobView,
  exitCode: number
): Promise<void> {
  const { err } = output
  if (view.outcome === undefined) return
  if (exitCode === ExitCode.ok) {
    err.line(err.colors.dim(`${funnelLine(view.funnel)}; nothing was started; remove --dry-run to run the job`))
    return
  }
  err.line(err.colors.red(outcomeText(view, view.outcome)))
  await printJobFailure(client, err, view, needs)
}
