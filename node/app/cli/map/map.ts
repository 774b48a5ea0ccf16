/** `swarm map INPUT… -- PROGRAM`, `resume` and `watch`: start or resume a map, and follow it until it ends. */
import { constants, open } from 'node:fs/promises'
import { join } from 'node:path'
import { plainName } from '../../../jobs/fields/kinds.ts'
import type { CheckPlan, MapView } from '../../../workloads/maps/setup.ts'
import { responseJson, type ApiClient } from '../../http/client.ts'
import { followWork } from '../../connection/background-work.ts'
import { ensureNode, waitForProviders } from '../../connection/background.ts'
import type { Invocation } from '../../command/command.ts'
import { Handover } from '../../remote/handover.ts'
import { connect, findNode } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { type Output, printJson, processOutput, warn } from '../../terminal/output.ts'
import { commandWords } from '../../submit/command-words.ts'
import { printPackages } from '../../submit/job/packages.ts'
import { excludeFromUploads } from '../../../files/ignored-results.ts'
import { failingHazards } from '../../../jobs/hazards.ts'
import { printHazards } from '../../job-text/summary.ts'
import { printUploadNotes, printRestrictions } from '../run/run.ts'
import { ifGiven, readAs, readInteger } from '../../submit/job/values.ts'
import { createSteps } from '../../format/steps.ts'
import { plain } from '../../format/text.ts'
import { type MapFlags, parseMapArguments } from './flags.ts'
import { progressText, summary } from './text.ts'
import { printDeletionNotice } from '../../connection/forget-note.ts'
import { offerShell } from '../../connection/shell/offer.ts'
import { withSecretQuestion } from '../../connection/secret-question.ts'
import { chooseAllowedProviders } from '../../connection/strangers.ts'
import { applyFinished } from '../apply/pending.ts'
import { withHubNotices } from '../../connection/hub-notices.ts'
import { MapState } from '../../../workloads/maps/state.ts'
import { describeMap } from '../../submit/map.ts'
import { printPrices } from '../../job-text/price-notes.ts'

/** The file in the results directory that contains all outputs. */
const RESULTS_FILE = 'results.txt'
/** Without a terminal, progress is printed in this many lines. */
const PROGRESS_LINES = 10

/** @throws UsageError, CliError, and the node's errors */
export async function map(rawInvocation: Invocation<MapFlags>): Promise<number> {
  const { flags, inputs, program } = parseMapArguments(rawInvocation.flags, rawInvocation.args)
  const { env } = rawInvocation
  const invocation = { ...rawInvocation, flags, output: processOutput(flags.json === true) }
  const { output } = invocation
  if (flags.name !== undefined) readAs(plainName, '--name', flags.name)
  const mapOptions = {
    inputs,
    chunk: ifGiven(flags.chunk, (value) => readInteger('--chunk', value, 1, 1_000_000_000)),
    header: flags.header,
    maxCost: flags.maxCost,
    ...readCheck(flags)
  }
  await applyFinished(invocation)
  const { draft, settle } = await offerShell(invocation, (amend) =>
    describeMap(
      {
        fields: amend({ fields: flags, command: program, map: { inputs, from: process.cwd() } }),
        command: program,
        env
      },
      mapOptions
    )
  )
  if (draft.body.dir === '')
    throw new UsageError('a map needs a working directory', 'pass an empty one with --working-dir')
  for (const warning of draft.warnings) warn(output.err, warning)
  const node = await findNode(flags, env)
  const client = await ensureNode(node, invocation)
  await waitForProviders(client, node, output.err)
  const outgoing = {
    job: draft.body.job,
    variables: Object.keys(draft.body.env),
    map: { inputs, from: draft.body.from }
  }
  const audience = await chooseAllowedProviders(client, invocation, [outgoing])
  const { body, project } = await settle({ client, node, ...audience })
  const { job, dir } = body
  Object.assign(job, { ...audience, ...job })
  printDeletionNotice(output.err, [job])
  const onRefused = await excludeFromUploads(body.output, dir)
  await using handover = new Handover(invocation, node, client)
  const send = async (manager: ApiClient): Promise<MapView> =>
    await withHubNotices(manager, { data: job.data }, output.err.line, () =>
      responseJson(manager.maps.$post({ json: body }))
    )
  const view = await withSecretQuestion(client, invocation, () => handover.submit('map', body, send)).catch(onRefused)
  printUploadNotes(output.err, view)
  printRestrictions(output.err, view.restrictedBy)
  await printPrices(handover.client, output.err, [view], 'worker')
  printPackages(output.err, project)
  return await follow(handover.client, output, view, flags.detach === true)
}

/**
 * Parses `--check` and its related flags, which rerun a share of the pieces on a second provider to verify the results.
 * @throws UsageError
 */
function readCheck({ check, tolerance, compare }: MapFlags): { check?: CheckPlan } {
  if (check === undefined) {
    const strayFlagIndex = [tolerance, compare].findIndex((flag) => flag !== undefined)
    if (strayFlagIndex < 0) return {}
    throw new UsageError(
      `${['--tolerance', '--compare'][strayFlagIndex]} compares results`,
      'add --check, such as --check 5%'
    )
  }
  const program = compare === undefined ? {} : { program: commandWords(compare, '--compare') }
  return {
    check: {
      share: readShare('--check', check),
      ...(tolerance === undefined ? {} : { tolerance: readShare('--tolerance', tolerance) }),
      ...program
    }
  }
}

/** Parses a share such as `5%` or `0.05`. */
function readShare(flag: string, text: string): number {
  const share = Number(text.replace(/%$/, '')) / (text.endsWith('%') ? 100 : 1)
  if (text.trim() !== '' && share >= 0 && share <= 1) return share
  throw new UsageError(`${flag}: '${text}' is not accepted; use a fraction from 0 to 1, or a percentage such as 5%`)
}

/** Resumes a map that has ended. */
export async function resume(invocation: Invocation<MapFlags>): Promise<number> {
  const { flags, output, env, args } = invocation
  const client = await ensureNode(await findNode(flags, env), invocation)
  const view = await responseJson(client.maps[':map'].resume.$post({ param: { map: args[0] ?? '' } }))
  await printPrices(client, output.err, [view], 'worker')
  return await follow(client, output, view, flags.detach === true)
}

/** Follows a map that was started earlier. */
export async function watch(invocation: Invocation<object>): Promise<number> {
  const client = await connect(invocation)
  const view = await responseJson(client.maps[':map'].$get({ param: { map: invocation.args[0] ?? '' } }))
  return await follow(client, invocation.output, view, false)
}

async function follow(client: ApiClient, output: Output, initialView: MapView, isDetached: boolean): Promise<number> {
  const { err } = output
  const steps = createSteps(err, initialView.openedAt)
  let lastUpdate = ''
  const warned = new Set<string>()
  const newWarnings = ({ warnings = [] }: MapView): string[] => warnings.filter((one) => !warned.has(one))
  const printNewWarnings = (view: MapView): void => {
    for (const warning of newWarnings(view)) {
      steps.clear()
      warn(err, plain(warning))
      warned.add(warning)
    }
  }
  printNewWarnings(initialView)
  return await followWork(output, initialView, {
    isDetached,
    goesOn: 'the map continues in the background',
    commands: {
      'map watch': 'follow it until it finishes',
      'map show': 'show its progress',
      'map stop': 'stop it; finished pieces are kept'
    },
    next: async ({ name, version }, signal) => {
      const request = { param: { map: name }, query: { since: String(version) } }
      return await responseJson(client.maps[':map'].wait.$get(request, { init: { signal } }))
    },
    show(view) {
      if (view.state !== MapState.running) return
      printNewWarnings(view)
      steps.now(progressText(view))
      // Without a terminal, print only when another tenth is done or the map's note changes.
      const update = `${Math.floor((PROGRESS_LINES * view.done) / view.pieces)} ${view.note}`
      if (!err.isTerminal && update !== lastUpdate) err.line(progressText(view))
      lastUpdate = update
    },
    close: steps.close,
    async end(view) {
      if (output.json) {
        printNewWarnings(view)
        printJson(output, view)
      } else err.line(summary(err, { ...view, prices: undefined, warnings: newWarnings(view) }))
      printHazards(err, view, view.state === MapState.completed)
      // Print the results only to a pipe or file, since they could flood a terminal.
      if (!output.json && !output.out.isTerminal) await printResults(output, view)
      return exitCodeOf(view)
    }
  })
}

async function printResults({ out }: Output, { output }: MapView): Promise<void> {
  // Do not follow symlinks: a confined node could plant one that points to a file of root's.
  const file = await open(join(output, RESULTS_FILE), constants.O_RDONLY | constants.O_NOFOLLOW)
  for await (const part of file.createReadStream() as AsyncIterable<Buffer>) out.write(part)
}

/** 1 if pieces have failed. */
export function exitCodeOf(view: MapView): number {
  if (view.state === MapState.stopped) return ExitCode.stopped
  if (view.state !== MapState.completed || view.failed > 0) return 1
  return failingHazards(view).length === 0 ? ExitCode.ok : ExitCode.badResult
}
