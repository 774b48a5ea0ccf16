/**
 * Gives a sandbox its leased GPUs: their device nodes, the driver's libraries and manifests, and their entries in /sys
 * and /proc. Other GPUs have no device node in the sandbox, and a job cannot create one, because it lacks CAP_MKNOD. If
 * the host has a devices controller (cgroup v1), a job could not open one either.
 */
import { join } from 'node:path'
import { PrivilegedError } from '../error.ts'
import { libraryArguments } from './gpu-libraries.ts'
import { manifestArguments } from './gpu-manifests.ts'
import { deviceNumber, isRenderNode, prepareDeviceNodes } from './gpu-nodes.ts'
import { procArguments } from './gpu-proc.ts'
import { sysArguments } from './gpu-sys.ts'
import { bindArguments } from '../system-files.ts'
import type { GpuDevice } from '../verbs.ts'

/** What a sandbox gets for its GPUs. */
export interface GpuAccess {
  /** Arguments of bwrap for device nodes, libraries, /sys and /proc. */
  args: string[]
  /** Device numbers for the devices controller, as `c MAJOR:MINOR`. */
  devices: string[]
  /** The groups that the job's user needs to open the device nodes. */
  groups: number[]
}

/**
 * Determines what the leased GPUs need, and creates missing device nodes. Rejects with `gpu-missing` if one of the GPUs
 * cannot be used in a sandbox.
 * @param folder the job's own folder, for generated files
 */
export async function gpuAccess(gpus: readonly GpuDevice[], folder: string): Promise<GpuAccess> {
  if (gpus.length === 0) return { args: [], devices: [], groups: [] }
  const { paths, groups } = await prepareDeviceNodes(gpus)
  const isAmd = gpus.some(({ driver }) => driver === 'amd')
  const args = [
    ...bindArguments('--dev-bind', paths),
    ...(await libraryArguments(isAmd, join(folder, 'ld.so.cache'))),
    ...(isAmd ? [] : manifestArguments()),
    ...sysArguments(isAmd, paths.some(isRenderNode)),
    ...procArguments(gpus, join(folder, 'driver'))
  ]
  return { args, devices: paths.map(deviceNumber), groups }
}

/** Creates a GPU's device nodes. Returns why sandboxes cannot use the GPU, or undefined if they can. */
export async function gpuProblem(gpu: GpuDevice): Promise<string | undefined> {
  try {
    await prepareDeviceNodes([gpu])
    return undefined
  } catch (error) {
    if (error instanceof PrivilegedError) return error.message
    throw error
  }
}
