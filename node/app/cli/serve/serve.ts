/** `swarm serve`: starts or updates a service, and prints its address once it is ready. */
import { responseJson, type ApiClient } from '../../http/client.ts'
import { isHubAddress } from '../../../files/models/address.ts'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import { ensureNode, waitForProviders } from '../../connection/background.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode } from '../../connection/connect.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import { type Output, printJson, type Sink, warn } from '../../terminal/output.ts'
import { canAsk } from '../../terminal/question.ts'
import { printPackages } from '../../submit/job/packages.ts'
import { printHubs, withHubNotices } from '../../connection/hub-notices.ts'
import { printUploadNotes, printRestrictions } from '../run/run.ts'
import { failureLines, printPackageChanges } from '../../job-text/summary.ts'
import { createSteps } from '../../format/steps.ts'
import { fetchModelMetadata } from '../../engines/service/model.ts'
import {
  isSettled,
  rolloutFailure,
  serviceActivityText,
  printAddress,
  replicaText,
  serviceRateText,
  warmText
} from '../../format/service.ts'
import type { ServeFlags } from '../../engines/flags.ts'
import { DowntimePrompt } from './pause-question.ts'
import { readService, refuseMistyped, type ServiceBody } from '../../engines/service/submission.ts'
import { printDeletionNotice } from '../../connection/forget-note.ts'
import { offerShell } from '../../connection/shell/offer.ts'
import { ANYONE } from '../../../core/text/only.ts'
import { effectiveOnly } from '../../connection/only-setting.ts'
import { withSecretQuestion } from '../../connection/secret-question.ts'
import { chooseAllowedProviders, type Outgoing } from '../../connection/strangers.ts'
import { applyFinished } from '../apply/pending.ts'
import { withRuntimeLoraEnv } from '../../engines/service/tuning.ts'
import { describeService } from '../../engines/service/describe.ts'
import { RPC_RISK_WARNING, splitLines } from '../../format/split.ts'
import { costText, rateText } from '../../format/cost.ts'
import { printPrices } from '../../job-text/price-notes.ts'
import { HERE } from '../../remote/commands.ts'
import type { Detour } from '../../remote/results.ts'
import type { ServicePlaces } from '../../remote/services/places.ts'
import { joinOwnService } from './owner-key.ts'
import { checkHost, checkPlace, placeNotes } from './placement.ts'
import { openPlaces } from './places.ts'

/** @throws UsageError, CliError, and the node's errors */
export async function serve(invocation: Invocation<ServeFlags>): Promise<number | void> {
  const { on = HERE } = invocation.flags
  refuseMistyped(invocation.args, process.argv.includes('--'))
  if (on === HERE) return await submit(invocation, invocation)
  const { runOnHost } = await import('../../remote/on-host.ts')
  return await runOnHost(
    on,
    (proxied, detour) => submit(proxied as Invocation<ServeFlags>, invocation, detour),
    invocation
  )
}

/** @param local like `invocation`, but it reaches this machine's node also with `--on` */
async function submit(
  invocation: Invocation<ServeFlags>,
  local: Invocation<ServeFlags>,
  detour?: Detour
): Promise<number> {
  const { flags, args, output, env } = invocation
  const { on = HERE } = flags
  const node = await findNode(flags, env)
  const model = await fetchModelMetadata(args, node.config, env, flags)
  await applyFinished(invocation)
  const { draft, settle } = await offerShell(invocation, async (amend, err) => {
    const spec = readService(flags, args, env, model, (text) => warn(err, text), amend)
    return await describeService(spec, env, (text) => err.line(text))
  })
  for (const warning of draft.warnings) warn(output.err, warning)
  const client = await ensureNode(node, invocation)
  await using places = await openPlaces(local)
  places.use(on, client)
  checkPlace(places, flags.on, draft.body)
  await checkHost(places, on, draft.body.name, detour)
  await waitForProviders(client, node, output.err)
  const audience = await chooseAllowedProviders(client, invocation, outgoingOf(draft.body, invocation))
  const { body: describedService, project } = await settle({ client, node, ...audience })
  const { job } = describedService
  const body = { ...describedService, ...(flags.replace === true ? { mayPause: true } : {}) }
  printDeletionNotice(output.err, [job])
  body.job = { ...audience, ...job }
  if (body.tuning !== undefined) body.tuning.job = { ...audience, ...body.tuning.job }
  const send = async (): Promise<ServiceView> => await responseJson(client.services.$post({ json: body }))
  const view = await withSecretQuestion(client, invocation, () =>
    withHubNotices(client, body.job, (text) => output.err.line(text), send)
  )
  printUploadNotes(output.err, view)
  printRestrictions(output.err, view.restrictedBy)
  await printPrices(
    client,
    output.err,
    view.fineTuning === undefined ? [view] : [view, { name: 'fine-tuning', noun: 'job', ...view.fineTuning }],
    'replica'
  )
  if (view.warm !== undefined) output.err.line(`--warm ${warmText(view)}`)
  // A model split across providers requires them to trust each other. Warn now, because a detached command exits before
  // the providers are known.
  if (
    flags.detach === true &&
    job.trustsMembers === true &&
    view.restrictedBy === undefined &&
    (body.job.only ?? (await effectiveOnly(client))) === ANYONE
  )
    warn(output.err, `this split may include providers that are not your friends. ${RPC_RISK_WARNING}`)
  printHubs(output.err, body.job.data, node.config)
  printPackages(output.err, project)
  const { order, confirmed } = await joinOwnService(places, on, view)
  for (const note of placeNotes(places, on, view.name, order)) output.err.line(note)
  const exitCode = await untilReady(places, on, output, view, flags.detach === true)
  const [first = HERE] = order
  if (first !== HERE && confirmed.includes(first) && exitCode !== ExitCode.notStarted)
    output.err.line(
      `${places.label(first)} keeps it up; you can close this machine${on === HERE ? ', which takes only the standby away' : ''}`
    )
  return exitCode
}

/**
 * Describes the data that providers will receive, for the privacy prompt: the service's jobs and the names of the
 * user's variables. Variables that Swarm sets for the engine are omitted.
 */
function outgoingOf({ job, env, tuning }: ServiceBody, { flags, args }: Invocation<ServeFlags>): Outgoing[] {
  const userVariables = [
    ...(flags.env ?? []).map((pair) => pair.replace(/=.*/s, '')),
    ...(flags.shellEnv ?? []),
    ...(flags.envFile ?? [])
  ]
  const tuningVariables = withRuntimeLoraEnv({}, tuning)
  const variables = isHubAddress(args[0] ?? '')
    ? userVariables
    : Object.keys(env).filter((name) => !Object.hasOwn(tuningVariables, name))
  if (tuning === undefined) return [{ job, variables }]
  const data = [...(tuning.job.data ?? []), { name: 'fine-tuning files' }]
  return [
    { job, variables },
    { job: { ...tuning.job, data }, variables }
  ]
}

async function printReplicaChanges(client: ApiClient, err: Sink, { replicas }: ServiceView): Promise<void> {
  // A replica's job may be gone by now, which is not an error.
  const viewOf = (job: string) => responseJson(client.jobs[':job'].$get({ param: { job } })).catch(() => undefined)
  const views = await Promise.all(replicas.map(({ job }) => viewOf(job)))
  printPackageChanges(err, [...new Set(views.flatMap((view) => view?.packageChanges ?? []))])
}

async function untilReady(
  places: ServicePlaces,
  on: string,
  output: Output,
  initialView: ServiceView,
  isDetached: boolean
): Promise<number> {
  const { err } = output
  const client = await places.connect(on)
  using interrupt = listenForInterrupt()
  const steps = createSteps(err, Date.now())
  let view = initialView
  const printedUpdates = new Set<string>()
  const downtimePrompt = new DowntimePrompt(client, err)
  try {
    while (!isDetached && !isSettled(view)) {
      // The user may have moved the command to the background, or back.
      const canPrompt = canAsk(output)
      // `lacksRoom` means that no provider has capacity for the new version beside the old one. Clear the live status
      // line to make way for the downtime prompt.
      if (canPrompt && view.lacksRoom === true) steps.now('')
      if (canPrompt) downtimePrompt.see(view)
      if (!downtimePrompt.isOpen) {
        steps.now(startText(view))
        for (const update of updatesIn(view, err.isTerminal)) {
          if (!printedUpdates.has(keyOf(update))) steps.note(update)
          printedUpdates.add(keyOf(update))
        }
      }
      const query = { since: String(view.version) }
      const request = { param: { service: view.name }, query }
      view = await responseJson(client.services[':service'].wait.$get(request, { init: { signal: interrupt.signal } }))
    }
  } catch (error) {
    if (!interrupt.signal.aborted) throw error
    err.line()
    err.line(
      `${plain(view.name)} continues in the background; see swarm serve show ${view.name}, or stop it with swarm serve stop ${view.name}`
    )
    return INTERRUPT_EXIT_CODE
  } finally {
    downtimePrompt.close()
    steps.close()
  }
  const { address, key } = await responseJson(places.client.services.$get())
  view = places.placed(on, view, address)
  if (output.json) printJson(output, { address, key, ...view })
  const failure = rolloutFailure(view)
  if (failure !== undefined) {
    if (!output.json) {
      err.line(err.colors.red(failure))
      await printFailure(client, err, view.failedJob)
      if (view.failedJob !== undefined) err.line('→ fix the program and run the same command again')
    }
    return ExitCode.notStarted
  }
  for (const update of modelSplitUpdates(view)) if (!printedUpdates.has(keyOf(update))) err.line(update)
  await printReplicaChanges(client, err, view)
  if (output.json) return ExitCode.ok
  err.line(
    `${plain(view.name)} ${isDetached ? 'is starting' : `is ready: ${view.replicas.map(replicaText).join(', ')}`}`
  )
  if (rateText(view) !== '') err.line(serviceRateText(view))
  output.out.line(address)
  printAddress(err, { address, key }, view)
  return ExitCode.ok
}

/** Prints a failed replica's last log lines, and hints for common errors. */
async function printFailure(client: ApiClient, err: Sink, job: string | undefined): Promise<void> {
  if (job === undefined) return
  const view = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  for (const line of failureLines(err, view, '')) err.line(line)
}

/** The startup progress of the newest version: `chat: 0 of 1 ready; calm-otter: loading the model`. */
function startText(view: ServiceView): string {
  const { name, replicas, generation, wanted } = view
  const ready = replicas.filter((replica) => replica.generation === generation && replica.state === 'ready').length
  const activity = replicas.length === 0 ? '' : serviceActivityText(view)
  const cost = view.cost === undefined ? '' : `; ${costText(view)}`
  return `${plain(name)}: ${ready} of ${wanted} ready; ${activity || 'starting'}${cost}`
}

/**
 * The updates that are printed as separate lines. On a terminal, startup progress goes to the live status line instead.
 */
function updatesIn(view: ServiceView, isTerminal: boolean): string[] {
  const [, ...problems] = view.note.split('; ')
  return [
    ...modelSplitUpdates(view),
    ...(isTerminal ? [] : [startText(view)]),
    ...(problems.length === 0 ? [] : [plain(problems.join('; '))])
  ]
}

function modelSplitUpdates({ replicas, generation }: ServiceView): string[] {
  return replicas.filter((replica) => replica.generation === generation).flatMap(splitLines)
}

/** Updates that differ only in their numbers have the same key, so only the first is printed. */
function keyOf(update: string): string {
  return update.replaceAll(/[\d.]+/g, '')
}
