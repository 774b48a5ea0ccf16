/** `swarm job replace`, `wait`, `result` and `dashboard`. */
import { readRecord } from '../../apply/record.ts'
import { pendingResult } from '../apply/pending.ts'
import { resolve } from 'node:path'
import { responseJson } from '../../http/client.ts'
import { machinesNamed } from '../../../jobs/people/names.ts'
import type { Invocation } from '../../command/command.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { isInteractive } from '../../terminal/question.ts'
import { listenForInterrupt } from '../../terminal/interrupt.ts'
import { briefInTerminal, printJson } from '../../terminal/output.ts'
import { urlForOutput } from '../../connection/page-address.ts'
import { exitCodeOf, outcomeText } from '../../job-text/outcome.ts'
import { failingHazards } from '../../../jobs/hazards.ts'
import { printFindings, resultLines } from '../../job-text/summary.ts'
import { printUnfinished, unfinishedAdapter } from '../../job-text/unfinished-adapter.ts'
import { watchJob } from '../run/progress/watch.ts'
import { createSteps } from '../../format/steps.ts'
import { findNode } from '../../connection/connect.ts'
import { connectToJob } from '../../connection/resolve-job.ts'
import { connectToOneJob, NotAJobError } from './named-job.ts'
import { listWorkloads } from './workloads.ts'
import { jobOutput } from '../../submit/job/result-folder.ts'
import { giveBucketLogin } from '../../connection/bucket-login.ts'

export async function replaceProvider(invocation: Invocation<{ now?: true }>): Promise<void> {
  const { flags, args, output } = invocation
  const { client, job } = await connectToJob(invocation)
  const [, provider = ''] = args
  const now = flags.now === true
  const view = await responseJson(client.jobs[':job'].replace.$post({ param: { job }, json: { provider, now } }))
  if (output.json) return printJson(output, view)
  const { peers } = await responseJson(client.people.names[':who'].$get({ param: { who: provider } })).catch(() => ({
    peers: []
  }))
  const [member] = machinesNamed(
    provider,
    view.members,
    peers.map((peer) => ({ peer, friend: provider }))
  )
  if (member?.replaceableInPlace === true)
    return output.err.line(
      `${provider} leaves as soon as a replacement is leased; training continues without a restart`
    )
  if (view.sync !== undefined && view.phase === 'running' && member?.lost !== undefined)
    return output.err.line(`${provider} has left; training continues, and a replacement joins when one is free`)
  if (view.sync?.mode === 'local' && view.sync.started)
    output.err.line(
      member === view.members[0]
        ? "this needs a restart, because rank 0 writes the script's checkpoints and results"
        : 'this needs a restart, because too few providers would be left to continue'
    )
  output.err.line(
    now
      ? `the program saves a checkpoint and stops, then restarts without ${provider}`
      : `the program restarts without ${provider} after its next write to the job storage; use --now to skip the wait`
  )
}

/**
 * Watches a job until it ends, and resolves with the same exit code as `swarm run`. Ctrl+C aborts the `left` signal,
 * which stops watching. The name of a map means the whole map.
 */
export async function waitForJob(invocation: Invocation<{ verbose?: true }>): Promise<number> {
  const output = briefInTerminal(invocation.output, invocation.flags)
  const connection = await connectToOneJob(invocation).catch((error: unknown) => {
    if (error instanceof NotAJobError && error.workload.kind === 'map') return undefined
    throw error
  })
  const watchMap = async () => await (await import('../map/map.ts')).watch(invocation)
  if (connection === undefined) return await watchMap()
  const { client, socket, job } = connection
  const {
    submittedAt,
    phase,
    needsConfirmation = false
  } = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  // Until its first worker exists, a map's name still finds an older job.
  const workloads = phase === 'ended' && invocation.args[0] !== job ? await listWorkloads(client) : []
  if (workloads.some(({ kind, name, isActive }) => kind === 'map' && isActive && name === invocation.args[0]))
    return await watchMap()
  if (needsConfirmation && !isInteractive(output) && !output.json && phase !== 'running' && phase !== 'ended')
    output.err.line(`the job starts only once its plan is confirmed in a terminal: swarm job wait ${job}`)
  using interrupt = listenForInterrupt()
  const { dataDir } = await findNode(invocation.flags, invocation.env)
  const context = { client, dataDir, env: invocation.env, output, left: interrupt.signal }
  return await watchJob({
    pending: Promise.resolve(pendingResult(context, readRecord(dataDir, job))),
    client,
    socket,
    dataDir,
    output,
    job,
    left: interrupt.signal,
    steps: createSteps(output.err, submittedAt),
    sinceAt: submittedAt - 1,
    // Prompt for confirmation here, because the command that submitted the job may have exited without an answer.
    asks: needsConfirmation && isInteractive(output)
  })
}

/** Parses `--output` as `swarm run` does. */
function resultRequest(outputFlag: string | undefined): {
  output?: string
  folder?: string
  uploadTo?: { url: string }
} {
  if (outputFlag === undefined) return {}
  const { output, uploadTo } = jobOutput(outputFlag, 'result', '--output')
  return uploadTo === undefined ? { output, folder: resolve('.') } : { uploadTo }
}

/** With `--output`, also extracts the result into that directory. The exit code is 0 only if the result is complete. */
export async function showResult(invocation: Invocation<{ output?: string }>): Promise<number> {
  const { flags, output } = invocation
  const json = resultRequest(flags.output)
  const { client, job } = await connectToOneJob(invocation)
  if (json.uploadTo !== undefined) {
    const url = json.uploadTo.url
    await giveBucketLogin(client, [url], invocation.env)
    if (!output.json) output.err.line(`uploading the result to ${url} …`)
  }
  const result = await responseJson(client.jobs[':job'].result.$post({ param: { job }, json }))
  const view = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  const runExitCode = exitCodeOf(result.outcome, view.startedAt !== undefined)
  const exitCode = failingHazards(result).length > 0 ? ExitCode.badResult : ExitCode.ok
  const unfinished = await unfinishedAdapter(view, result)
  if (output.json) {
    printJson(output, { ...result, runExitCode, unfinished })
    return exitCode
  }
  output.err.line(outcomeText(view, result.outcome))
  printFindings(output.err, result)
  output.out.line(resultLines(result))
  printUnfinished(output.err, job, unfinished)
  return exitCode
}

/** Prints a loopback URL at which the node serves the job's Ray dashboard until the job ends. */
export async function openDashboard(invocation: Invocation<{ close?: true }>): Promise<void> {
  const { flags, output } = invocation
  const { client, job } = await connectToJob(invocation)
  const param = { job }
  if (flags.close === true) {
    const closed = await responseJson(client.jobs[':job'].dashboard.$delete({ param }))
    return output.json ? printJson(output, closed) : output.err.line('closed')
  }
  const { endedAt } = await responseJson(client.jobs[':job'].$get({ param }))
  if (endedAt === undefined) output.err.line("starting the job's Ray dashboard, which takes about 2 s the first time …")
  const address = await responseJson(client.jobs[':job'].dashboard.$post({ param }))
  if (output.json) return printJson(output, { job, ...address })
  output.out.line(urlForOutput(output.out, address))
  const { dim } = output.err.colors
  output.err.line(
    dim('the URL works in one browser on this machine until the job ends; run the command again for a new one')
  )
  output.err.line(dim("the providers' CPU and memory metrics appear 30 seconds after Ray starts"))
  output.err.line(dim('for `ray job submit` and other Ray commands on this machine:'))
  output.err.line(
    `  export RAY_API_SERVER_ADDRESS=${address.address} RAY_AUTH_MODE=token RAY_AUTH_TOKEN=${address.token}`
  )
}
