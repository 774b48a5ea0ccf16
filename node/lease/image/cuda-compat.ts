/** CUDA's forward compatibility: an image's own, newer `libcuda` runs on the older kernel driver of a data center GPU. */
import { hasCompatFor, reaches } from '../../../protocol/fit/nvidia.ts'
import type { GpuRequest } from '../../../protocol/messages/messages.ts'
import { cudaVersionOf } from '../../machine/gpu/cuda-versions.ts'
import { ImageUseError, ImageUseErrorCode } from './errors.ts'
import { realPathIn, statIn } from './layer-files.ts'

/** Where NVIDIA's base images have these libraries, and where NGC's do. */
const FOLDERS = ['/usr/local/cuda/compat', '/usr/local/cuda/compat/lib.real']

/**
 * The folder of the image whose libraries replace the host's. Undefined if this driver needs none.
 * @param layers host folders of the layers, the highest first
 * @throws ImageUseError failed if the image lacks them, so that the job goes on with another provider
 */
export function compatFolder(layers: readonly string[], gpus: GpuRequest | undefined, driver = ''): string | undefined {
  const cuda = cudaVersionOf(driver)
  if (gpus === undefined || !hasCompatFor(driver, gpus) || reaches(cuda, gpus.minCuda)) return undefined
  const found = FOLDERS.find(
    (folder) => statIn(layers, realPathIn(layers, `${folder}/libcuda.so.1`))?.isFile() === true
  )
  // Without them, a driver of the same major version still runs the image.
  if (found !== undefined || reaches(cuda, gpus.minCuda?.split('.')[0])) return found
  throw new ImageUseError(
    ImageUseErrorCode.failed,
    `the image has no CUDA forward compatibility libraries, which driver ${driver} needs: add --min-cuda ${gpus.minCuda}`
  )
}
