/** `swarm serve`: starts or changes a service, and ends with its address once it is ready. */
import { answer, type ApiClient } from '../../http/client.ts'
import { isHubAddress } from '../../../files/models/address.ts'
import type { ServiceView } from '../../../workloads/serving/setup.ts'
import { ensureNode, waitForProviders } from '../../connection/background.ts'
import type { Invocation } from '../../command/command.ts'
import { findNode } from '../../connection/connect.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import { type Output, printJson, processOutput, type Sink, warn } from '../../terminal/output.ts'
import { canAsk } from '../../terminal/question.ts'
import { flagsAroundFile, isYamlFile } from '../../submit/after-file.ts'
import { printPackages } from '../../submit/job/packages.ts'
import { printHubs, withHubNotices } from '../../connection/hub-notices.ts'
import { printUploadNotes, printRestrictions } from '../run/run.ts'
import { failureLines, printPackageChanges } from '../../job-text/summary.ts'
import { createSteps } from '../../format/steps.ts'
import { knownModel } from '../../engines/service/model.ts'
import { isSettled, nowText, printAddress, replicaText } from '../../format/service.ts'
import { addServeFlags, type ServeFlags } from '../../engines/flags.ts'
import { PauseQuestion } from './pause-question.ts'
import { readService, refuseMistyped, type ServiceBody } from '../../engines/service/submission.ts'
import { noteForget } from '../../connection/forget-note.ts'
import { chooseAudience, confirmSecrets, type Outgoing } from '../../connection/strangers.ts'
import { withLeave } from '../../engines/service/tuning.ts'
import { describeService } from '../../engines/service/describe.ts'
import { RPC_RISK, splitLines } from '../../format/split.ts'
import { costText, rateText } from '../../format/cost.ts'
import { printPrices } from '../../job-text/price-notes.ts'

/** @throws UsageError, CliError, and the node's errors */
export async function serve(given: Invocation<ServeFlags>): Promise<number> {
  const invocation = withFlagsAfterFile(given)
  const { flags, args, output, env } = invocation
  refuseMistyped(args, process.argv.includes('--'))
  const place = await findNode(flags, env)
  const typed = readService(flags, args, env, await knownModel(args, place.config, env, flags), (text) =>
    warn(output.err, text)
  )
  const { body: read, project, warnings } = await describeService(typed, env, (text) => output.err.line(text))
  for (const warning of warnings) warn(output.err, warning)
  const { job } = read
  const body = { ...read, ...(flags.replace === true ? { mayPause: true } : {}) }
  const client = await ensureNode(place, invocation)
  await waitForProviders(client, place, output.err)
  await confirmSecrets(invocation, [body])
  const chosen = await chooseAudience(client, invocation, outgoingOf(body, invocation))
  noteForget(output.err, [job])
  body.job = { ...chosen, ...job }
  if (body.tuning !== undefined) body.tuning.job = { ...chosen, ...body.tuning.job }
  const send = async (): Promise<ServiceView> => await answer(client.services.$post({ json: body }))
  const view = await withHubNotices(client, body.job, (text) => output.err.line(text), send)
  printUploadNotes(output.err, view)
  printRestrictions(output.err, view.restrictedBy)
  await printPrices(
    client,
    output.err,
    view.fineTuning === undefined ? [view] : [view, { name: 'fine-tuning', noun: 'job', ...view.fineTuning }],
    'replica'
  )
  // A detached command ends before the providers are known.
  if (flags.detach === true && job.trustsMembers === true && (view.restrictedBy ?? []).length === 0)
    warn(output.err, `this split may include strangers. ${RPC_RISK}`)
  printHubs(output.err, body.job.data, place.config)
  printPackages(output.err, project)
  return await untilReady(client, output, view, flags.detach === true)
}

/** The jobs of a service, without the variables that Swarm sets for its engine. */
function outgoingOf({ job, env, tuning }: ServiceBody, { flags, args }: Invocation<ServeFlags>): Outgoing[] {
  const typed = [...(flags.env ?? []).map((pair) => pair.replace(/=.*/s, '')), ...(flags.envFile ?? [])]
  const added = withLeave({}, tuning)
  const variables = isHubAddress(args[0] ?? '') ? typed : Object.keys(env).filter((name) => !Object.hasOwn(added, name))
  if (tuning === undefined) return [{ job, variables }]
  const data = [...(tuning.job.data ?? []), { name: 'fine-tuning files' }]
  return [
    { job, variables },
    { job: { ...tuning.job, data }, variables }
  ]
}

function withFlagsAfterFile(given: Invocation<ServeFlags>): Invocation<ServeFlags> {
  const [file = '', ...rest] = given.args
  if (!isYamlFile(file) && !isHubAddress(file)) return given
  const { flags, args } = flagsAroundFile('serve', given.flags, rest, addServeFlags)
  return { ...given, flags, args: [file, ...args], output: processOutput(flags.json === true) }
}

async function printReplicaChanges(client: ApiClient, err: Sink, { replicas }: ServiceView): Promise<void> {
  // A replica's job may be gone by now, which does not make the service fail.
  const viewOf = (job: string) => answer(client.jobs[':job'].$get({ param: { job } })).catch(() => undefined)
  const views = await Promise.all(replicas.map(({ job }) => viewOf(job)))
  printPackageChanges(err, [...new Set(views.flatMap((view) => view?.packageChanges ?? []))])
}

async function untilReady(client: ApiClient, output: Output, first: ServiceView, isDetached: boolean): Promise<number> {
  const { err } = output
  using interrupt = listenForInterrupt()
  const steps = createSteps(err, Date.now())
  let view = first
  const told = new Set<string>()
  const question = new PauseQuestion(client, err)
  const asks = canAsk(output)
  try {
    while (!isDetached && !isSettled(view)) {
      // A question has the line of the current activity for itself.
      if (asks && view.lacksRoom === true) steps.now('')
      if (asks) question.see(view)
      if (!question.isOpen) {
        steps.now(startText(view))
        for (const update of updatesIn(view, err.isTerminal)) {
          if (!told.has(keyOf(update))) steps.note(update)
          told.add(keyOf(update))
        }
      }
      const query = { since: String(view.version) }
      const asked = { param: { service: view.name }, query }
      view = await answer(client.services[':service'].wait.$get(asked, { init: { signal: interrupt.signal } }))
    }
  } catch (error) {
    if (!interrupt.signal.aborted) throw error
    err.line()
    err.line(
      `${plain(view.name)} continues in the background; see swarm serve show ${view.name}, or stop it with swarm serve stop ${view.name}`
    )
    return INTERRUPT_EXIT_CODE
  } finally {
    question.close()
    steps.close()
  }
  const { address, key } = await answer(client.services.$get())
  if (output.json) printJson(output, { address, key, ...view })
  if (view.state === 'failed' || view.takenBack !== undefined) {
    const { takenBack } = view
    const what =
      takenBack === undefined
        ? 'is not running'
        : 'keeps running its previous version because the new one failed to run'
    if (!output.json) {
      err.line(err.colors.red(`${plain(view.name)} ${what}: ${plain(takenBack ?? view.note)}`))
      await printFailure(client, err, view.failedJob)
      if (view.failedJob !== undefined) err.line('→ fix the program and run the same command again')
    }
    return ExitCode.notStarted
  }
  for (const update of splitUpdates(view)) if (!told.has(keyOf(update))) err.line(update)
  await printReplicaChanges(client, err, view)
  if (output.json) return ExitCode.ok
  err.line(
    `${plain(view.name)} ${isDetached ? 'is starting' : `is ready: ${view.replicas.map(replicaText).join(', ')}`}`
  )
  if (rateText(view) !== '') err.line(`it costs ${rateText(view)}, also while it is idle`)
  output.out.line(address)
  printAddress(err, { address, key }, view)
  return ExitCode.ok
}

/** What a failed program said last, and what helps against common errors. */
async function printFailure(client: ApiClient, err: Sink, job: string | undefined): Promise<void> {
  if (job === undefined) return
  const view = await answer(client.jobs[':job'].$get({ param: { job } }))
  for (const line of failureLines(err, view, '')) err.line(line)
}

/** How far the newest program is: `chat: 0 of 1 ready; calm-otter: loading the model`. */
function startText(view: ServiceView): string {
  const { name, replicas, generation, wanted } = view
  const ready = replicas.filter((replica) => replica.generation === generation && replica.state === 'ready').length
  const now = replicas.length === 0 ? '' : nowText(view)
  const cost = view.cost === undefined ? '' : `; ${costText(view)}`
  return `${plain(name)}: ${ready} of ${wanted} ready; ${now || 'starting'}${cost}`
}

/** Updates that get a line of their own. On a terminal, the live line shows the progress of the start. */
function updatesIn(view: ServiceView, isTerminal: boolean): string[] {
  const [, ...trouble] = view.note.split('; ')
  return [
    ...splitUpdates(view),
    ...(isTerminal ? [] : [startText(view)]),
    ...(trouble.length === 0 ? [] : [plain(trouble.join('; '))])
  ]
}

function splitUpdates({ replicas, generation }: ServiceView): string[] {
  return replicas.filter((replica) => replica.generation === generation).flatMap(splitLines)
}

/** Updates that differ only in their numbers have the same key, so only the first is printed. */
function keyOf(update: string): string {
  return update.replaceAll(/[\d.]+/g, '')
}
