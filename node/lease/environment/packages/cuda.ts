/**
 * Determines which CUDA version a requirements file's packages are built for, and which NVIDIA driver and GPUs that
 * requires. Nothing is inferred from a package whose version is not pinned.
 */
import { hasKernelsFor, isAtLeast, isVersion, loadsPtx, meetsMinVersion } from '../../../../protocol/fit/nvidia.ts'
import { type GpuRequest, ReasonCode } from '../../../../protocol/messages/messages.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import type { Requirement } from './requirements.ts'

/** The CUDA requirements that a file implies. */
export interface CudaNeed {
  /** The package that imposes them, formatted for the user: `torch 2.13.0`. */
  by: string
  /** The version of CUDA, such as `13` or `12.8`. */
  cuda: string
  /** The minimum driver version, such as `580`. */
  driver: string
  /** The range of compute capabilities that the package is compiled for: at least `codeFrom`, and below `codeBelow`. */
  codeFrom?: string
  codeBelow?: string
  /** Set if some GPUs need a newer driver than `driver`. */
  ptx?: { by: string; driver: string; compute: string; marlinCompute: string }
}

/**
 * From this release on, vLLM is built with CUDA 13.2. It has FlashAttention for Blackwell only as PTX, and likewise Marlin, which loads
 * AWQ and GPTQ weights, from Hopper on. Minor version compatibility does not cover PTX.
 */
export const VLLM_PTX = { from: '0.35.0', driver: '595', compute: '10.0', marlinCompute: '9.0' }

/**
 * The minimum driver for each major CUDA version, from NVIDIA's minor version compatibility table: a program built for
 * CUDA 12.8 also runs with the driver of CUDA 12.0.
 */
const MIN_DRIVERS: Readonly<Record<string, string>> = Object.freeze({ 11: '450', 12: '525', 13: '580' })

/** This release of torch and later ones inherit the needs of the newest that is known. */
const FIRST_UNKNOWN_TORCH = '2.17'

/** For each CUDA version, the first torch version whose PyPI wheels are built for it. Newest first. */
const PYPI_TORCH_CUDA: ReadonlyArray<readonly [torch: string, cuda: string]> = [
  ['2.16', '13.2'],
  ['2.11', '13'],
  ['2.8', '12.8'],
  ['2.7', '12.6'],
  ['2.5', '12.4'],
  ['2.1', '12.1'],
  ['2.0', '11.7']
]

/**
 * The compute capabilities that a build supports. CUDA 13 supports none below 7.5. torch wheels support only those in
 * their release matrix, so an RTX 50 or B200 needs a build for CUDA 12.8 or newer. Other CUDA 12 packages can compile
 * for newer GPUs.
 */
function computeRangeOf({ name, version }: CudaPackage, cuda: string): Pick<CudaNeed, 'codeFrom' | 'codeBelow'> {
  if (isAtLeast(cuda, '13')) return { codeFrom: '7.5' }
  if (name !== 'torch' || !cuda.includes('.')) return {}
  if (!isAtLeast(cuda, '12.8')) return { codeBelow: isAtLeast(cuda, '11.8') ? '10.0' : '9.0' }
  const [release = ''] = version.split('+')
  return { codeFrom: isVersion(release) && isAtLeast(release, '2.11') ? '7.5' : '7.0' }
}

/** Packages whose version number is the CUDA version. */
const CUDA_RUNTIME_PACKAGES: readonly string[] = ['nvidia-cuda-runtime', 'cuda-toolkit']

/** Matches a marker that excludes Linux, on which all providers run. */
const NOT_LINUX = /(sys_platform|platform_system)\s*(==\s*['"](?!linux)|!=\s*['"]linux)/i

/** A line of a requirements file, or an entry of a lock. */
export type CudaPackage = Pick<Requirement, 'name' | 'version'> & { text?: string; marker?: string }

/**
 * The highest CUDA version that the packages are built for, or undefined if none can be determined.
 * @param indexCuda the CUDA version of the index that torch comes from. Undefined means PyPI.
 */
export function cudaNeed(
  packages: ReadonlyArray<CudaPackage & { isConstraint?: true }>,
  indexCuda?: string
): CudaNeed | undefined {
  // A constraint counts only if the file also requires its package.
  const requiredNames = new Set(packages.filter(({ isConstraint }) => isConstraint !== true).map(({ name }) => name))
  const needs = packages.flatMap((row) => {
    const { name, version, text = '', marker = text.split(';')[1] ?? '' } = row
    if (!requiredNames.has(name) || NOT_LINUX.test(marker)) return []
    const cuda = cudaOf({ name, version, text }, indexCuda)
    const driver = MIN_DRIVERS[cuda.split('.')[0] ?? '']
    return driver === undefined ? [] : [{ by: `${name} ${version}`.trim(), cuda, driver, ...computeRangeOf(row, cuda) }]
  })
  // Among packages with the same major CUDA version, name torch, which users know best.
  const rank = ({ by, cuda }: CudaNeed): number => Number.parseInt(cuda, 10) + (by.startsWith('torch ') ? 0.5 : 0)
  const [need] = needs.toSorted((a, b) => rank(b) - rank(a))
  const { from, ...ptx } = VLLM_PTX
  const [vllm = ''] = packages.find(({ name }) => name === 'vllm' && requiredNames.has(name))?.version.split('+') ?? []
  const hasPtx = isVersion(vllm) && isAtLeast(vllm, from) && need !== undefined && isAtLeast(need.cuda, '13')
  return hasPtx ? { ...need, ptx: { by: `vllm ${vllm}`, ...ptx } } : need
}

/** The CUDA version that a package is built for, or '' if its name and version do not reveal it. */
function cudaOf({ name, version, text = '' }: CudaPackage, indexCuda: string | undefined): string {
  const [, localVersion] = version.split('+')
  // torch==2.13.0+cu130, and 2.13.0+cpu for a build without CUDA
  if (localVersion !== undefined) return cudaOfBuild(localVersion)
  // nvidia-cublas-cu12, cupy-cuda12x, jax[cuda12]
  const nameMatch = /^nvidia-.+-cu(\d\d)$|^cupy-cuda(\d\d)x$/.exec(name) ?? /^[^;]*\[[^\]]*\bcuda(\d\d)\b/.exec(text)
  if (nameMatch !== null) return nameMatch[1] ?? nameMatch[2] ?? ''
  if (CUDA_RUNTIME_PACKAGES.includes(name)) return /^\d+(\.\d+)?/.exec(version)?.[0] ?? ''
  if (name !== 'torch') return ''
  if (indexCuda !== undefined) return indexCuda
  return version === '' ? '' : (PYPI_TORCH_CUDA.find(([first]) => isAtLeast(version, first))?.[1] ?? '')
}

/** `cu128` gives `12.8`. Empty for a build without CUDA. */
export function cudaOfBuild(build: string): string {
  const [, major, minor] = /^cu(\d\d)(\d)$/.exec(build) ?? []
  return major === undefined ? '' : `${major}.${minor}`
}

/** Whether PyPI's wheels of this torch release are the given build, such as `cu128`. */
export function isPypiBuild(version: string, build: string): boolean {
  const cuda = cudaOf({ name: 'torch', version }, undefined)
  return cuda !== '' && !isAtLeast(version, FIRST_UNKNOWN_TORCH) && cuda === cudaOfBuild(build).replace(/\.0$/, '')
}

/** A provider's driver and GPUs. Empty values mean unknown. */
export interface Gpus {
  driver: string
  /** The compute capabilities of the job's GPUs. */
  compute: readonly string[]
}

/**
 * Checks a provider's GPUs against a lock, which can pin versions that the requirements file left open.
 * @param gpus the job's GPU request. Nothing is checked for a job without GPUs, or if the user accepts any driver or
 * any GPU
 * @returns a warning if the driver is too old for some kernels, and the request does not rule that out
 * @throws LayerError failed, so that the job moves to another provider
 */
export function checkGpus(
  packages: readonly CudaPackage[],
  gpus: GpuRequest | undefined,
  { driver, compute }: Gpus
): string | undefined {
  // Without the CUDA runtime package, torch is a CPU build, which an owner's mirror may serve.
  const hasRuntime = packages.some(({ name }) => /^(nvidia-cuda-runtime|cuda-toolkit)/.test(name))
  const need = cudaNeed(packages, hasRuntime ? undefined : '')
  if (need === undefined || gpus === undefined) return undefined
  const fail = (
    unmetRequest: Partial<GpuRequest>,
    actual: string,
    reasonCode: ReasonCode = ReasonCode.environment
  ): never => {
    throw new LayerError(LayerErrorCode.failed, `${cudaReason(need, unmetRequest)}; this provider has ${actual}`, {
      reasonCode
    })
  }
  if (gpus.minDriver !== '0' && driver !== '' && !meetsMinVersion(driver, need.driver))
    fail({ driverIfKnown: true }, driver)
  const { ptx, ...kernels } = need
  const unsupported = compute.find((each) => !hasKernelsFor(each, need))
  if (gpus.minCompute !== '0' && unsupported !== undefined) fail(kernels, unsupported)
  const isDriverExplicit = Boolean(gpus.minDriver) && gpus.driverIfKnown !== true
  if (ptx === undefined || isDriverExplicit || gpus.minCuda) return undefined
  if (compute.every((each) => loadsPtx(need, each, driver))) return undefined
  if (gpus.ptxFromLock === true || gpus.ptx !== undefined)
    fail({ driverIfKnown: true, ptx }, driver, ReasonCode.ptxDriver)
  return `${ptx.by} needs driver ${ptx.driver} for some kernels on this GPU, and this provider has ${driver}; --min-driver ${ptx.driver} excludes it`
}

/**
 * Explains to the user why a job needs this driver or GPU: `torch 2.13.0 is built for CUDA 13, which needs driver 580
 * or newer and compute capability 7.5 or higher`.
 * @param request the GPU request. Only its requirements that derive from the packages are mentioned
 */
export function cudaReason({ by, cuda, driver, ptx }: CudaNeed, request: Partial<GpuRequest>): string {
  const { driverIfKnown, codeFrom = '', codeBelow = '' } = request
  const parts = [
    ...(driverIfKnown === true ? [`driver ${driver} or newer`] : []),
    ...(codeFrom === '' ? [] : [`compute capability ${codeFrom} or higher`]),
    ...(codeBelow === '' ? [] : [`a compute capability below ${codeBelow}`])
  ]
  const reason = `${by} is built for CUDA ${cuda}, which needs ${parts.join(' and ')}`
  if (ptx === undefined || request.ptx === undefined) return reason
  return `${reason}; from compute capability ${request.ptx.compute}, ${ptx.by} needs driver ${ptx.driver} to compile its kernels`
}

/**
 * Adds the driver and compute capability that the packages need to a job's GPU request. A driver version set by the
 * user takes precedence, and 0 means any. A compute capability of 0 also means any. Providers that do not report these
 * values still receive the offer.
 * @param quantization the served model's quantization method, if any
 */
export function withCuda(gpus: GpuRequest, need: CudaNeed | undefined, quantization = ''): GpuRequest {
  if (need === undefined) return gpus
  const { driver, codeFrom, codeBelow, ptx } = need
  const added: Partial<GpuRequest> = {
    ...(gpus.minDriver === undefined ? { minDriver: driver, driverIfKnown: true } : {}),
    ...(gpus.minCompute === '0' || codeFrom === undefined ? {} : { codeFrom }),
    ...(gpus.minCompute === '0' || codeBelow === undefined ? {} : { codeBelow })
  }
  if (ptx !== undefined && gpus.minDriver === undefined && gpus.minCuda === undefined)
    added.ptx = { driver: ptx.driver, compute: /awq|gptq/i.test(quantization) ? ptx.marlinCompute : ptx.compute }
  return Object.keys(added).length === 0 ? gpus : { ...gpus, ...added }
}

/** Whether the job leaves the driver to its packages, and these may turn out to include the vLLM that has PTX. */
export function mayNeedPtx({ minDriver, minCuda }: GpuRequest, need: CudaNeed | undefined): boolean {
  return minDriver === undefined && minCuda === undefined && (need === undefined || isAtLeast(need.cuda, '13'))
}
