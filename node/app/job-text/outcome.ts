/** Maps a job's outcome to an exit code and a message. */
import { imposedLimit } from '../../jobs/running/imposed-limit.ts'
import { EndCause, type Outcome, ReasonCode } from '../../../protocol/messages/messages.ts'
import type { JobView } from '../../jobs/job.ts'
import { withProviderName, plain } from '../format/text.ts'
import { ExitCode, exitCodeName } from '../command/exit-codes.ts'
import { causeText, reachedLimit } from '../../core/text/end-cause.ts'
import { ownValue } from '../../../protocol/own-value.ts'
import { isPreemption } from '../../../protocol/messages/owner-stop.ts'

/** Causes for which Swarm passes on the program's own exit code. */
const PROGRAM_EXIT_CAUSES: ReadonlySet<EndCause> = new Set([EndCause.succeeded, EndCause.failed, EndCause.outOfMemory])

/** The program did not run as it would have locally. */
const DIFFERENCE_CODES: ReadonlySet<string | undefined> = new Set([
  ReasonCode.background,
  ReasonCode.input,
  ReasonCode.separateGroups
])

const SIGKILL = 9
/** Signal numbers. Like a shell, Swarm exits with 128 plus this number. */
const SIGNALS: Record<string, number> = {
  SIGHUP: 1,
  SIGINT: 2,
  SIGQUIT: 3,
  SIGILL: 4,
  SIGABRT: 6,
  SIGBUS: 7,
  SIGFPE: 8,
  SIGKILL,
  SIGSEGV: 11,
  SIGPIPE: 13,
  SIGTERM: 15
}

/**
 * The exit code for an outcome.
 * @param started whether the program had started; a provider failure is `not-started` before that, and `lost` after it
 */
export function exitCodeOf(outcome: Outcome, started: boolean): number {
  const { cause, exitCode, signal } = outcome
  // Strict mode can refuse the packages after a setup script, when the job has started but its program has not.
  if (outcome.reasonCode === ReasonCode.strict) return ExitCode.notStarted
  if (cause === EndCause.stopped || cause === EndCause.termOver) return ExitCode.stopped
  if (cause === EndCause.unpaid && started) return ExitCode.stopped
  if (cause === EndCause.noProvider) return ExitCode.noProvider
  if (!PROGRAM_EXIT_CAUSES.has(cause)) return started ? ExitCode.lost : ExitCode.notStarted
  if (cause === EndCause.succeeded) return ExitCode.ok
  if (signal !== '') return 128 + (SIGNALS[signal] ?? 9)
  if (exitCode > 0 && exitCode < 256) return exitCode
  // If the kernel has killed Ray first, the program itself has no exit code.
  return cause === EndCause.outOfMemory ? 128 + SIGKILL : 1
}

/** The name of the exit code in `--json`: `program` if it is the program's own, even if Swarm uses the same number. */
export function exitNameOf(outcome: Outcome, started: boolean): string {
  const code = exitCodeOf(outcome, started)
  const isSwarmsVerdict = outcome.reasonCode === ReasonCode.strict || DIFFERENCE_CODES.has(outcome.reasonCode)
  const isProgramExit = PROGRAM_EXIT_CAUSES.has(outcome.cause) && !isSwarmsVerdict
  return isProgramExit && code !== ExitCode.ok ? 'program' : exitCodeName(code)
}

/** Whether the program has run in any attempt. */
export function hasRun({ startedAt, lastRanOn }: JobView): boolean {
  return startedAt !== undefined || lastRanOn !== undefined
}

/**
 * Whether an attempt ended because two of its providers could not reach each other. `apart` is only set in that case.
 */
export function isConnectivityFailure({ apart = '' }: Outcome): boolean {
  return apart !== ''
}

/** The name of the provider that an outcome refers to, by default the lead (the role `driver`). */
export function providerOf({ members }: Pick<JobView, 'members'>, { peer }: Outcome): string {
  const member = members.find((one) => one.peer === peer) ?? members.find((one) => one.roles.includes('driver'))
  return plain(member?.name ?? '')
}

const FAILED_STAGES: Readonly<Record<string, string>> = {
  [ReasonCode.mount]: 'the job could not start',
  [ReasonCode.apt]: 'the --apt packages could not be installed',
  [ReasonCode.image]: 'the program cannot start in its image'
}

/** If this node stopped the job itself, the outcome names no peer, and its detail already includes the advice. */
function unpaidText(outcome: Outcome, onProvider: string, detailSuffix: string): string {
  if (reachedLimit(outcome) !== undefined) return `the job was ${causeText(outcome)}${detailSuffix}`
  if (outcome.peer === '') return `the job could not be paid for${detailSuffix}`
  return `the paid lease ended${onProvider}${detailSuffix}; this node must stay online to pay for a job`
}

/** One sentence: `the program exited with 3 on alice`. */
export function outcomeText(
  view: Pick<JobView, 'members' | 'startedAt' | 'refusal' | 'maxTimeMs' | 'maxTimeBy'>,
  outcome: Outcome
): string {
  const { cause, exitCode, signal } = outcome
  const code = outcome.reasonCode ?? ''
  // Drop a detail that only repeats the exit code or signal.
  const detail = [`exit code ${exitCode}`, `ended by ${signal}`].includes(outcome.detail) ? '' : outcome.detail
  const providerName = providerOf(view, outcome)
  const onProvider = providerName === '' ? '' : ` on ${providerName}`
  const detailSuffix = detail === '' ? '' : `: ${plain(detail)}`
  if (view.refusal !== undefined) return plain(view.refusal.message)
  if (isPreemption(outcome)) return `the job was preempted${onProvider}${detailSuffix}`
  if (code === ReasonCode.requesterRemoved) return `the job cannot go on${detailSuffix}`
  // The detail names both providers.
  if (isConnectivityFailure(outcome))
    return `two providers could not connect to each other${withProviderName(detailSuffix, providerName)}`
  if (code === ReasonCode.strict)
    return `the program was not started${onProvider}: ${plain(detail)}. Correct the project, choose a version with --with, --python or --ray, or use your own environment with --requirements local. --no-strict runs it anyway`
  if (DIFFERENCE_CODES.has(code)) return `the program exited with 0${onProvider}, but ${plain(detail)}`
  if (code === ReasonCode.setupScript) {
    const advice = cause === EndCause.outOfMemory ? '; request more with --memory' : ''
    return `the setup script failed${onProvider}: ${plain(outcome.diagnosis?.setupSummary ?? detail)}${advice}`
  }
  const limit = imposedLimit(view)
  const texts: Record<EndCause, string> = {
    [EndCause.succeeded]:
      view.startedAt === undefined
        ? plain(detail)
        : `the program exited with 0${detail === '' ? onProvider : ` ${plain(detail)}`}`,
    [EndCause.failed]: `the program exited with ${signal === '' ? exitCode : signal}${onProvider}${detailSuffix}`,
    [EndCause.outOfMemory]: `the program failed${onProvider}${detailSuffix}; request more with --memory, or use more --nodes`,
    [EndCause.stopped]: `stopped by its requester${detailSuffix}`,
    [EndCause.termOver]:
      limit === undefined ? 'the time limit was reached (--max-time)' : `${limit.name} was reached; ${limit.advice}`,
    [EndCause.providerLost]: `lost the provider ${providerName}${detailSuffix}`,
    [EndCause.driverLost]: `lost the provider that ran the program${providerName === '' ? '' : `, ${providerName}`}${detailSuffix}`,
    [EndCause.runtimeFailed]: `the runtime of the job failed${onProvider}${detailSuffix}`,
    [EndCause.lapsed]: `the lease expired${onProvider}${detailSuffix}`,
    [EndCause.unpaid]: unpaidText(outcome, onProvider, detailSuffix),
    [EndCause.restarted]: `the node of a provider restarted${providerName === '' ? '' : `: ${providerName}`}${detailSuffix}`,
    [EndCause.released]: `the lease was released${onProvider}${detailSuffix}`,
    // If providers received the offer, the next line shows how many, so the detail is omitted.
    [EndCause.noProvider]: `no provider accepted the job${code === ReasonCode.tooFewBids ? '' : detailSuffix}`,
    [EndCause.notStarted]: `the program never started${onProvider}${detailSuffix}`,
    [EndCause.withdrawn]: `a provider withdrew before the start${onProvider}${detailSuffix}`,
    [EndCause.preparing]: `setup failed${onProvider}${detailSuffix}`,
    [EndCause.environmentFailed]: `${ownValue(FAILED_STAGES, code) ?? 'the Python environment could not be built'}${onProvider}${detailSuffix}`,
    [EndCause.dataFailed]: `a dataset transfer failed${onProvider}${detailSuffix}`
  }
  return texts[cause]
}
