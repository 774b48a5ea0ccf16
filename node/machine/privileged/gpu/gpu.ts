/**
 * Gives a sandbox its leased GPUs: their device nodes, the driver's libraries and manifests, and what programs read of them in /sys and
 * /proc. Other GPUs have no device node in the sandbox, and a job cannot make one, because it has no CAP_MKNOD. If the
 * host has a devices controller (cgroup v1), a job could not open one either.
 */
import { join } from 'node:path'
import { PrivilegedError } from '../error.ts'
import { libraryArguments } from './gpu-libraries.ts'
import { manifestArguments } from './gpu-manifests.ts'
import { deviceNumber, isRenderNode, prepareNodes } from './gpu-nodes.ts'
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
  /** The groups in which the job's user has to be, so that it can open the nodes. */
  groups: number[]
}

/**
 * Works out what leased GPUs need, and makes device nodes that are missing. Rejects with `gpu-missing` if a sandbox
 * cannot have one of them.
 * @param folder the job's own folder, for generated files
 */
export async function gpuAccess(gpus: readonly GpuDevice[], folder: string): Promise<GpuAccess> {
  if (gpus.length === 0) return { args: [], devices: [], groups: [] }
  const { paths, groups } = await prepareNodes(gpus)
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

/** Makes the device nodes of a GPU. Returns why no sandbox can have it, or undefined if one can. */
export async function gpuProblem(gpu: GpuDevice): Promise<string | undefined> {
  try {
    await prepareNodes([gpu])
    return undefined
  } catch (error) {
    if (error instanceof PrivilegedError) return error.message
    throw error
  }
}
