/** Errors of the managed Python environment, and of the environments of jobs. */
import { SwarmError } from '../../../protocol/errors.ts'

/** Why there is no managed Python environment. */
export const EnvironmentErrorCode = {
  /** This machine has no Python of an accepted version. */
  noPython: 'ERR_NO_PYTHON',
  /** Python has no venv module. On Debian that is a package of its own. */
  noVenv: 'ERR_NO_VENV',
  /** A Python that this machine lacks could not be downloaded. */
  noStandalone: 'ERR_NO_STANDALONE_PYTHON',
  /** pip ended with an error. The message has its last lines. */
  pipFailed: 'ERR_PIP_FAILED',
  /** The installed packages cannot be imported, or have other versions than expected. */
  broken: 'ERR_ENVIRONMENT_BROKEN'
} as const

/** One of the values of `EnvironmentErrorCode`. */
export type EnvironmentErrorCode = (typeof EnvironmentErrorCode)[keyof typeof EnvironmentErrorCode]

/** An error of `ensureEnvironment`. Its message says what to do next, with the command if there is one. */
export class EnvironmentError extends SwarmError<EnvironmentErrorCode> {
  constructor(code: EnvironmentErrorCode, message: string, options?: ErrorOptions) {
    super('EnvironmentError', code, message, options)
  }
}

/** Why a job's environment could not be made. */
export const LayerErrorCode = {
  /** A line of the requirements file is not accepted. */
  requirements: 'ERR_REQUIREMENTS',
  /** No such package or version. */
  missing: 'ERR_REQUIREMENT_MISSING',
  /** There is a source package and no wheel. Its code would run while it is installed. */
  sourceOnly: 'ERR_REQUIREMENT_SOURCE_ONLY',
  /** Two requirements exclude each other, or one excludes a package that Ray needs. */
  clash: 'ERR_REQUIREMENT_CLASH',
  /** The file in the index does not have the hash in the lock. */
  hash: 'ERR_REQUIREMENT_HASH',
  /** This provider cannot reach its package index. */
  unreachable: 'ERR_INDEX_UNREACHABLE',
  /** The environment exceeds the provider's limit, or does not fit on its disk. */
  full: 'ERR_ENVIRONMENTS_FULL',
  /** pip ended with another error. The message has its last lines. */
  failed: 'ERR_ENVIRONMENT_BUILD'
} as const

/** One of the values of `LayerErrorCode`. */
export type LayerErrorCode = (typeof LayerErrorCode)[keyof typeof LayerErrorCode]

/** Codes of problems that are those of the packages as the index has them. */
export const PACKAGE_PROBLEMS: readonly LayerErrorCode[] = [
  LayerErrorCode.missing,
  LayerErrorCode.sourceOnly,
  LayerErrorCode.clash,
  LayerErrorCode.hash
]

/** The environment of a job cannot be made. The message names the line or package. */
export class LayerError extends SwarmError<LayerErrorCode> {
  /** Whether the job's own files are the reason, so that no other provider can make it either. */
  readonly isFinal: boolean

  constructor(
    code: LayerErrorCode,
    message: string,
    { isFinal, ...options }: ErrorOptions & { isFinal?: boolean } = {}
  ) {
    super('LayerError', code, message, options)
    // Another provider may not have any other problem.
    this.isFinal = isFinal ?? (code === LayerErrorCode.requirements || PACKAGE_PROBLEMS.includes(code))
  }
}

/** The error for requirements that cannot be used as they are. */
export function refusal(message: string, cause?: unknown): LayerError {
  return new LayerError(LayerErrorCode.requirements, message, { cause })
}
