/**
 * `swarm run steps.yaml` and `swarm pipeline watch`: start or resume a pipeline, and follow it until it finishes. The
 * API and its types call a pipeline `steps`.
 */
import { StepPhase } from '../../../../protocol/steps/order.ts'
import { StepsState, type StepsView } from '../../../workloads/pipelines/setup.ts'
import { resolveShippedPath } from '../../../core/installation.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { followWork } from '../../connection/background-work.ts'
import { ensureNode, waitForProviders } from '../../connection/background.ts'
import type { CommonFlags, Invocation } from '../../command/command.ts'
import { Handover } from '../../remote/handover.ts'
import { connect, findNode } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { liveLines } from '../../terminal/live-lines.ts'
import { type Output, printJson, processOutput, warn } from '../../terminal/output.ts'
import { flagsAroundFile } from '../../submit/after-file.ts'
import { addRunFlags } from '../../submit/job/flags.ts'
import { withHubNotices } from '../../connection/hub-notices.ts'
import { printPackages } from '../../submit/job/packages.ts'
import { excludeFromUploads } from '../../../files/ignored-results.ts'
import { printUploadNotes, printRestrictions } from '../run/run.ts'
import type { RunFlags } from '../../submit/job/submission.ts'
import { readStepsFile, type StepsBody } from '../../submit/pipeline/steps-file.ts'
import { changes, headline, stepTable, summary } from './text.ts'
import { printDeletionNotice } from '../../connection/forget-note.ts'
import { offerShell } from '../../connection/shell/offer.ts'
import type { Amend } from '../../submit/shell/missing.ts'
import { withSecretQuestion } from '../../connection/secret-question.ts'
import { chooseAllowedProviders } from '../../connection/strangers.ts'
import { applyFinished } from '../apply/pending.ts'
import { jobAddress } from '../../../files/data/address.ts'
import { describeWorkload } from '../../submit/describe.ts'
import { hasTerminal, isUnreachableError, whileReachable } from '../../connection/unreachable.ts'
import { CANCELED_WHILE_UNREACHABLE } from '../../../core/text/unreachable.ts'
import { printPrices } from '../../job-text/price-notes.ts'

const FAILED_EXIT_CODE = 1

/** @throws UsageError, CliError, and the node's errors */
export async function runSteps(rawInvocation: Invocation<RunFlags>): Promise<number> {
  const [file = '', ...rest] = rawInvocation.args
  const { flags, args } = flagsAroundFile('run', rawInvocation.flags, rest, addRunFlags)
  const { env } = rawInvocation
  const invocation = { ...rawInvocation, flags, output: processOutput((flags as CommonFlags).json === true) }
  if (args.length > 0)
    throw new UsageError(`'${args.join(' ')}' is a program, but ${file} is a pipeline`, 'add it to the file as a step')
  if (flags.dryRun === true)
    throw new UsageError(
      `--dry-run is for a single job, but ${file} is a pipeline`,
      'use it with the command of a single step'
    )
  return await startSteps(invocation, (amend) => readStepsFile(resolveShippedPath(file), flags, env, amend))
}

export async function startSteps(invocation: Invocation<RunFlags>, read: (amend: Amend) => StepsBody): Promise<number> {
  await applyFinished(invocation)
  const { draft, settle } = await offerShell(invocation, read)
  const { flags, env, output } = invocation
  const nodeLocation = await findNode(flags, env)
  const client = await ensureNode(nodeLocation, invocation)
  await waitForProviders(client, nodeLocation, output.err)
  // Exclude the results of this pipeline's own steps, which do not exist yet. The node would resolve them to earlier
  // jobs with the same names.
  const resultAddresses = draft.steps.map(({ name }) => jobAddress(name))
  const outgoing = draft.steps.map((step) => ({
    job: { ...step.job, data: step.job.data?.filter(({ path = '' }) => !resultAddresses.includes(path)) },
    map: step.map,
    variables: Object.keys(step.env)
  }))
  const audience = await chooseAllowedProviders(client, invocation, outgoing)
  const body = await settle({ client, node: nodeLocation, ...audience })
  printDeletionNotice(
    output.err,
    body.steps.map(({ job }) => job)
  )
  for (const step of body.steps) {
    const { body: describedStep, project, warnings } = await describeWorkload(step, env)
    for (const warning of warnings) warn(output.err, `${step.name}: ${warning}`)
    step.job = { ...audience, ...describedStep.job }
    printPackages(output.err, project)
  }
  const data = body.steps.flatMap(({ job }) => job.data ?? [])
  const dirs = body.steps.map(({ dir }) => dir).filter((dir) => dir !== '')
  const onRefused = await excludeFromUploads(body.output, dirs)
  await using handover = new Handover(invocation, nodeLocation, client)
  const send = async (manager: ApiClient): Promise<StepsView> =>
    await withHubNotices(manager, { data }, output.err.line, () => responseJson(manager.steps.$post({ json: body })))
  const view = await withSecretQuestion(client, invocation, () => handover.submit('pipeline', body, send)).catch(
    onRefused
  )
  printUploadNotes(output.err, view)
  printRestrictions(output.err, view.restrictedBy)
  await printPrices(handover.client, output.err, view.steps)
  if (view.steps.every(({ phase }) => phase === StepPhase.done))
    output.err.line(`no step has changed; \`swarm pipeline remove ${view.name}\` forces a full run`)
  try {
    return await follow(handover.client, output, view, flags.detach === true)
  } catch (error) {
    if (!isUnreachableError(error)) throw error
    return await stopUnreachablePipeline(client, output, view.name)
  }
}

/** Stops a pipeline with a step that stays unreachable. The calling script gets the exit code of a failed step. */
async function stopUnreachablePipeline(client: ApiClient, output: Output, name: string): Promise<number> {
  warn(
    output.err,
    `stopping the pipeline because of a step: ${CANCELED_WHILE_UNREACHABLE}; use --detach to outlast an outage`
  )
  const view = await responseJson(client.steps[':steps'].stop.$post({ param: { steps: name } }))
  if (output.json) printJson(output, view)
  else output.err.line(`\n${summary(output.err, view)}`)
  return FAILED_EXIT_CODE
}

/** Follows a pipeline that was started earlier. */
export async function watch(invocation: Invocation<object>): Promise<number> {
  const client = await connect(invocation)
  const view = await responseJson(client.steps[':steps'].$get({ param: { steps: invocation.args[0] ?? '' } }))
  return await follow(client, invocation.output, view, false)
}

async function follow(client: ApiClient, output: Output, initialView: StepsView, isDetached: boolean): Promise<number> {
  const { err } = output
  const liveDisplay = err.isTerminal && !isDetached ? liveLines(err) : undefined
  let view = initialView
  const lastReported = new Map<string, string>()
  const draw = (): void =>
    liveDisplay?.show(() => [headline(err, view, Date.now()), '', ...stepTable(err, view, Date.now()).split('\n')])
  // Redraw every second, so that elapsed times advance even when nothing else changes.
  const redrawTimer = liveDisplay && setInterval(draw, 1_000)
  return await followWork(output, initialView, {
    isDetached,
    goesOn: 'the pipeline continues in the background',
    commands: {
      'pipeline watch': 'follow it until it finishes',
      'pipeline show': 'show its progress',
      'pipeline stop': 'stop it; finished steps are kept'
    },
    next: async ({ name, version, steps }, detachSignal) => {
      const request = { param: { steps: name }, query: { since: String(version) } }
      const unreachableJobs = steps
        .filter((step) => step.unreachableSinceAt !== undefined)
        .flatMap(({ job }) => job ?? [])
      return await whileReachable(client, hasTerminal() ? [] : unreachableJobs, async (unreachableSignal) => {
        const signal = AbortSignal.any([detachSignal, unreachableSignal])
        return await responseJson(client.steps[':steps'].wait.$get(request, { init: { signal } }))
      })
    },
    show(latest) {
      view = latest
      if (liveDisplay !== undefined) return draw()
      const updates = changes(lastReported, view)
      if (latest !== initialView) for (const line of updates) err.line(line)
      // The initial table covers all changes so far. For a finished pipeline, `end` prints it instead.
      else if (initialView.state === StepsState.running) err.line(summary(err, initialView))
    },
    close() {
      clearInterval(redrawTimer)
      liveDisplay?.close()
    },
    async end(last) {
      const lines = summary(err, last).split('\n')
      // Skip the headline and the table if the live display has already shown them.
      const shownLineCount = liveDisplay === undefined ? 0 : lines.findLastIndex((line) => line === '') + 1
      if (output.json) printJson(output, last)
      else err.line(`\n${lines.slice(shownLineCount).join('\n')}`)
      return exitCodeOf(last)
    }
  })
}

/** 0 if all steps are done, and 1 if one has failed. */
function exitCodeOf({ state }: StepsView): number {
  if (state === StepsState.stopped) return ExitCode.stopped
  return state === StepsState.completed ? ExitCode.ok : FAILED_EXIT_CODE
}
