/** The summary after a run: results, receipts, why it failed, and what to do next. */
import { basename, relative, resolve } from 'node:path'
import { responseJson, type ApiClient } from '../http/client.ts'
import type { ReceiptJson } from '../schema/receipts.ts'
import type { JobResult, JobView } from '../../jobs/job.ts'
import { ACCEPTED_BY, failingHazards, type Hazard, missingFiles } from '../../jobs/hazards.ts'
import { UDP_ADVICE } from '../../../protocol/fit/udp.ts'
import { EndCause, ReasonCode, RefusalCode } from '../../../protocol/messages/messages.ts'
import { PROJECT_REJECTED_WARNING } from '../../core/config/project-key.ts'
import { clockWarnings } from '../../network/clocks.ts'
import { printDetached } from '../connection/background-work.ts'
import { fieldList } from '../format/table.ts'
import { plain } from '../format/text.ts'
import { bytes, count, dateTime, duration } from '../format/units.ts'
import { type Sink, warn } from '../terminal/output.ts'
import { isConnectivityFailure, outcomeText } from './outcome.ts'
import { changeWarnings } from './package-changes.ts'
import { gpuAdvice, regionAdvice } from './elsewhere.ts'
import { priceLines } from './prices.ts'
import { programAdvice } from './program-advice.ts'
import { nameOf } from './text.ts'
import { funnelAdvice, totalAdvice, funnelLine, poolProblemLines, refusalLines, restrictionLines } from './refusals.ts'
import type { Submission } from '../submit/job/submission.ts'
import { ReachKind } from '../../network/reach-kind.ts'
import picocolors from 'picocolors'
import { splitLeftBehind } from '../../core/text/left-behind.ts'
import { formatTotal } from '../../core/text/money.ts'
import { costText } from '../format/cost.ts'
import { outsideAdvice, outsideLines } from './written-outside.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'

const isMissing = ({ kind, code }: Hazard): boolean => kind === 'missing' || code === 'not-uploaded'

/** One line for each finding of missing files. `result` is undefined if the node has none. */
export function missingOutputs(result: Pick<JobResult, 'hazards'> | undefined): string[] {
  if (result === undefined) return ['the node has no result for this job']
  return result.hazards?.filter(isMissing).map(({ warning }) => plain(warning)) ?? []
}

/**
 * One line for each provider that a successful job lost and continued without. The job allowed that, so it is not a
 * failure. A loss that makes the result incomplete is named by `missingOutputs` instead.
 */
function droppedLines(result: JobResult | undefined): string[] {
  const { providers = [], dropped = [] } = result ?? {}
  return dropped
    .filter(
      ({ name, reason }) => !providers.some((provider) => provider.name === name && provider.reason.includes(reason))
    )
    .map(({ name, reason }) => `${plain(name)}: ${plain(reason)}`)
}

/** Warnings for clients that read a result: missing files, lost providers and unshared directories. */
export function resultNotices(job: string, result: JobResult | undefined): string[] {
  return [
    ...missingOutputs(result).map((line) => `the result of ${job} is incomplete: ${line}`),
    ...droppedLines(result).map((line) => `${job} lost the provider ${line}`),
    ...outsideLines(result).map((line) => `${job} wrote outside its results on ${line}; ${outsideAdvice(result)}`),
    ...runWarnings(result)
  ]
}

/** All warnings but those of `missingOutputs`. */
export function runWarnings(job: Pick<JobView, 'cachedModels' | 'hazards'> | undefined): string[] {
  const hazards = job?.hazards?.filter((each) => !isMissing(each)) ?? []
  return [...cachedModelWarnings(job), ...hazards.map(({ warning }) => plain(warning))]
}

export function cachedModelWarnings(job: Pick<JobView, 'cachedModels'> | undefined): string[] {
  return job?.cachedModels?.map(({ warning }) => plain(warning)) ?? []
}

/** Prints all findings about a job's result. */
export function printFindings(err: Sink, result: JobResult | undefined): void {
  printLeftBehind(err, result)
  printHazards(err, result, result?.outcome.cause === EndCause.succeeded)
}

/** Prints the findings of a job or workload, and if it has succeeded otherwise, the flags that accept them. */
export function printHazards(
  err: Sink,
  work: Pick<JobView, 'cachedModels' | 'hazards'> | undefined,
  hasSucceeded: boolean
): void {
  printMissingOutputs(err, missingOutputs(work))
  for (const warning of runWarnings(work)) warn(err, warning)
  for (const kind of new Set(hasSucceeded ? failingHazards(work).flatMap((each) => each.kind ?? []) : []))
    err.line(`${err.colors.dim('→')} ${ACCEPTED_BY[kind].flag} accepts a result with ${kind} data`)
}

export function printMissingOutputs({ colors, line }: Sink, missing: readonly string[]): void {
  for (const problem of missing) line(`${colors.red('incomplete result:')} ${problem}`)
}

/** Lists what a complete result may lack, such as sockets and links to nothing. */
export function printLeftBehind({ colors, line }: Sink, result: JobResult | undefined): void {
  for (const dropped of droppedLines(result)) line(`${colors.yellow('lost provider:')} ${dropped}`)
  for (const key of result?.upload?.skipped ?? [])
    line(`${colors.yellow('not uploaded:')} ${plain(key)} is a symbolic link to no file of the result`)
  const rows = (result?.providers ?? []).map(({ name, leftBehind = '' }) => ({ name, ...splitLeftBehind(leftBehind) }))
  for (const { name, missing, deleted } of rows) {
    if (deleted !== '') line(`${colors.yellow('deleted in the job:')} ${plain(name)}: ${plain(deleted)}`)
    if (missing !== '') line(`${colors.yellow('not downloaded:')} ${plain(name)}: ${plain(missing)}`)
  }
  const outside = outsideLines(result)
  for (const each of outside) line(`${colors.yellow('written outside the results:')} ${each}`)
  if (outside.length > 0) line(`${colors.dim('→')} ${outsideAdvice(result)}`)
}

export function printPackageChanges(err: Sink, changes: readonly string[] = []): void {
  for (const warning of changeWarnings(changes)) warn(err, warning)
}

/** Warns about the ways in which a successful run differed from a local one, even with `--quiet`. */
export function printDifferences(err: Sink, { sync }: JobView, result: JobResult | undefined): void {
  printPackageChanges(err, result?.packageChanges)
  for (const note of sync?.notes ?? []) warn(err, plain(note))
  printFindings(err, result)
}

/** The directories and the log of a result, one per line. */
export function resultLines({ job, providers, log, upload }: JobResult): string {
  const rows = providers.map(({ name, folder, sizeBytes, missing, reason, keptUntilAt, downloadedTo }) => {
    if (missing) return `${plain(name)}: nothing (${plain(reason)})`
    const size = sizeBytes === 0 ? 'empty' : bytes(sizeBytes)
    const download = downloadedTo === undefined ? undefined : `it was downloaded to ${shortPath(downloadedTo)}`
    if (folder === '' && keptUntilAt !== undefined && keptUntilAt <= Date.now())
      return `no longer stored on ${plain(name)} since ${dateTime(keptUntilAt)}; ${download ?? 'run the job again to get its result'}`
    if (folder === '' && keptUntilAt === undefined) return `uploaded directly by ${plain(name)}, ${size}`
    if (folder === '')
      return `stored on ${plain(name)} until ${dateTime(keptUntilAt ?? 0)}, ${size}; download it with: swarm job result ${job} --output DIR`
    return `${shortPath(folder)}  ${size}${reason === '' ? '' : ', incomplete'}`
  })
  if (upload?.files !== undefined)
    rows.unshift(`${plain(upload.url)}  ${count(upload.files, 'file')}, ${bytes(upload.sizeBytes ?? 0)}`)
  return [...rows, shortPath(log)].join('\n')
}

/** A result's location. If the directory held an earlier result, also lists the names that the new files got. */
export function resultLocationText({ output, providers, log }: JobResult): string {
  const present = providers.filter(({ folder }) => folder !== '')
  const isRenamed =
    basename(log) !== 'log.txt' || present.some(({ name, folder }) => /^-\d+$/.test(basename(folder).replace(name, '')))
  if (!isRenamed) return output
  const names = [...present.map(({ folder }) => folder), log].map((path) => basename(path))
  return `${output}, next to earlier results: ${names.join(', ')}`
}

/** Makes a path relative if it is inside the current directory. */
export function shortPath(path: string): string {
  return isWithin(resolve(path), process.cwd()) ? relative(process.cwd(), path) : path
}

/** One line for each receipt: the provider, the usage, and who signed. */
export function receiptLines(receipts: readonly ReceiptJson[], view: Pick<JobView, 'members'>): string {
  return receipts
    .map(({ provider, units, unitMs, amountMicro, payment, signed, dispute }) => {
      const signatureText =
        dispute === '' ? `signed by ${signed === 'both' ? 'both' : 'the provider only'}` : `disputed: ${plain(dispute)}`
      return `${nameOf(view, provider)}  ${count(units.length, 'unit')}, ${duration(unitMs)} of unit time, ${formatTotal(amountMicro, payment?.currency)}, ${signatureText}`
    })
    .join('\n')
}

export function syncLines({ sync }: Pick<JobView, 'sync'>): string {
  return sync === undefined ? '' : [sync.mode, ...sync.notes.map(plain)].join('\n')
}

/** Empty unless the result lacks files that a provider may still deliver. */
export function lateFilesText({ job, mayGetFiles }: JobView, result: JobResult | undefined): string {
  if (mayGetFiles !== true || missingFiles(result?.providers ?? []).length === 0) return ''
  return `the missing files may still arrive; check with: swarm job result ${job}`
}

/** The results, the receipts, and the command that shows more. */
export function endLines(
  sink: Sink,
  view: JobView,
  result: JobResult | undefined,
  receipts: readonly ReceiptJson[],
  deletion = ''
): string {
  return fieldList(sink, {
    result: result === undefined ? '' : resultLines(result),
    packages: result?.packageChanges?.map(plain).join('\n') ?? '',
    sync: syncLines(view),
    cost: costText(view),
    receipts: receiptLines(receipts, view),
    deletion,
    later: lateFilesText(view, result),
    next: `swarm job show ${view.job}${view.startedAt === undefined ? '' : ' --timing'}`
  })
}

/**
 * Prints why a job failed.
 * @param needs the job's requirements, if known, to search for providers in other regions or with other GPUs
 */
export async function printJobFailure(
  client: ApiClient,
  err: Sink,
  view: JobView,
  needs: Submission['needs'] | undefined
): Promise<void> {
  const { peer, reach, clock, warnings, connectedPeers } = await responseJson(client.status.$get())
  const alternativeAdvice =
    (await regionAdvice(client, view, needs)) ||
    (await gpuAdvice(client, view, needs)) ||
    slowSearchAdvice(view, connectedPeers)
  for (const line of failureLines(err, view, peer, alternativeAdvice, await loadLocalAdvice(client, view)))
    err.line(line)
  const { cause } = view.outcome ?? {}
  if (cause !== undefined && CLOCK_SKEW_CAUSES.includes(cause))
    for (const warning of clockWarnings(clock)) err.line(`${err.colors.yellow('→')} ${plain(warning)}`)
  if (cause === EndCause.noProvider)
    for (const warning of warnings.filter((text) => text.startsWith(PROJECT_REJECTED_WARNING)))
      err.line(`${err.colors.yellow('→')} ${plain(warning)}`)
  const gotNoResponse = view.outcome?.cause === EndCause.noProvider && view.funnel.answered === 0
  if (gotNoResponse && ISOLATED_REACH_KINDS.includes(reach.kind))
    err.line(
      `${err.colors.dim('→')} other nodes may be unable to reach this one: ${plain(reach.text)}. Run \`swarm doctor\` for advice`
    )
}

/**
 * Advice from inspecting local files. Errors are ignored: a job submitted through the API has no stored flags, and its
 * directory may be gone.
 */
async function loadLocalAdvice(client: ApiClient, view: JobView): Promise<string | undefined> {
  const cause = view.outcome?.cause
  if (cause !== EndCause.failed && cause !== EndCause.environmentFailed) return undefined
  const { localAdviceFor } = await import('./local-advice.ts')
  return await localAdviceFor(client, view).then(
    (advice) => advice && plain(advice),
    () => undefined
  )
}

const NO_PACKAGES_ADVICE = 'if the program needs none of these packages, or installs its own, use `--requirements none`'

/** Causes that clock skew can explain. */
const CLOCK_SKEW_CAUSES: readonly EndCause[] = [
  EndCause.noProvider,
  EndCause.notStarted,
  EndCause.driverLost,
  EndCause.providerLost,
  EndCause.lapsed,
  EndCause.termOver
]

/** Advice for a search that found no provider although this node has peers. Empty otherwise. */
function slowSearchAdvice({ funnel }: JobView, connectedPeers: number): string {
  if (connectedPeers === 0 || funnel.seen > 0 || funnel.asked > 0 || funnel.answered > 0) return ''
  return `no provider was found in time, and this node is now connected to ${count(connectedPeers, 'peer')} (\`swarm peers\`); try again, or search longer with --timeout bids=10s`
}

/** Reachability states in which no peer outside the local network can answer this node's offers. */
const ISOLATED_REACH_KINDS: readonly ReachKind[] = [ReachKind.unknown, ReachKind.local, ReachKind.unreached]

/**
 * Explains why a job failed, and what the user can do. Empty for a success.
 * @param requesterPeer this requester's peer ID
 * @param alternativeAdvice advice about other regions or GPUs, for a job that found no provider
 * @param localAdvice advice from inspecting local files, which replaces the general advice about the program's error
 */
export function failureLines(
  { colors, isBrief }: Pick<Sink, 'colors' | 'isBrief'>,
  view: JobView,
  requesterPeer: string,
  alternativeAdvice = '',
  localAdvice?: string
): string[] {
  const { outcome, funnel } = view
  if (outcome === undefined || outcome.cause === EndCause.succeeded || outcome.cause === EndCause.stopped) return []
  // The job was refused before any provider received the offer, and its outcome already includes the advice.
  if (view.refusal !== undefined) return []
  const lines: string[] = []
  if (isConnectivityFailure(outcome))
    lines.push(`${colors.dim('→')} ${UDP_ADVICE}. \`swarm job show ${view.job} --network\` shows what was tried`)
  else if (outcome.cause === EndCause.noProvider && funnel.shortfall !== undefined) {
    // `shortfall` is set for a split model that does not fit on the providers, and the outcome already says what is
    // missing. The model's size is fixed, so advice about --gpus would not help.
    const refusals = funnel.refusals.filter(({ code }) => code !== RefusalCode.gpuMemory)
    lines.push(...refusalLines({ refusals }, requesterPeer).map((line) => `  ${line}`))
  } else if (outcome.cause === EndCause.noProvider || outcome.cause === EndCause.notStarted) {
    lines.push(funnelLine(funnel), ...refusalLines(funnel, requesterPeer).map((line) => `  ${line}`))
    if (funnel.refusals.some(({ code }) => code === RefusalCode.price))
      lines.push(...priceLines(view).map((line) => `  ${line}`))
    lines.push(...poolProblemLines(funnel).map((line) => `  ${line}`))
    const advice = totalAdvice(view) ?? funnelAdvice(funnel, view.nodes, alternativeAdvice)
    lines.push(...restrictionLines(view))
    if (advice !== '') lines.push(`${colors.dim('→')} ${advice}`)
  }
  // The exit code does not show this cause, and the last progress line may have named another provider.
  const wasCutShort = outcome.cause === EndCause.unpaid && view.startedAt !== undefined
  if (isBrief !== true && (outcome.cause === EndCause.outOfMemory || wasCutShort))
    lines.push(colors.red(outcomeText(view, outcome)))
  // A terminal has just shown them, unless the lines of other providers came in between.
  const areOnScreen = isBrief === true && outcome.cause === EndCause.failed && view.members.length === 1
  if (outcome.lastLines.length > 0 && !areOnScreen) {
    lines.push(colors.dim('last lines:'), ...outcome.lastLines.map((line) => `  ${plain(line)}`))
  }
  // Package builds run in isolated environments, so advice about their missing modules would not help. Only missing
  // tools count.
  const missingTools = outcome.lastLines.filter((line) => line.includes('failed: No such file'))
  const errorLinesByCause = {
    [EndCause.failed]: outcome.lastLines,
    [EndCause.environmentFailed]: [...missingTools, outcome.detail]
  }
  const advice =
    (outcome.cause === EndCause.failed && view.unshared?.missingFile ? plain(view.unshared.warning) : localAdvice) ??
    programAdvice(errorLinesByCause[outcome.cause as keyof typeof errorLinesByCause] ?? [], view.image !== undefined) ??
    (outcome.reasonCode === ReasonCode.packages ? NO_PACKAGES_ADVICE : undefined)
  if (advice !== undefined) lines.push(`${colors.yellow('→')} ${advice}`)
  return lines
}

/** Prints the commands for a job that continues in the background. */
export function printJobDetached(err: Sink, job: string): void {
  printDetached(err, 'the job continues in the background', job, {
    'job wait': 'follow it until it finishes',
    'job logs -f': 'follow only its log',
    'job stop': 'stop it'
  })
}

/** `failureLines` without colors, for the API. */
export function explain(view: JobView, self: string): string[] {
  return failureLines({ colors: picocolors.createColors(false) }, view, self)
}
