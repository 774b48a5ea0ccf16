/** `swarm run`: submits a program as a job, follows it, and ends with the program's exit code. */
import { answer, type ApiClient } from '../../http/client.ts'
import type { PackedSource, SubmittedJob } from '../../../jobs/job.ts'
import { withShipped } from '../../../core/installation.ts'
import { ensureNode, waitForProviders } from '../../connection/background.ts'
import type { CommonFlags, Invocation } from '../../command/command.ts'
import { findNode } from '../../connection/connect.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { bytes, count } from '../../format/units.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import { type Output, printDetail, printJson, processOutput, type Sink, warn } from '../../terminal/output.ts'
import { canAsk } from '../../terminal/question.ts'
import { flagsAroundFile, isYamlFile } from '../../submit/after-file.ts'
import { printDryRun } from './dry-run.ts'
import { inputWarning } from '../../submit/job/differences.ts'
import { addRunFlags } from '../../submit/job/flags.ts'
import {
  printApt,
  printHubs,
  printImage,
  printModelsByName,
  warnOfAptModules,
  withHubNotices
} from '../../connection/hub-notices.ts'
import { npmNote } from '../../submit/job/npm-packages.ts'
import { printPackages } from '../../submit/job/packages.ts'
import { quietly } from './quiet.ts'
import { keepOutOfArchives, rethrow } from '../../../files/ignored-results.ts'
import { liftVariables } from '../../submit/job/runner-options.ts'
import { createSteps } from '../../format/steps.ts'
import type { RunFlags, Submission } from '../../submit/job/submission.ts'
import { printJobGoesOn } from '../../job-text/summary.ts'
import { watchJob, type WatchOptions } from './progress/watch.ts'
import { chooseAudience, confirmSecrets, warnOfUpload } from '../../connection/strangers.ts'
import { describeJob, type JobOptions, workingDirOf } from '../../submit/describe.ts'
import { postJob } from '../../connection/post-job.ts'
import { noteRecipe } from '../../connection/own-recipes.ts'
import { detachedPrices } from '../../job-text/price-notes.ts'

/** After Ctrl+C during a submission, the command waits this long for the job's id. The job may already be on its way. */
const ID_TIMEOUT_MS = 500
const NOT_QUEUED = 'without --wait TIME, the job is not queued: it fails if all providers are busy'

/** @throws UsageError, CliError, and the node's errors */
export async function run(given: Invocation<RunFlags>): Promise<number> {
  const { invocation, file } = await withJobFile(given)
  const { flags, output } = invocation
  const warning = inputWarning(flags.quiet === true && !output.err.isTerminal)
  if (warning !== undefined) warn(output.err, warning)
  return await submitAndFollow({ ...invocation, ...liftVariables(flags, invocation.args) }, file)
}

/** Variables and messages for flags that did not come from the command line. */
export interface Given extends JobOptions {
  /** Whether `variables` are Swarm's own, and so no reason to warn of strangers. */
  hasOwnVariables?: boolean
  /** Where questions and warnings go while `--quiet` holds back the rest. */
  terminal?: Output
  /** About a task's mounts, which are ordinary datasets to the node. */
  passwordWarnings?: string[]
  /** Whether the flags come from another tool's task file, whose user did not ask for `--per-node`. */
  isConverted?: boolean
  /** Whether the log is printed as the program wrote it, without the providers' names. */
  isRawLog?: boolean
  /** Gets the program's stderr. Default: both of its streams are printed as one log. */
  stderr?: Sink | undefined
  /** Changes the submission once its audience is chosen and the node has the user's tokens. */
  revise?: (
    job: Submission,
    context: { client: ApiClient; note: (text: string) => void; left: AbortSignal }
  ) => Promise<Submission>
  /** Follows the job instead of `watchJob`. */
  follow?: (options: WatchOptions) => Promise<number>
  /** Called once the working directory is packed. */
  onPacked?: (archive: UploadNotes) => void
  /** Called once the node has the job, before its plan is shown. */
  onSubmitted?: (job: string) => Promise<void>
}

/** Submits a job and follows it, unless its flags say otherwise. */
export async function submitAndFollow(invocation: Invocation<RunFlags>, given: Given = {}): Promise<number> {
  const { quiet, ...loud } = invocation.flags
  // With `--json`, the whole log is held back.
  const stderr = invocation.output.json ? undefined : invocation.output.err
  if (quiet === true) {
    // A program may succeed without a file, such as its `.env`, so this is not held back.
    const onPacked = (archive: UploadNotes): void => printUploadNotes(invocation.output.err, archive, warn)
    return await quietly(
      invocation.output,
      async (output) =>
        await submitAndFollow(
          { ...invocation, flags: loud, output },
          { ...given, isRawLog: true, stderr, onPacked, terminal: invocation.output }
        )
    )
  }
  const { flags, args, output, env } = invocation
  const asks = canAsk(output) && flags.yes !== true && flags.detach !== true && flags.dryRun !== true
  const request = { ...given, fields: flags, command: args, env, confirm: asks }
  const { body: asked, project, notes, warnings } = await describeJob(request)
  const dir = workingDirOf(asked)
  const marks = given.stderr === undefined || flags.detach === true ? {} : { marksStderr: true }
  const place = await findNode(flags, env)
  const client = await ensureNode(place, invocation)
  for (const warning of warnings) warn((given.terminal ?? output).err, warning)
  await waitForProviders(client, place, output.err)
  if (asks) {
    const { askIfAlone } = await import('../network/questions.ts')
    await askIfAlone(invocation, place, client)
  }
  const own = given.hasOwnVariables === true ? Object.keys(given.variables ?? {}) : []
  const outgoing = { job: asked, variables: Object.keys(asked.env).filter((name) => !own.includes(name)) }
  if ('dir' in asked.source)
    await confirmSecrets(
      { flags, output: given.terminal ?? output },
      [{ ...asked.source, job: asked }],
      given.passwordWarnings
    )
  const chosen = await chooseAudience(client, { flags, output: given.terminal ?? output }, [outgoing])
  const recipe = { ...asked.recipe, flags: { ...asked.recipe?.flags, ...chosen } }
  let submission: Submission = { ...asked, ...marks, ...chosen, recipe }
  const { out, err } = output
  const sinceAt = Date.now()
  const steps = createSteps(err, sinceAt)
  steps.now(firstStep(submission, dir))
  using interrupt = listenForInterrupt()
  const send = async (): ReturnType<typeof submit> => {
    const left = interrupt.signal
    try {
      submission = (await given.revise?.(submission, { client, note: steps.note, left })) ?? submission
    } catch (error) {
      if (!left.aborted) throw error
    }
    return left.aborted ? undefined : await submit(client, submission, left)
  }
  const submitted = await withHubNotices(client, submission, steps.note, send).finally(steps.close)
  if (submitted === undefined) {
    err.line('interrupted before the job was submitted; nothing was started')
    return INTERRUPT_EXIT_CODE
  }
  const { job, archive, image, apt } = submitted
  noteRecipe(place.dataDir, job, { ...recipe, command: recipe.command ?? submission.command })
  await given.onSubmitted?.(job)
  const { needs } = submission
  warnOfAptModules(err, apt)
  // With `--quiet` and `--detach`, nobody sees the lines about packages.
  const leftOut = [...(archive.leftOut ?? []), ...notes]
  given.onPacked?.({ ...archive, leftOut })
  if (flags.detach === true) {
    printUploadNotes(err, { ...archive, leftOut })
    printRestrictions(err, submitted.restrictedBy)
    if (!output.json) out.line(job)
    const { priced, lines } = await detachedPrices(client, job)
    if (output.json) printJson(output, { job, output: submitted.output, ...priced })
    for (const line of lines) err.line(line)
    if ((submission.waitMs ?? 0) === 0) err.line(err.colors.dim(NOT_QUEUED))
    printJobGoesOn(err, job)
    return ExitCode.ok
  }
  err.line(`job ${err.colors.bold(job)}`)
  if (needs.perNode === true && needs.nodes === 1 && needs.sync === undefined && given.isConverted !== true)
    err.line(err.colors.dim('  --per-node with one node: the program is started once, as rank 0 of 1'))
  const { submittedAt } = await answer(client.jobs[':job'].$get({ param: { job } }))
  const packed = `packed ${count(archive.files, 'file')}, ${bytes(archive.sizeBytes)}`
  steps.done('pack', dir === '' ? 'no directory to upload' : packed, submittedAt)
  printUploadNotes(err, archive)
  printRestrictions(err, submitted.restrictedBy)
  const npm = dir === '' ? undefined : await npmNote(dir)
  if (npm !== undefined) printDetail(err, npm)
  printImage(err, image, needs.ray)
  printApt(err, apt)
  printPackages(err, project)
  printHubs(err, submission.data, place.config)
  printModelsByName(err, submission)
  if (flags.dryRun === true) {
    // A dry run leaves nothing behind, so Ctrl+C may end the process as usual.
    interrupt[Symbol.dispose]()
    return await printDryRun({ client, output, steps, job, needs })
  }
  const prompt = { socket: place.socket, terminal: given.terminal }
  const watched = { ...prompt, client, output, steps, job, left: interrupt.signal, sinceAt, asks, needs, ownsJob: true }
  return await (given.follow ?? watchJob)({ ...watched, isRawLog: given.isRawLog === true, stderr: given.stderr })
}

/**
 * If the first argument is a job file, reads it. Flags before and after the file take precedence over its fields, and so does
 * a command after it.
 */
async function withJobFile(given: Invocation<RunFlags>): Promise<{
  invocation: Invocation<RunFlags>
  file?: Given
}> {
  const [first, ...rest] = given.args
  if (first === undefined || !isYamlFile(first)) return { invocation: given }
  const { readJobFile, withFlags } = await import('../../submit/job-file.ts')
  const { flags: typed, args: words } = flagsAroundFile('run', given.flags, rest, addRunFlags)
  const file = readJobFile(withShipped(first), given.env, typed)
  const { flags, label } = withFlags(file, typed)
  const args = words.length > 0 ? words : file.command
  const output = processOutput((flags as CommonFlags).json === true)
  return {
    invocation: { ...given, flags, args, output },
    file: { label, variables: file.env, secretFiles: file.secretFiles, jobFile: file.secretFiles[0] }
  }
}

/** What takes the node longest before it can offer the job. */
function firstStep({ image, apt }: Submission, folder: string): string {
  if (image !== undefined) return `looking up the image ${plain(image)}`
  return apt === undefined ? `packing ${folder}` : `looking up ${plain(apt)}`
}

/** Older nodes say less. */
type Submitted = Pick<SubmittedJob, 'job' | 'image' | 'apt' | 'restrictedBy'> & {
  output: string
  archive: Omit<PackedSource, 'leftOut'> & { leftOut?: string[] }
}

/** Submits a job. Undefined if the user left before its id was known, in which case the node drops the job. */
async function submit(client: ApiClient, submission: Submission, left: AbortSignal): Promise<Submitted | undefined> {
  const dir = workingDirOf(submission)
  const onRefused = submission.dryRun ? rethrow : await keepOutOfArchives(submission.output, dir === '' ? [] : dir)
  const timeout = new AbortController()
  left.addEventListener('abort', () => void setTimeout(() => timeout.abort(), ID_TIMEOUT_MS).unref())
  try {
    return await postJob(client, submission, timeout.signal)
  } catch (error) {
    if (timeout.signal.aborted) return undefined
    return await onRefused(error)
  }
}

/** An older node sends neither. */
type UploadNotes = Partial<Record<'leftOut' | 'uploadWarnings', string[] | undefined>>

/** Prints what was not packed of the working directory, and warnings about what was. */
export function printUploadNotes(err: Sink, notes: UploadNotes, print: typeof warn = printDetail): void {
  for (const reason of notes.leftOut ?? []) print(err, `left out ${plain(reason)}`)
  warnOfUpload(err, notes.uploadWarnings)
}

/** A dataset's rule also restricts jobs that do not name the dataset. */
export function printRestrictions(err: Sink, restrictedBy: readonly string[] = []): void {
  for (const rule of restrictedBy) printDetail(err, `restricted by ${plain(rule)}`)
}
