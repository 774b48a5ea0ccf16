/**
 * Which CUDA version the packages of a requirements file are built for, and which NVIDIA driver and GPUs that needs. Only what
 * the file says counts: nothing is concluded from a package whose version is still open.
 */
import { hasCodeFor, isAtLeast, isVersion, reaches } from '../../../../protocol/fit/nvidia.ts'
import type { GpuRequest } from '../../../../protocol/messages/messages.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import type { Requirement } from './requirements.ts'

/** What a file says about CUDA. */
export interface CudaNeed {
  /** The package that says it, as a person knows it: `torch 2.13.0`. */
  by: string
  /** The version of CUDA, such as `13` or `12.8`. */
  cuda: string
  /** The oldest driver that runs it, such as `580`. */
  driver: string
  /** For which compute capabilities there is code: from this one on, and below the other one. */
  codeFrom?: string
  codeBelow?: string
}

/**
 * The oldest drivers for each major version of CUDA, by its table of minor version compatibility: a program that is built
 * for CUDA 12.8 also runs with the driver of CUDA 12.0.
 */
const DRIVERS: Readonly<Record<string, string>> = Object.freeze({ 11: '450', 12: '525', 13: '580' })

/** The first version of torch whose wheels on PyPI are built for each version of CUDA, the newest first. */
const TORCH_OF_PYPI: ReadonlyArray<readonly [torch: string, cuda: string]> = [
  // Nobody knows yet for which one later versions are built.
  ['2.16', ''],
  ['2.11', '13'],
  ['2.8', '12.8'],
  ['2.7', '12.6'],
  ['2.1', '12.1'],
  ['2.0', '11.7']
]

/**
 * For which compute capabilities a build has code. CUDA 13 knows no GPU below 7.5. Wheels of torch have code for no others than
 * those in its release matrix, so that an RTX 50 or B200 needs a build for CUDA 12.8 or newer. Other packages for CUDA 12 compile
 * for GPUs that they do not know.
 */
function codeOf({ name, version }: CudaPackage, cuda: string): Pick<CudaNeed, 'codeFrom' | 'codeBelow'> {
  if (isAtLeast(cuda, '13')) return { codeFrom: '7.5' }
  if (name !== 'torch' || !cuda.includes('.')) return {}
  if (!isAtLeast(cuda, '12.8')) return { codeBelow: isAtLeast(cuda, '11.8') ? '10.0' : '9.0' }
  const [release = ''] = version.split('+')
  return { codeFrom: isVersion(release) && isAtLeast(release, '2.11') ? '7.5' : '7.0' }
}

/** Packages whose own version is that of CUDA. */
const RUNTIMES: readonly string[] = ['nvidia-cuda-runtime', 'cuda-toolkit']

/** A marker that leaves out Linux, on which all providers run. */
const NOT_LINUX = /(sys_platform|platform_system)\s*(==\s*['"](?!linux)|!=\s*['"]linux)/i

/** A line of a requirements file, or an entry of a lock. */
export type CudaPackage = Pick<Requirement, 'name' | 'version'> & { text?: string; marker?: string }

/**
 * The highest CUDA version that the packages are built for, or undefined if they do not say any.
 * @param ofIndex the CUDA version of the index that torch comes from. Default: it comes from PyPI.
 */
export function cudaNeed(
  packages: ReadonlyArray<CudaPackage & { isConstraint?: true }>,
  ofIndex?: string
): CudaNeed | undefined {
  // A constraint only counts if the file asks for its package.
  const wanted = new Set(packages.filter(({ isConstraint }) => isConstraint !== true).map(({ name }) => name))
  const needs = packages.flatMap((row) => {
    const { name, version, text = '', marker = text.split(';')[1] ?? '' } = row
    if (!wanted.has(name) || NOT_LINUX.test(marker)) return []
    const cuda = cudaOf({ name, version, text }, ofIndex)
    const driver = DRIVERS[cuda.split('.')[0] ?? '']
    return driver === undefined ? [] : [{ by: `${name} ${version}`.trim(), cuda, driver, ...codeOf(row, cuda) }]
  })
  // Of a whole lock, people know torch best.
  const rank = ({ by, cuda }: CudaNeed): number => Number.parseInt(cuda, 10) + (by.startsWith('torch ') ? 0.5 : 0)
  return needs.toSorted((a, b) => rank(b) - rank(a))[0]
}

/** The version of CUDA that a package is built for, or '' if its name and version do not tell. */
function cudaOf({ name, version, text = '' }: CudaPackage, ofIndex: string | undefined): string {
  const [, local] = version.split('+')
  // torch==2.13.0+cu130, and 2.13.0+cpu for a build without CUDA
  if (local !== undefined) return cudaOfBuild(local)
  // nvidia-cublas-cu12, cupy-cuda12x, jax[cuda12]
  const named = /^nvidia-.+-cu(\d\d)$|^cupy-cuda(\d\d)x$/.exec(name) ?? /^[^;]*\[[^\]]*\bcuda(\d\d)\b/.exec(text)
  if (named !== null) return named[1] ?? named[2] ?? ''
  if (RUNTIMES.includes(name)) return /^\d+(\.\d+)?/.exec(version)?.[0] ?? ''
  if (name !== 'torch') return ''
  if (ofIndex !== undefined) return ofIndex
  return version === '' ? '' : (TORCH_OF_PYPI.find(([first]) => isAtLeast(version, first))?.[1] ?? '')
}

/** `cu128` gives `12.8`. Empty for a build without CUDA. */
export function cudaOfBuild(build: string): string {
  const [, major, minor] = /^cu(\d\d)(\d)$/.exec(build) ?? []
  return major === undefined ? '' : `${major}.${minor}`
}

/** What a provider has. Empty: not known. */
export interface Gpus {
  driver: string
  /** The compute capabilities of the job's GPUs. */
  compute: readonly string[]
}

/**
 * Checks the packages of a lock, whose versions the requirements file may have left open.
 * @param gpus what the job asks for. Nothing is checked without GPUs, or if the user has said that any driver or any GPU will do
 * @throws LayerError failed, so that the job goes on with another provider
 */
export function checkGpus(
  packages: readonly CudaPackage[],
  gpus: GpuRequest | undefined,
  { driver, compute }: Gpus
): void {
  // Without CUDA's runtime beside it, torch is a build for CPUs, as an owner's mirror may have it.
  const hasRuntime = packages.some(({ name }) => /^(nvidia-cuda-runtime|cuda-toolkit)/.test(name))
  const need = cudaNeed(packages, hasRuntime ? undefined : '')
  if (need === undefined || gpus === undefined) return
  const fail = (part: Partial<GpuRequest>, have: string): never => {
    throw new LayerError(LayerErrorCode.failed, `${cudaReason(need, part)}; this provider has ${have}`)
  }
  if (gpus.minDriver !== '0' && driver !== '' && !reaches(driver, need.driver)) fail({ driverIfKnown: true }, driver)
  const other = compute.find((each) => !hasCodeFor(each, need))
  if (gpus.minCompute !== '0' && other !== undefined) fail(need, other)
}

/**
 * Why a job needs this driver or GPU, for people: `torch 2.13.0 is built for CUDA 13, which needs driver 580 or newer and
 * compute capability 7.5 or higher`.
 * @param asked only what follows from the packages in these GPUs is named
 */
export function cudaReason({ by, cuda, driver }: CudaNeed, asked: Partial<GpuRequest>): string {
  const { driverIfKnown, codeFrom = '', codeBelow = '' } = asked
  const parts = [
    ...(driverIfKnown === true ? [`driver ${driver} or newer`] : []),
    ...(codeFrom === '' ? [] : [`compute capability ${codeFrom} or higher`]),
    ...(codeBelow === '' ? [] : [`a compute capability below ${codeBelow}`])
  ]
  return `${by} is built for CUDA ${cuda}, which needs ${parts.join(' and ')}`
}

/**
 * The GPUs that a job asks for, with the driver and compute capability that its packages need. A driver that the user names
 * replaces it, also 0, which stands for any. So does a compute capability of 0. Providers that do not say what they have are
 * still asked.
 */
export function withCuda(gpus: GpuRequest, need: CudaNeed | undefined): GpuRequest {
  if (need === undefined) return gpus
  const { driver, codeFrom, codeBelow } = need
  const added: Partial<GpuRequest> = {
    ...(gpus.minDriver === undefined ? { minDriver: driver, driverIfKnown: true } : {}),
    ...(gpus.minCompute === '0' || codeFrom === undefined ? {} : { codeFrom }),
    ...(gpus.minCompute === '0' || codeBelow === undefined ? {} : { codeBelow })
  }
  return Object.keys(added).length === 0 ? gpus : { ...gpus, ...added }
}
