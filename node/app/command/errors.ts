/** CLI errors, their output and their exit codes. */
import { SwarmError } from '../../../protocol/errors.ts'
import { describeError, type ErrorBody, JOB_UNREACHABLE } from '../schema/errors.ts'
import { ExitCode, exitCodeName } from './exit-codes.ts'
import type { Output } from '../terminal/output.ts'

/** An error with an exit code. `hint` suggests the next step, and is empty if the message already does. */
export class CliError extends SwarmError {
  readonly exitCode: ExitCode
  override readonly hint: string

  constructor(
    exitCode: ExitCode,
    code: string,
    message: string,
    hint = '',
    { name = 'CliError', ...options }: ErrorOptions & { name?: string } = {}
  ) {
    super(name, code, message, options)
    this.exitCode = exitCode
    this.hint = hint
  }
}

/** A flag, value or name that cannot be used. Nothing was started. */
export class UsageError extends CliError {
  constructor(message: string, hint = '', options?: ErrorOptions) {
    super(ExitCode.usage, 'ERR_USAGE', message, hint, { ...options, name: 'UsageError' })
  }
}

/** For a question that a person expects, and that cannot be asked. @param problem such as `nothing was sent` */
export function backgroundError(problem: string, hint = 'run it in the foreground, or add --yes'): UsageError {
  return new UsageError(`${problem}, because a command in the background cannot ask you`, hint)
}

/** Creates the error for an operation that the node or this machine cannot perform. */
export function internalError(code: string, message: string, hint: string, options?: ErrorOptions): CliError {
  return new CliError(ExitCode.internal, code, message, hint, options)
}

/** Error codes from other modules that count as usage errors. */
const USAGE_CODES = new Set(
  [
    'ERR_TEXT_FILE ERR_ENV_FILE ERR_CONFIG ERR_GPU_GRAMMAR ERR_BAD_REQUEST ERR_REQUIREMENTS ERR_SOURCE_MISSING',
    'ERR_LIMIT_REFUSED ERR_RANGE_REFUSED ERR_SHARED_REFUSED ERR_SYNC_REFUSED ERR_RECLAIM_REFUSED ERR_NOT_EXTENDED',
    'ERR_IN_PLACE_REFUSED ERR_TOTAL_REFUSED ERR_VOLUME_REFUSED ERR_VOLUME_UNKNOWN ERR_NOT_GRANTED ERR_NOT_QUEUED',
    'ERR_JOB_UNKNOWN ERR_JOB_NOT_RUNNING ERR_JOB_NOT_ENDED ERR_EARLIER_JOB ERR_NOT_ATTACHED ERR_OUTPUT_BLOCKED',
    'ERR_ARCHIVE_SOURCE ERR_ARCHIVE_UNSAFE ERR_ARCHIVE_TOO_LARGE ERR_APT_UNKNOWN',
    'ERR_BACKUP_EXISTS ERR_BACKUP_FILE ERR_BACKUP_FOREIGN ERR_BACKUP_PASSPHRASE ERR_BACKUP_DAMAGED',
    'ERR_BACKUP_NEWER ERR_BACKUP_NO_NODE ERR_BACKUP_OCCUPIED',
    'ERR_STATEMENT ERR_WALLET_REFUSED ERR_CHAIN_WRONG ERR_CHAIN_NO_TOKENS',
    'ERR_MACHINE_UNKNOWN ERR_MACHINE_KEPT ERR_ATTESTATION ERR_USAGE',
    'ERR_MODEL_ADDRESS ERR_MODEL_CHOICE ERR_MODEL_UNKNOWN',
    'ERR_IMAGE_NAME ERR_IMAGE_KIND ERR_IMAGE_FILE ERR_IMAGE_BUILD ERR_IMAGE_UNKNOWN',
    'ERR_DATA_MISSING ERR_DATA_EMPTY ERR_DATA_NAME ERR_DATA_UNKNOWN ERR_DATA_CHANGED ERR_DATA_GONE',
    'ERR_DATA_UNREADABLE ERR_DATA_TOO_LARGE ERR_BUCKET_REFUSED',
    'ERR_STUDY_UNKNOWN ERR_STUDY_DIFFERS ERR_STUDY_RUNNING ERR_STUDY_OVER',
    'ERR_MAP_UNKNOWN ERR_MAP_INPUT ERR_MAP_DIFFERS ERR_MAP_RUNNING ERR_MAP_OVER',
    'ERR_STEPS_UNKNOWN ERR_STEPS_ORDER ERR_STEPS_DIFFERS ERR_STEPS_RUNNING ERR_STEPS_OVER',
    'ERR_SERVICE_UNKNOWN ERR_PERSON_UNKNOWN ERR_PERSON_OWN ERR_PERSON_BANNED ERR_PROJECT_TAKEN ERR_ONLY ERR_SECRET',
    'ERR_NETWORK_FILE ERR_NETWORK_NAME ERR_NETWORK_TEXT ERR_NETWORK_SECRETS ERR_JOIN_TOKEN ERR_MEMBERS'
  ].flatMap((codes) => codes.split(' '))
)

/** An error as `--json` prints it: `{"error": …}`. */
export interface ErrorReport extends ErrorBody {
  exitCode: number
  /** The exit code's name. */
  exit: string
}

/** The original error, if the cleanup after it failed too. */
function originalError(error: unknown): unknown {
  return error instanceof SuppressedError ? originalError(error.suppressed) : error
}

function exitCodeFor(code: string): ExitCode {
  if (code === JOB_UNREACHABLE) return ExitCode.lost
  if (code === 'ERR_OVER_LIMIT') return ExitCode.noProvider
  return USAGE_CODES.has(code) ? ExitCode.usage : ExitCode.internal
}

/** Describes any error, and picks its exit code. */
export function describeFailure(thrown: unknown): ErrorReport {
  const error = originalError(thrown)
  const { body } = describeError(error)
  const exitCode = error instanceof CliError ? error.exitCode : exitCodeFor(body.code)
  return { ...body, exitCode, exit: exitCodeName(exitCode) }
}

/** Prints a human-readable error to stderr and, with `--json`, a JSON one to stdout. Returns the exit code. */
export function printFailure(error: unknown, output: Output, debug: boolean): number {
  const report = describeFailure(error)
  if (output.json) output.out.line(JSON.stringify({ error: report }))
  const { line, colors } = output.err
  line(`${colors.red(colors.bold('error:'))} ${report.message}`)
  if (report.hint !== '') line(`${colors.dim('→')} ${report.hint}`)
  if (debug && error instanceof Error) line(colors.dim(error.stack ?? ''))
  return report.exitCode
}
