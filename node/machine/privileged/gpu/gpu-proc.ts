/**
 * What a sandbox sees in /proc/driver of NVIDIA's driver: its version and parameters, and the GPUs and MIG slices of the
 * lease. The GPUs of others are left out.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { GpuDevice } from '../verbs.ts'
import { namesIn, readText } from '../host/read.ts'

const FOLDER = '/proc/driver'
const GPUS = `${FOLDER}/nvidia/gpus`

/** Files that are the same for all jobs. None of them names a GPU. */
const SHARED_FILES = [
  'nvidia/version',
  'nvidia/registry',
  'nvidia-caps/mig-minors',
  'nvidia-caps/sys-minors',
  'nvidia-nvlink/permissions',
  'nvidia-nvswitch/permissions'
]

/**
 * Arguments of bwrap for /proc/driver. Without NVIDIA's driver there are none.
 * @param copy a folder to make for the job, which becomes its /proc/driver
 */
export function procArguments(gpus: readonly GpuDevice[], copy: string): string[] {
  const parameters = readText(`${FOLDER}/nvidia/params`)
  if (parameters === '') return []
  rmSync(copy, { recursive: true, force: true })
  // The job's user has to read the copy, whatever the umask of this process is.
  const umask = process.umask(0o022)
  try {
    return ['--ro-bind', copy, FOLDER, ...copyFiles(gpus, copy, parameters)]
  } finally {
    process.umask(umask)
  }
}

/** Fills the copy. Returns arguments of bwrap for files that cannot be copied. */
function copyFiles(gpus: readonly GpuDevice[], copy: string, parameters: string): string[] {
  // CUDA tries to correct the mode of a device node if it is not as the driver's parameters say, and gives up if it
  // cannot. With this parameter it takes the nodes as they are.
  write(join(copy, 'nvidia/params'), parameters.replace(/^(ModifyDeviceFiles): 1$/m, '$1: 0'))
  const addresses = gpus.flatMap(({ minor }) => gpuAddress(minor) ?? [])
  for (const name of [...SHARED_FILES, ...addresses.map((address) => `nvidia/gpus/${address}/information`)]) {
    const file = join(FOLDER, name)
    if (existsSync(file)) write(join(copy, name), readText(file))
  }
  // Drivers may be told to grant a slice to those who open these very files, so a copy would not do.
  const slices = gpus.flatMap(({ migCapabilityPaths = [] }) => migCapabilityPaths.flatMap(fileOfNode))
  for (const file of slices) write(join(copy, file.slice(FOLDER.length)), '')
  return slices.flatMap((file) => ['--ro-bind', file, file])
}

/** The PCI address of the GPU with this device minor. Undefined if the driver does not list it. */
export function gpuAddress(minor: number): string | undefined {
  return namesIn(GPUS).find((address) => parseMinor(readText(join(GPUS, address, 'information'))) === minor)
}

/** Reads the number of a GPU's device node from its file `information`. */
export function parseMinor(information: string): number | undefined {
  const match = /^Device Minor:\s+([0-9]+)$/m.exec(information)
  return match === null ? undefined : Number(match[1])
}

function fileOfNode(path: string): string[] {
  const file = capabilityFile(Number(/([0-9]+)$/.exec(path)?.[1]))
  return file === undefined ? [] : [file]
}

/** The file in /proc that stands for a MIG capability, by the minor number of its device node. */
export function capabilityFile(minor: number): string | undefined {
  return findCapability(readText(`${FOLDER}/nvidia-caps/mig-minors`), minor)
}

/** Looks a capability up in `mig-minors`, whose lines look like `gpu0/gi1/ci0/access 13`. */
export function findCapability(minors: string, minor: number): string | undefined {
  const match = new RegExp(`^(gpu[0-9]+)/(gi[0-9]+(?:/ci[0-9]+)?/access) ${minor}$`, 'm').exec(minors)
  return match === null ? undefined : `${FOLDER}/nvidia/capabilities/${match[1]}/mig/${match[2]}`
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o755 })
  writeFileSync(path, text, { mode: 0o444 })
}
