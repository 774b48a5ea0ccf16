/** Which NVIDIA drivers and GPUs can run a container image, according to its metadata. */
import { isAmdClass } from '../../../../protocol/fit/gpu-models.ts'
import { isAtLeast } from '../../../../protocol/fit/nvidia.ts'
import type { GpuRequest } from '../../../../protocol/messages/messages.ts'
import { omitUndefined } from '../../../core/given.ts'
import type { PinnedImage } from '../../../files/images/images.ts'
import { cudaNeed } from '../../../lease/environment/packages/cuda.ts'

type Image = Pick<PinnedImage, 'name' | 'config'>

/**
 * The older driver branches that NGC images support through forward compatibility libraries. Each entry applies from
 * its CUDA version upward. Newest first.
 */
const NGC_DRIVERS: ReadonlyArray<readonly [cuda: string, branches: string]> = [
  ['13.2', '535,570'],
  ['13.0', '535,550,570,575'],
  ['12.9', ''],
  ['12.0', '470']
]

/**
 * Adds the image's GPU requirements to the job's, with the reason if that changes them. A CUDA version set by the user
 * overrides the image's, and 0 accepts any driver and GPU.
 */
export function withImageCuda(gpus: GpuRequest, image: Image): { gpus: GpuRequest; reason?: string } {
  const isAmd = gpus.models.length > 0 && gpus.models.every(isAmdClass)
  const isUnchecked = /^(1|t|true)$/i.test(envValue(image, 'NVIDIA_DISABLE_REQUIRE') ?? '')
  const requireCuda = isUnchecked ? '' : (envValue(image, 'NVIDIA_REQUIRE_CUDA') ?? '')
  const declaredCuda = /\bcuda>=(\d{1,3}\.\d{1,3})\b/.exec(requireCuda)?.[1] ?? ''
  const builtCuda = cudaVersionOf(image) ?? declaredCuda
  if (builtCuda === '' || isAmd || gpus.minCuda === '0') return { gpus }
  // Programs also run with an earlier driver of the same major version, unless the image requires more. NGC's images
  // all declare 9.0.
  const major = `${Number.parseInt(builtCuda, 10)}.0`
  const minCuda = isAtLeast(declaredCuda, major) ? declaredCuda : major
  const added = {
    ...(gpus.minCuda === undefined
      ? omitUndefined({ minCuda, compatDrivers: compatDrivers(image, requireCuda, builtCuda) })
      : {}),
    ...(gpus.minCompute === '0' ? {} : computeCapabilitiesOf(image, builtCuda))
  }
  if (Object.keys(added).length === 0) return { gpus }
  return { gpus: { ...gpus, ...added }, reason: `the image is built for CUDA ${builtCuda}` }
}

/**
 * Returns the CUDA version that an image was built for. PyTorch images set no environment variable for it, so the build
 * arguments and the tag are checked too.
 */
function cudaVersionOf(image: Image): string | undefined {
  const steps = (image.config.history ?? []).map(({ created_by: step = '' }) => step).reverse()
  const found = [
    /^(\d{1,2})\.(\d)\b/.exec(envValue(image, 'CUDA_VERSION') ?? ''),
    ...steps.map((step) => /^(?:ARG|RUN \|\d+(?: \w+=\S*)*?) CUDA_VERSION=(\d\d)\.(\d)\b/.exec(step)),
    /:(?:[\w.-]*[-_])?(?:cuda-?(\d\d)\.|cu(\d\d))(\d)(?!\d)[^/]*$/.exec(image.name)
  ].find((match) => match !== null)
  return found?.slice(1).filter(Boolean).join('.')
}

/**
 * The driver branches with forward compatibility. NVIDIA's base images list them, as in
 * `brand=tesla,driver>=535,driver<536`. NGC images do not.
 */
function compatDrivers(image: Image, requireCuda: string, builtCuda: string): string | undefined {
  const listed = [...requireCuda.matchAll(/\bdriver>=(\d{3}),driver<\d{3}\b/g)].map(([, branch]) => branch)
  if (listed.length > 0) return [...new Set(listed)].slice(0, 16).join(',')
  if (envValue(image, '_CUDA_COMPAT_PATH') === undefined) return undefined
  return NGC_DRIVERS.find(([cuda]) => isAtLeast(builtCuda, cuda))?.[1] || undefined
}

/**
 * The range of compute capabilities that the image was compiled for: at least `codeFrom`, and below `codeBelow`. The
 * torch version counts only for the official PyTorch images, since derived images may have replaced their build of
 * torch.
 */
function computeCapabilitiesOf({ name }: Image, builtCuda: string): Pick<GpuRequest, 'codeFrom' | 'codeBelow'> {
  const torch = /^docker\.io\/pytorch\/pytorch:(\d+\.\d+\.\d+)-/.exec(name)?.[1]
  const cudaPackage =
    torch === undefined ? { name: 'cuda-toolkit', version: builtCuda } : { name: 'torch', version: torch }
  const { codeFrom, codeBelow } = cudaNeed([cudaPackage], builtCuda) ?? {}
  return omitUndefined({ codeFrom, codeBelow })
}

function envValue({ config }: Image, name: string): string | undefined {
  return config.config.Env?.findLast((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1)
}
