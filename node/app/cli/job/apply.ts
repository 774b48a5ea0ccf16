/** `swarm job apply JOB`: puts a result where the local run would have written it. */
import { undoResult } from '../../apply/apply.ts'
import { forgetUnresumable } from '../../apply/incomplete.ts'
import { applyCommand, type JobRecord, readRecord, UNDO_DAYS } from '../../apply/record.ts'
import type { Invocation } from '../../command/command.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { findNode } from '../../connection/connect.ts'
import { isJobId } from '../../connection/resolve-job.ts'
import { responseJson } from '../../http/client.ts'
import { hasRun, outcomeText } from '../../job-text/outcome.ts'
import { missingOutputs, printLeftBehind, printMissingOutputs } from '../../job-text/summary.ts'
import { DEPUTY } from '../../remote/commands.ts'
import { listenForInterrupt } from '../../terminal/interrupt.ts'
import { isOnHost, printJson, warn } from '../../terminal/output.ts'
import { EndCause } from '../../../../protocol/messages/messages.ts'
import { applyAndReport, printWait } from '../apply/apply.ts'
import { printChanges, printDone, printKept } from '../apply/text.ts'
import { connectToOneJob } from './named-job.ts'

interface ApplyFlags {
  dryRun?: true
  undo?: true
  yes?: true
}

export async function applyJob(invocation: Invocation<ApplyFlags>): Promise<number> {
  const { flags, args, env, output } = invocation
  const [argument = ''] = args
  const { dataDir } = await findNode(flags, env)
  // Undoing needs no node.
  const job = isJobId(argument) ? argument : (await connectToOneJob(invocation)).job
  const record = readRecord(dataDir, job)
  if (record === undefined)
    throw new UsageError(
      `this machine has no record of a directory from which \`swarm run\` submitted ${job}`,
      `copy its files yourself: \`swarm job result ${job}\` shows where they are`
    )
  if (flags.undo === true) return await undo(invocation, dataDir, record)
  if (record.host === DEPUTY && !isOnHost())
    throw new UsageError(
      `${job} was submitted through a deputy`,
      `if you have removed it, the files that you downloaded are in ${record.output}`
    )
  if (record.host !== '' && (env['SWARM_ON'] ?? '') === '')
    throw new UsageError(`${job} was submitted through ${record.host}`, `run: ${applyCommand(record)}`)
  const { client } = await connectToOneJob({ ...invocation, args: [job] })
  const view = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  if (view.phase !== 'ended' || view.outcome === undefined)
    throw new UsageError(`${job} has not ended yet`, `wait for it: swarm job wait ${job}`)
  if (!hasRun(view)) throw new UsageError(`${job} never ran, so it has no result`, `see why: swarm job show ${job}`)
  if (view.outcome.cause !== EndCause.succeeded) warn(output.err, outcomeText(view, view.outcome))
  using interrupt = listenForInterrupt()
  const isDryRun = flags.dryRun === true
  const { result, ...applied } = await applyAndReport({
    client,
    dataDir,
    record,
    view,
    env,
    output,
    isDryRun,
    isRequested: true,
    isAnswered: () => flags.yes === true,
    left: interrupt.signal
  })
  printMissingOutputs(output.err, missingOutputs(result))
  printLeftBehind(output.err, result)
  const exitCode = applied.complete || isDryRun ? ExitCode.ok : ExitCode.badResult
  if (output.json) printJson(output, { job, exitCode, dryRun: isDryRun, ...applied })
  return exitCode
}

async function undo({ flags, output }: Invocation<ApplyFlags>, dataDir: string, record: JobRecord): Promise<number> {
  const { job } = record
  const { out, err } = output
  const isDryRun = flags.dryRun === true
  const onWait = (pid: number): void => printWait(err, pid)
  const files = await undoResult({ dataDir, record, onWait }, isDryRun)
  const complete = files.every(({ action }) => action !== 'keep')
  const exitCode = complete || isDryRun ? ExitCode.ok : ExitCode.badResult
  if (output.json) printJson(output, { job, exitCode, dryRun: isDryRun, complete, files })
  else if (isDryRun) printChanges(out, files, record)
  if (files.length === 0) err.line(`nothing to undo; Swarm remembers what it applied for ${UNDO_DAYS} days`)
  if (isDryRun) return exitCode
  if (complete) forgetUnresumable(dataDir, record)
  printDone(err, files, record)
  printKept(err, 'not undone', files, record)
  if (!complete)
    err.line(
      `${err.colors.dim('→')} first undo what was applied later, or move your version away, and repeat this command`
    )
  return exitCode
}
