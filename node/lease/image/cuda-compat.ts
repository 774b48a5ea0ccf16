/** CUDA's forward compatibility: an image's own, newer `libcuda` runs on the older kernel driver of a data center GPU. */
import { hasCompatFor, meetsMinVersion } from '../../../protocol/fit/nvidia.ts'
import type { GpuRequest } from '../../../protocol/messages/messages.ts'
import { cudaVersionOf } from '../../machine/gpu/cuda-versions.ts'
import { ImageUseError, ImageUseErrorCode } from './errors.ts'
import { realPathIn, statIn } from './layer-files.ts'

/** The locations of these libraries in NVIDIA's base images and in NGC images. */
const COMPAT_DIRS = ['/usr/local/cuda/compat', '/usr/local/cuda/compat/lib.real']

/**
 * Returns the image directory whose CUDA libraries replace the host's, or undefined if this driver needs none.
 * @param layers the layers' host directories, topmost first
 * @throws ImageUseError failed if the image lacks the libraries, so that the job moves to another provider
 */
export function compatFolder(layers: readonly string[], gpus: GpuRequest | undefined, driver = ''): string | undefined {
  const cuda = cudaVersionOf(driver)
  if (gpus === undefined || !hasCompatFor(driver, gpus) || meetsMinVersion(cuda, gpus.minCuda)) return undefined
  const found = COMPAT_DIRS.find(
    (folder) => statIn(layers, realPathIn(layers, `${folder}/libcuda.so.1`))?.isFile() === true
  )
  // Without these libraries, the image still runs if the driver supports the same major CUDA version.
  if (found !== undefined || meetsMinVersion(cuda, gpus.minCuda?.split('.')[0])) return found
  throw new ImageUseError(
    ImageUseErrorCode.failed,
    `the image has no CUDA forward compatibility libraries, which driver ${driver} needs: add --min-cuda ${gpus.minCuda}`
  )
}
