/** `swarm tune study.yaml`, `resume` and `watch`: start or resume a study, and follow it until it finishes. */
import { responseJson, type ApiClient } from '../../http/client.ts'
import { resolveShippedPath } from '../../../core/installation.ts'
import type { StudyView } from '../../../workloads/studies/view.ts'
import { followWork } from '../../connection/background-work.ts'
import { ensureNode, waitForProviders } from '../../connection/background.ts'
import type { Invocation } from '../../command/command.ts'
import { Handover } from '../../remote/handover.ts'
import { connect, findNode } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { type Output, warn } from '../../terminal/output.ts'
import { withHubNotices } from '../../connection/hub-notices.ts'
import { printPackages } from '../../submit/job/packages.ts'
import { excludeFromUploads } from '../../../files/ignored-results.ts'
import { failingHazards } from '../../../jobs/hazards.ts'
import { printUploadNotes, printRestrictions } from '../run/run.ts'
import { type Board, createBoard } from './board.ts'
import { printStudy } from './manage.ts'
import { readStudyFile, type TuneFlags } from '../../submit/study/study-file.ts'
import { printDeletionNotice } from '../../connection/forget-note.ts'
import { offerShell } from '../../connection/shell/offer.ts'
import { withSecretQuestion } from '../../connection/secret-question.ts'
import { chooseAllowedProviders } from '../../connection/strangers.ts'
import { applyFinished } from '../apply/pending.ts'
import { StudyState } from '../../../workloads/studies/state.ts'
import { describeWorkload } from '../../submit/describe.ts'
import { printPrices } from '../../job-text/price-notes.ts'

/**
 * Starts a study, or resumes an earlier study with the same name.
 * @throws UsageError, CliError, and the node's errors
 */
export async function tune(invocation: Invocation<TuneFlags>): Promise<number> {
  const { flags, args, output, env } = invocation
  const [file] = args
  if (file === undefined)
    throw new UsageError(
      'no study file specified',
      'specify one: swarm tune study.yaml; `swarm tune list` shows existing studies'
    )
  if (!/\.(ya?ml|json)$/i.test(file))
    throw new UsageError(
      `'${file}' is neither a study file (*.yaml) nor a subcommand of swarm tune`,
      'see `swarm tune --help`'
    )
  await applyFinished(invocation)
  const { draft, settle } = await offerShell(invocation, async (amend) => {
    const studyFile = readStudyFile(resolveShippedPath(file), flags, env, amend)
    return await describeWorkload(studyFile, env)
  })
  for (const warning of draft.warnings) warn(output.err, warning)
  const nodeLocation = await findNode(flags, env)
  const client = await ensureNode(nodeLocation, invocation)
  await waitForProviders(client, nodeLocation, output.err)
  const outgoing = { job: draft.body.job, variables: Object.keys(draft.body.env) }
  const audience = await chooseAllowedProviders(client, invocation, [outgoing])
  const { body, project } = await settle({ client, node: nodeLocation, ...audience })
  const { job } = body
  printDeletionNotice(output.err, [job])
  body.job = { ...audience, ...job }
  const onRefused = await excludeFromUploads(body.output, body.dir)
  await using handover = new Handover(invocation, nodeLocation, client)
  const send = async (manager: ApiClient): Promise<StudyView> =>
    await withHubNotices(manager, body.job, output.err.line, () => responseJson(manager.studies.$post({ json: body })))
  const view = await withSecretQuestion(client, invocation, () => handover.submit('study', body, send)).catch(onRefused)
  printUploadNotes(output.err, view)
  printRestrictions(output.err, view.restrictedBy)
  await printPrices(handover.client, output.err, [view], 'trial')
  printPackages(output.err, project)
  return await followStudy(handover.client, output, view, flags.detach === true)
}

/** Resumes a stopped study. */
export async function resume(invocation: Invocation<TuneFlags>): Promise<number> {
  const { flags, output, env, args } = invocation
  const client = await ensureNode(await findNode(flags, env), invocation)
  const view = await responseJson(client.studies[':study'].resume.$post({ param: { study: args[0] ?? '' } }))
  await printPrices(client, output.err, [view], 'trial')
  return await followStudy(client, output, view, flags.detach === true)
}

/** Follows a study that was started earlier. */
export async function watch(invocation: Invocation<TuneFlags>): Promise<number> {
  const client = await connect(invocation)
  const param = { study: invocation.args[0] ?? '' }
  const view = await responseJson(client.studies[':study'].$get({ param }))
  return await followStudy(client, invocation.output, view, false)
}

async function followStudy(
  client: ApiClient,
  output: Output,
  initialView: StudyView,
  isDetached: boolean
): Promise<number> {
  let board: Board | undefined
  return await followWork(output, initialView, {
    isDetached,
    brief: {
      study: initialView.name,
      output: initialView.output,
      prices: initialView.prices,
      isPriceCeiling: initialView.isPriceCeiling
    },
    goesOn: 'the study continues in the background',
    commands: {
      'tune watch': 'follow it until it finishes',
      'tune show': 'show its state',
      'tune stop': 'stop it and its trials'
    },
    next: async ({ name, version }, signal) => {
      const request = { param: { study: name }, query: { since: String(version) } }
      return await responseJson(client.studies[':study'].wait.$get(request, { init: { signal } }))
    },
    show: (view) => (board ??= createBoard(output.err, initialView)).show(view),
    close: () => board?.close(),
    async end(view) {
      // The prices were already printed when the study started.
      await printStudy(client, output, output.json ? view : { ...view, prices: undefined })
      return exitCodeOf(view)
    }
  })
}

/** The verdict if there is a best trial, 1 if programs failed, and otherwise the code for why the study could not continue. */
export function exitCodeOf(view: StudyView): number {
  const { state, best, trials } = view
  if (state === StudyState.completed && best !== undefined)
    return failingHazards(view).length === 0 ? ExitCode.ok : ExitCode.badResult
  if (state === StudyState.stopped) return ExitCode.stopped
  if (trials.some(({ startedAt, phase }) => startedAt !== undefined && phase === 'failed')) return 1
  return trials.some(({ providers }) => providers.length > 0) ? ExitCode.lost : ExitCode.notStarted
}
