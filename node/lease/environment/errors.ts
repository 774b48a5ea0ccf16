/** Errors of the managed Python environment, and of the environments of jobs. */
import { SwarmError } from '../../../protocol/errors.ts'
import { type Diagnosis, ReasonCode } from '../../../protocol/messages/messages.ts'

/** Why there is no managed Python environment. */
export const EnvironmentErrorCode = {
  /** This machine has no Python of an accepted version. */
  noPython: 'ERR_NO_PYTHON',
  /** Python has no venv module. On Debian it is a separate package. */
  noVenv: 'ERR_NO_VENV',
  /** A Python that this machine lacks could not be downloaded. */
  noStandalone: 'ERR_NO_STANDALONE_PYTHON',
  /** pip failed. The message includes its last lines of output. */
  pipFailed: 'ERR_PIP_FAILED',
  /** The installed packages cannot be imported, or have unexpected versions. */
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

/** Why a job's environment (a layer of packages on top of the managed environment) could not be built. */
export const LayerErrorCode = {
  /** A line of the requirements file is not accepted. */
  requirements: 'ERR_REQUIREMENTS',
  /** No such package or version. */
  missing: 'ERR_REQUIREMENT_MISSING',
  /** The package has a source distribution but no wheel, so installing it would run its code. */
  sourceOnly: 'ERR_REQUIREMENT_SOURCE_ONLY',
  /** Two requirements conflict, or one conflicts with a package that Ray needs. */
  clash: 'ERR_REQUIREMENT_CLASH',
  /** The file in the index does not have the hash in the lock. */
  hash: 'ERR_REQUIREMENT_HASH',
  /** This provider cannot reach its package index. */
  unreachable: 'ERR_INDEX_UNREACHABLE',
  /** The environment exceeds the provider's limit, or does not fit on its disk. */
  full: 'ERR_ENVIRONMENTS_FULL',
  /** pip failed for another reason. The message includes its last lines of output. */
  failed: 'ERR_ENVIRONMENT_BUILD'
} as const

/** One of the values of `LayerErrorCode`. */
export type LayerErrorCode = (typeof LayerErrorCode)[keyof typeof LayerErrorCode]

/** The codes for problems with the packages that the index offers. */
export const PACKAGE_PROBLEMS: readonly LayerErrorCode[] = [
  LayerErrorCode.missing,
  LayerErrorCode.sourceOnly,
  LayerErrorCode.clash,
  LayerErrorCode.hash
]

/** A CUDA build of torch, such as `torch==2.13.0+cu126`. Installers name the package that failed only in their text. */
const TORCH_BUILD = /^.*\btorch(vision|audio)?(==| )[\d.]+\+cu\d/

interface LayerErrorOptions extends ErrorOptions {
  isFinal?: boolean
  reasonCode?: ReasonCode
  diagnosis?: Diagnosis
}

/** A job's environment cannot be built. The message names the line or package. */
export class LayerError extends SwarmError<LayerErrorCode> {
  /** Whether the job's own files are the cause, so that the build would fail on other providers too. */
  readonly isFinal: boolean
  readonly reasonCode: ReasonCode
  readonly diagnosis: Diagnosis | undefined

  constructor(
    code: LayerErrorCode,
    message: string,
    { isFinal, reasonCode, diagnosis, ...options }: LayerErrorOptions = {}
  ) {
    super('LayerError', code, message, options)
    const blamesPackages = code === LayerErrorCode.requirements || PACKAGE_PROBLEMS.includes(code)
    // Any other problem may be specific to this provider.
    this.isFinal = isFinal ?? blamesPackages
    this.reasonCode = reasonCode ?? (blamesPackages ? ReasonCode.packages : ReasonCode.environment)
    this.diagnosis = TORCH_BUILD.test(message) ? { ...diagnosis, isTorchBuild: true } : diagnosis
  }
}

/** Creates the error for invalid or unsupported requirements. */
export function requirementsError(message: string, cause?: unknown): LayerError {
  return new LayerError(LayerErrorCode.requirements, message, { cause })
}
