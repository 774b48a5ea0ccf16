/** `swarm run`: submits a program as a job, follows it, and exits with the program's exit code. */
import { fstatSync } from 'node:fs'
import { isatty } from 'node:tty'
import { responseJson, type ApiClient } from '../../http/client.ts'
import type { SubmittedJob } from '../../../jobs/job.ts'
import { resolveShippedPath } from '../../../core/installation.ts'
import { ensureNode, waitForProviders } from '../../connection/background.ts'
import type { CommonFlags, Invocation } from '../../command/command.ts'
import { Handover } from '../../remote/handover.ts'
import { findNode } from '../../connection/connect.ts'
import { ExitCode } from '../../command/exit-codes.ts'
import { plain } from '../../format/text.ts'
import { bytes, count } from '../../format/units.ts'
import { INTERRUPT_EXIT_CODE, listenForInterrupt } from '../../terminal/interrupt.ts'
import {
  briefInTerminal,
  type Output,
  printDetail,
  printJson,
  processOutput,
  type Sink,
  warn
} from '../../terminal/output.ts'
import { canAsk, isInteractive } from '../../terminal/question.ts'
import { flagsAroundFile, isYamlFile } from '../../submit/after-file.ts'
import { DEFAULT_WAIT_MS, isSurelyHarmless, queuesByDefault } from './queueing.ts'
import { offerGpu } from './gpu-offer.ts'
import { withUnapplied } from '../apply/unapplied.ts'
import { printDryRun } from './dry-run.ts'
import { findInput, sendFile, streamInput } from './input.ts'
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
import { excludeFromUploads, rethrow } from '../../../files/ignored-results.ts'
import { liftVariables } from '../../submit/job/runner-options.ts'
import { createSteps } from '../../format/steps.ts'
import type { RunFlags, Submission } from '../../submit/job/submission.ts'
import { shortenedLines } from '../../format/time-limit.ts'
import { printJobDetached } from '../../job-text/summary.ts'
import { warnDetached } from './progress/give-up.ts'
import { watchJob, type WatchOptions } from './progress/watch.ts'
import { offerShell } from '../../connection/shell/offer.ts'
import { withSecretQuestion } from '../../connection/secret-question.ts'
import { chooseAllowedProviders } from '../../connection/strangers.ts'
import { describeJob, type JobOptions, workingDirOf } from '../../submit/describe.ts'
import { recordRecipe } from '../../connection/own-recipes.ts'
import { applyFinished, pendingResult } from '../apply/pending.ts'
import { recordSubmission } from '../apply/submission.ts'
import { withInPlace } from '../../../jobs/fields/in-place.ts'
import { detachedPrices } from '../../job-text/price-notes.ts'
import { maySpanNodes } from '../../../../protocol/fit/total.ts'

/** After Ctrl+C during a submission, wait this long for the job's ID, since the node may already have accepted it. */
const ID_TIMEOUT_MS = 500
const NOT_QUEUED_NOTE = 'without --wait TIME, the job is not queued: it fails if all providers are busy'

/** @throws UsageError, CliError, and the node's errors */
export async function run(rawInvocation: Invocation<RunFlags>): Promise<number> {
  const { invocation, file } = await withJobFile(rawInvocation)
  const lifted = { ...invocation, ...liftVariables(invocation.flags, invocation.args) }
  return await submitAndFollow(lifted, { ...file, passesInput: true })
}

/** Submission options that do not come from command-line flags. */
export interface SubmitOptions extends JobOptions {
  /** Whether `variables` are set by Swarm itself, and so need no warning about sending them to strangers. */
  hasOwnVariables?: boolean
  /** Whether the program and its directory are Swarm's own, so that they need nothing from the user's shell. */
  hasOwnProgram?: boolean
  /** Whether the program gets this command's standard input. */
  passesInput?: boolean
  /** Whether the job repeats one whose standard input was a file or a pipe. */
  hadInput?: boolean | undefined
  /** Adds the command's own fields, once the user's are final. */
  completeFields?: (fields: RunFlags) => RunFlags
  /** The fields that a re-run takes from the earlier job. */
  inherited?: RunFlags
  /** Where prompts and warnings go when `--quiet` suppresses other output. */
  terminal?: Output
  /**
   * Whether the flags were converted from another tool's task file, in which case the user did not request
   * `--per-node`.
   */
  isConverted?: boolean
  /** Whether the result stays out of the project unless `--in-place` is given. */
  keepsApart?: boolean
  /** Whether the log is printed as the program wrote it, without the providers' names. */
  isRawLog?: boolean
  /** Receives the program's stderr. By default, stdout and stderr are printed as one log. */
  stderr?: Sink | undefined
  /** Modifies the submission after the allowed providers are chosen and the node has the user's tokens. */
  revise?: (
    job: Submission,
    context: { client: ApiClient; note: (text: string) => void; left: AbortSignal }
  ) => Promise<Submission>
  /** Follows the job instead of `watchJob`. */
  follow?: (options: WatchOptions) => Promise<number>
  /** Called once the working directory is packed. */
  onPacked?: (archive: UploadNotes) => void
  /** Called once the node has accepted the job, before its plan is shown. */
  onSubmitted?: (job: string, client: ApiClient) => Promise<void>
}

/** Submits a job, and follows it unless its flags say otherwise. */
export async function submitAndFollow(invocation: Invocation<RunFlags>, options: SubmitOptions = {}): Promise<number> {
  const { quiet, ...flagsWithoutQuiet } = invocation.flags
  // With `--json`, the entire log is suppressed, including the program's stderr.
  const stderr = invocation.output.json ? undefined : invocation.output.err
  if (quiet === true) {
    // Print excluded files even with `--quiet`, since a program may succeed without a file such as its `.env`.
    const onPacked = (archive: UploadNotes): void => printUploadNotes(invocation.output.err, archive, warn)
    return await quietly(
      invocation.output,
      async (output) =>
        await submitAndFollow(
          { ...invocation, flags: flagsWithoutQuiet, output },
          { ...options, isRawLog: true, stderr, onPacked, terminal: invocation.output }
        )
    )
  }
  const { flags, args, env } = invocation
  const output = briefInTerminal(invocation.output, flags)
  const shouldConfirm = isInteractive(output) && flags.yes !== true && flags.detach !== true && flags.dryRun !== true
  await applyFinished({ ...invocation, output }, options.terminal)
  const { draft, settle } = await offerShell(invocation, async (amend) => {
    const amended = options.hasOwnProgram === true ? flags : amend({ ...options, fields: flags, command: args })
    const fields = options.completeFields?.(amended) ?? amended
    return await describeJob({ ...options, fields, command: args, env, confirm: shouldConfirm })
  })
  if (options.hasOwnProgram !== true && (await offerGpu(invocation, draft.body, options.terminal ?? output)))
    return await submitAndFollow({ ...invocation, flags: { ...flags, gpus: '1' } }, options)
  const isPiped = options.follow === undefined && options.stderr === undefined && !output.json && isStdoutKept(options)
  const programErr = isPiped ? output.err : options.stderr
  const marks = programErr === undefined || flags.detach === true ? {} : { marksStderr: true }
  const input =
    options.passesInput === true && flags.dryRun !== true
      ? findInput(flags.detach === true, options.hadInput)
      : undefined
  const node = await findNode(flags, env)
  const client = await ensureNode(node, invocation)
  for (const warning of draft.warnings) warn((options.terminal ?? output).err, warning)
  await waitForProviders(client, node, output.err)
  if (shouldConfirm && canAsk(output)) {
    const { askIfAlone } = await import('../network/questions.ts')
    await askIfAlone(invocation, node, client)
  }
  const swarmVariables = options.hasOwnVariables === true ? Object.keys(options.variables ?? {}) : []
  const outgoing = {
    job: draft.body,
    variables: Object.keys(draft.body.env).filter((name) => !swarmVariables.includes(name))
  }
  const audience = await chooseAllowedProviders(client, { flags, output: options.terminal ?? output }, [outgoing])
  const { terminal, inherited } = options
  const { body: describedJob, project, notes } = await settle({ client, node, terminal, inherited, ...audience })
  const dir = workingDirOf(describedJob)
  const hadInput = input !== undefined && input.kind !== 'terminal'
  const recipe = {
    ...describedJob.recipe,
    flags: { ...audience, ...describedJob.recipe?.flags },
    ...(hadInput && { hadInput })
  }
  const queue =
    flags.wait === undefined && (await queuesByDefault(client, terminal ?? output)) ? { waitMs: DEFAULT_WAIT_MS } : {}
  const complete = { ...audience, ...describedJob, ...marks, ...queue, ...(input && { stdin: input.kind }), recipe }
  let submission = await withUnapplied(withInPlace(complete, node.config.inPlace), { client, node }, env)
  const { out, err } = output
  const sinceAt = Date.now()
  const steps = createSteps(err, sinceAt)
  steps.now(firstStep(submission, dir))
  using interrupt = listenForInterrupt()
  await using handover = new Handover(invocation, node, client)
  const send = async (): ReturnType<typeof submit> => {
    const { revise } = options
    const left = interrupt.signal
    try {
      const revision = async (): Promise<Submission> =>
        (await revise?.(submission, { client, note: steps.note, left })) ?? submission
      if (revise !== undefined) submission = await withHubNotices(client, submission, steps.note, revision)
    } catch (error) {
      if (!left.aborted) throw error
    }
    const post = async (manager: ApiClient): ReturnType<typeof submit> =>
      await withHubNotices(manager, submission, steps.note, async () =>
        left.aborted ? undefined : await submit(manager, submission, left)
      )
    const asker = { flags, output: terminal ?? output }
    return await withSecretQuestion(client, asker, () => handover.submit('job', submission, post), steps.close)
  }
  const submitted = await send().finally(steps.close)
  if (submitted === undefined) {
    err.line('interrupted before the job was submitted; nothing was started')
    return INTERRUPT_EXIT_CODE
  }
  const { job, archive, image, apt } = submitted
  using feed =
    input && input.kind !== 'unread' && input.start === undefined
      ? streamInput(handover.socket, job, input.kind)
      : undefined
  recordRecipe(node.dataDir, job, { ...recipe, command: recipe.command ?? submission.command })
  const { err: visible } = terminal ?? output
  const keepsApart = options.keepsApart === true || options.follow !== undefined
  const host = handover.env['SWARM_ON'] ?? ''
  const facts = { client, node, host, flags, env, submission, submitted, sinceAt, keepsApart, err: visible }
  const recorded = options.hasOwnProgram === true ? undefined : await recordSubmission(facts)
  await using cleanup = new AsyncDisposableStack()
  cleanup.defer(async () => await recorded?.baseline)
  if (input?.start !== undefined && !(await sendFile(handover.socket, job, input.start)))
    warn((terminal ?? output).err, `job ${job} has only a part of its standard input, and fails if it reads more`)
  const context = { client, dataDir: node.dataDir, env, output, terminal, left: interrupt.signal }
  const pending =
    flags.detach === true ? undefined : recorded?.baseline.then(() => pendingResult(context, recorded.record))
  if (submitted.continues !== undefined) err.line(`this job starts from the files of ${submitted.continues.join(', ')}`)
  await options.onSubmitted?.(job, handover.client)
  const { needs } = submission
  warnOfAptModules(err, apt)
  // Include the package notes, which would otherwise go unseen with `--quiet` or `--detach`.
  const leftOut = [...archive.leftOut, ...notes]
  options.onPacked?.({ ...archive, leftOut })
  if (flags.detach === true) {
    printUploadNotes(err, { ...archive, leftOut })
    printRestrictions(err, submitted.restrictedBy)
    if (!output.json) out.line(job)
    const { priced, lines } = await detachedPrices(handover.client, job)
    if (output.json) printJson(output, { job, output: submitted.output, ...priced })
    // The job is submitted, so the command must not fail any more.
    const view = await responseJson(handover.client.jobs[':job'].$get({ param: { job } })).catch(() => undefined)
    for (const line of [...lines, ...shortenedLines(view)]) err.line(line)
    if ((submission.waitMs ?? 0) === 0) err.line(err.colors.dim(NOT_QUEUED_NOTE))
    printJobDetached(err, job)
    // The providers' answers take a second, which a script that submits many jobs must not pay for each.
    if ((submission.waitMs ?? 0) > 0 && out.isTerminal) await warnDetached(handover.client, err, job)
    return ExitCode.ok
  }
  if (err.isBrief !== true) err.line(`job ${err.colors.bold(job)}`)
  if (needs.perNode === true && !maySpanNodes(needs) && needs.sync === undefined && options.isConverted !== true)
    err.line(err.colors.dim('  --per-node with one node: the program is started once, as rank 0 of 1'))
  const view = await responseJson(client.jobs[':job'].$get({ param: { job } }))
  const packed = `packed ${count(archive.files, 'file')}, ${bytes(archive.sizeBytes)}`
  steps.done('pack', dir === '' ? 'no directory to upload' : packed, view.submittedAt)
  for (const line of shortenedLines(view)) err.line(line)
  printUploadNotes(err, archive)
  // They are printed again if no provider meets them.
  if (err.isBrief !== true) printRestrictions(err, submitted.restrictedBy)
  const npm = dir === '' ? undefined : await npmNote(dir)
  if (npm !== undefined) printDetail(err, npm)
  printImage(err, image, needs.ray)
  printApt(err, apt)
  printPackages(err, project)
  printHubs(err, submission.data, node.config)
  printModelsByName(err, submission)
  if (flags.dryRun === true) {
    // A dry run needs no cleanup, so let Ctrl+C kill the process as usual.
    interrupt[Symbol.dispose]()
    return await printDryRun({ client, output, steps, job, needs, waitMs: submission.waitMs })
  }
  const prompt = { socket: node.socket, dataDir: node.dataDir, terminal: options.terminal }
  const watchOptions = {
    ...prompt,
    client,
    output,
    steps,
    job,
    left: interrupt.signal,
    sinceAt,
    asks: shouldConfirm,
    needs,
    ...(pending && { pending }),
    ownsJob: true,
    isSurelyHarmless: async () => await isSurelyHarmless({ client, node }, env, { job, only: submission.only }),
    interrupt: options.follow === undefined ? interrupt : undefined,
    endInput: () => feed?.[Symbol.dispose]()
  }
  return await (options.follow ?? watchJob)({
    ...watchOptions,
    isRawLog: isPiped || options.isRawLog === true,
    stderr: programErr
  })
}

/**
 * Whether stdout goes elsewhere than stderr, as in `> scores.csv`. It then gets what the local command would print. A
 * socket, as of a service manager, takes the output of Swarm's own program as a log.
 */
function isStdoutKept({ hasOwnProgram }: SubmitOptions): boolean {
  const out = fstatSync(1, { bigint: true })
  const err = fstatSync(2, { bigint: true })
  if (isatty(1) || (out.dev === err.dev && out.ino === err.ino)) return false
  return hasOwnProgram !== true || !out.isSocket() || isatty(2)
}

/**
 * If the first argument is a job file, reads it. Flags before or after the file, and a command after it, override its
 * fields.
 */
async function withJobFile(rawInvocation: Invocation<RunFlags>): Promise<{
  invocation: Invocation<RunFlags>
  file?: SubmitOptions
}> {
  const [first, ...rest] = rawInvocation.args
  if (first === undefined || !isYamlFile(first)) return { invocation: rawInvocation }
  const { readJobFile, withFlags } = await import('../../submit/job-file.ts')
  const { flags: userFlags, args: commandArgs } = flagsAroundFile('run', rawInvocation.flags, rest, addRunFlags)
  const file = readJobFile(resolveShippedPath(first), rawInvocation.env, userFlags)
  const { flags, label } = withFlags(file, userFlags)
  const args = commandArgs.length > 0 ? commandArgs : file.command
  const output = processOutput((flags as CommonFlags).json === true)
  return {
    invocation: { ...rawInvocation, flags, args, output },
    file: { label, variables: file.env, secretFiles: file.secretFiles, jobFile: file.secretFiles[0] }
  }
}

/** The first progress message: the node's slowest task before it can offer the job. */
function firstStep({ image, apt }: Submission, folder: string): string {
  if (image !== undefined) return `looking up the image ${plain(image)}`
  return apt === undefined ? `packing ${folder}` : `looking up ${plain(apt)}`
}

/**
 * Submits a job. Returns undefined if the user interrupted before its ID was known, in which case the node drops the
 * job.
 */
async function submit(
  client: ApiClient,
  submission: Submission,
  interruptSignal: AbortSignal
): Promise<(SubmittedJob & { output: string }) | undefined> {
  const dir = workingDirOf(submission)
  const onRefused = submission.dryRun ? rethrow : await excludeFromUploads(submission.output, dir === '' ? [] : dir)
  const timeout = new AbortController()
  interruptSignal.addEventListener('abort', () => void setTimeout(() => timeout.abort(), ID_TIMEOUT_MS).unref())
  try {
    return await responseJson(client.jobs.$post({ json: submission }, { init: { signal: timeout.signal } }))
  } catch (error) {
    if (timeout.signal.aborted) return undefined
    return await onRefused(error)
  }
}

type UploadNotes = Partial<Record<'leftOut' | 'uploadWarnings', string[] | undefined>>

/** Prints the files excluded from the upload, and warnings about the included ones. */
export function printUploadNotes(err: Sink, notes: UploadNotes, print: typeof warn = printDetail): void {
  for (const reason of notes.leftOut ?? []) print(err, `left out ${plain(reason)}`)
  for (const warning of notes.uploadWarnings ?? []) warn(err, plain(warning))
}

/**
 * Prints the dataset rules that restrict a job's providers. They can apply even if the job does not name the dataset.
 */
export function printRestrictions(err: Sink, restrictedBy: readonly string[] = []): void {
  for (const rule of restrictedBy) printDetail(err, `restricted by ${plain(rule)}`)
}
