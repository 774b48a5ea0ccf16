/** `swarm map INPUT… -- PROGRAM`, `resume` and `watch`: start or continue a map, and follow it to its end. */
import { constants, open } from 'node:fs/promises'
import { join } from 'node:path'
import { plainName } from '../../../jobs/fields/kinds.ts'
import type { CheckPlan, MapView } from '../../../workloads/maps/setup.ts'
import { answer, type ApiClient } from '../../http/client.ts'
import { followWork } from '../../connection/background-work.ts'
import { ensureNode, waitForProviders } from '../../connection/background.ts'
import type { Invocation } from '../../command/command.ts'
import { connect, findNode } from '../../connection/connect.ts'
import { UsageError } from '../../command/errors.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { type Output, printJson, processOutput, warn } from '../../terminal/output.ts'
import { commandWords } from '../../submit/command-words.ts'
import { printPackages } from '../../submit/job/packages.ts'
import { keepOutOfArchives } from '../../../files/ignored-results.ts'
import { printUploadNotes, printRestrictions } from '../run/run.ts'
import { ifGiven, readAs, whole } from '../../submit/job/values.ts'
import { createSteps } from '../../format/steps.ts'
import { plain } from '../../format/text.ts'
import { type MapFlags, readTyped } from './flags.ts'
import { progressText, summary } from './text.ts'
import { noteForget } from '../../connection/forget-note.ts'
import { chooseAudience, confirmSecrets } from '../../connection/strangers.ts'
import { withHubNotices } from '../../connection/hub-notices.ts'
import { MapState } from '../../../workloads/maps/state.ts'
import { describeMap } from '../../submit/map.ts'
import { printPrices } from '../../job-text/price-notes.ts'

/** The file with all outputs, in the folder for results. */
const RESULTS_FILE = 'results.txt'
/** Without a terminal, progress is printed in this many lines. */
const PROGRESS_LINES = 10

/** @throws UsageError, CliError, and the node's errors */
export async function map(given: Invocation<MapFlags>): Promise<number> {
  const { flags, inputs, program } = readTyped(given.flags, given.args)
  const { env } = given
  const invocation = { ...given, flags, output: processOutput(flags.json === true) }
  const { output } = invocation
  if (flags.name !== undefined) readAs(plainName, '--name', flags.name)
  const plan = {
    inputs,
    chunk: ifGiven(flags.chunk, (value) => whole('--chunk', value, 1, 1_000_000_000)),
    header: flags.header,
    maxCost: flags.maxCost,
    ...readCheck(flags)
  }
  const { body, project, warnings } = await describeMap({ fields: flags, command: program, env }, plan)
  const { job, dir, from } = body
  if (dir === '') throw new UsageError('a map needs a working directory', 'pass an empty one with --working-dir')
  for (const warning of warnings) warn(output.err, warning)
  const place = await findNode(flags, env)
  const client = await ensureNode(place, invocation)
  await waitForProviders(client, place, output.err)
  const outgoing = { job, variables: Object.keys(body.env), map: { inputs, from } }
  await confirmSecrets(invocation, [body])
  Object.assign(job, await chooseAudience(client, invocation, [outgoing]))
  noteForget(output.err, [job])
  const onRefused = await keepOutOfArchives(body.output, dir)
  const begin = async (): Promise<MapView> => await answer(client.maps.$post({ json: body }))
  const view = await withHubNotices(client, { data: job.data }, (text) => output.err.line(text), begin).catch(onRefused)
  printUploadNotes(output.err, view)
  printRestrictions(output.err, view.restrictedBy)
  await printPrices(client, output.err, [view], 'worker')
  printPackages(output.err, project)
  return await follow(client, output, view, flags.detach === true)
}

/** @throws UsageError */
function readCheck({ check, tolerance, compare }: MapFlags): { check?: CheckPlan } {
  if (check === undefined) {
    const unused = [tolerance, compare].findIndex((flag) => flag !== undefined)
    if (unused < 0) return {}
    throw new UsageError(`${['--tolerance', '--compare'][unused]} compares results`, 'add --check, such as --check 5%')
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

/** `5%` or `0.05` */
function readShare(flag: string, text: string): number {
  const share = Number(text.replace(/%$/, '')) / (text.endsWith('%') ? 100 : 1)
  if (text.trim() !== '' && share >= 0 && share <= 1) return share
  throw new UsageError(`${flag}: '${text}' is not accepted; use a fraction from 0 to 1, or a percentage such as 5%`)
}

/** Goes on with a map that has ended. */
export async function resume(invocation: Invocation<MapFlags>): Promise<number> {
  const { flags, output, env, args } = invocation
  const client = await ensureNode(await findNode(flags, env), invocation)
  const view = await answer(client.maps[':map'].resume.$post({ param: { map: args[0] ?? '' } }))
  await printPrices(client, output.err, [view], 'worker')
  return await follow(client, output, view, flags.detach === true)
}

/** Follows a map that was started earlier. */
export async function watch(invocation: Invocation<object>): Promise<number> {
  const client = await connect(invocation)
  const view = await answer(client.maps[':map'].$get({ param: { map: invocation.args[0] ?? '' } }))
  return await follow(client, invocation.output, view, false)
}

async function follow(client: ApiClient, output: Output, first: MapView, isDetached: boolean): Promise<number> {
  const { err } = output
  const steps = createSteps(err, first.openedAt)
  let lastUpdate = ''
  const warned = new Set<string>()
  const newWarnings = ({ warnings = [] }: MapView): string[] => warnings.filter((one) => !warned.has(one))
  const warnOfNew = (view: MapView): void => {
    for (const warning of newWarnings(view)) {
      steps.clear()
      warn(err, plain(warning))
      warned.add(warning)
    }
  }
  warnOfNew(first)
  return await followWork(output, first, {
    isDetached,
    goesOn: 'the map continues in the background',
    commands: {
      'map watch': 'follow it until it finishes',
      'map show': 'show its progress',
      'map stop': 'stop it; finished pieces are kept'
    },
    next: async ({ name, version }, signal) => {
      const asked = { param: { map: name }, query: { since: String(version) } }
      return await answer(client.maps[':map'].wait.$get(asked, { init: { signal } }))
    },
    show(view) {
      if (view.state !== MapState.running) return
      warnOfNew(view)
      steps.now(progressText(view))
      // Not every second, but whenever another tenth is done, or something else is wrong.
      const update = `${Math.floor((PROGRESS_LINES * view.done) / view.pieces)} ${view.note}`
      if (!err.isTerminal && update !== lastUpdate) err.line(progressText(view))
      lastUpdate = update
    },
    close: steps.close,
    async end(view) {
      if (output.json) {
        warnOfNew(view)
        printJson(output, view)
      } else err.line(summary(err, { ...view, prices: undefined, warnings: newWarnings(view) }))
      // A terminal would not want a thousand of them.
      if (!output.json && !output.out.isTerminal) await printResults(output, view)
      return exitCodeOf(view)
    }
  })
}

async function printResults({ out }: Output, { output }: MapView): Promise<void> {
  // A confined node could leave a link to one of root's files.
  const file = await open(join(output, RESULTS_FILE), constants.O_RDONLY | constants.O_NOFOLLOW)
  for await (const part of file.createReadStream() as AsyncIterable<Buffer>) out.write(part)
}

/** 0 if all pieces are done, and 1 if some have failed. */
function exitCodeOf({ state, failed }: MapView): number {
  if (state === MapState.stopped) return ExitCode.stopped
  return state === MapState.completed && failed === 0 ? ExitCode.ok : 1
}
