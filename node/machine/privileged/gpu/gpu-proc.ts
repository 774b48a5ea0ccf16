/**
 * The sandbox's view of NVIDIA's files in /proc/driver: the driver's version and parameters, and the leased GPUs and
 * MIG slices. Other GPUs are hidden.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { GpuDevice } from '../verbs.ts'
import { namesIn, readText } from '../host/read.ts'

const PROC_DRIVER_DIR = '/proc/driver'
const GPUS_DIR = `${PROC_DRIVER_DIR}/nvidia/gpus`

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
 * bwrap arguments for /proc/driver. Empty without NVIDIA's driver.
 * @param copyDir a folder to create for the job, which becomes its /proc/driver
 */
export function procArguments(gpus: readonly GpuDevice[], copyDir: string): string[] {
  const parameters = readText(`${PROC_DRIVER_DIR}/nvidia/params`)
  if (parameters === '') return []
  rmSync(copyDir, { recursive: true, force: true })
  // The job's user has to read the copy, whatever the umask of this process is.
  const umask = process.umask(0o022)
  try {
    return ['--ro-bind', copyDir, PROC_DRIVER_DIR, ...copyFiles(gpus, copyDir, parameters)]
  } finally {
    process.umask(umask)
  }
}

/** Fills `copyDir`. Returns bwrap arguments for files that cannot be copied. */
function copyFiles(gpus: readonly GpuDevice[], copyDir: string, parameters: string): string[] {
  // CUDA tries to correct the mode of a device node if it is not as the driver's parameters say, and gives up if it
  // cannot. With this parameter it takes the nodes as they are.
  write(join(copyDir, 'nvidia/params'), parameters.replace(/^(ModifyDeviceFiles): 1$/m, '$1: 0'))
  const addresses = gpus.flatMap(({ minor }) => gpuAddress(minor) ?? [])
  for (const name of [...SHARED_FILES, ...addresses.map((address) => `nvidia/gpus/${address}/information`)]) {
    const file = join(PROC_DRIVER_DIR, name)
    if (existsSync(file)) write(join(copyDir, name), readText(file))
  }
  // The driver can be configured to grant a MIG slice to whoever opens these files, so bind the originals instead of
  // copying them.
  const slices = gpus.flatMap(({ migCapabilityPaths = [] }) => migCapabilityPaths.flatMap(capabilityFileOfDevice))
  for (const file of slices) write(join(copyDir, file.slice(PROC_DRIVER_DIR.length)), '')
  return slices.flatMap((file) => ['--ro-bind', file, file])
}

/** The PCI address of the GPU with this device minor. Undefined if the driver does not list it. */
export function gpuAddress(minor: number): string | undefined {
  return namesIn(GPUS_DIR).find((address) => parseMinor(readText(join(GPUS_DIR, address, 'information'))) === minor)
}

/** Reads the number of a GPU's device node from its file `information`. */
export function parseMinor(information: string): number | undefined {
  const match = /^Device Minor:\s+([0-9]+)$/m.exec(information)
  return match === null ? undefined : Number(match[1])
}

function capabilityFileOfDevice(path: string): string[] {
  const file = capabilityFile(Number(/([0-9]+)$/.exec(path)?.[1]))
  return file === undefined ? [] : [file]
}

/** The /proc file of a MIG capability, given the minor number of its device node. */
export function capabilityFile(minor: number): string | undefined {
  return findCapability(readText(`${PROC_DRIVER_DIR}/nvidia-caps/mig-minors`), minor)
}

/** Looks a capability up in `mig-minors`, whose lines look like `gpu0/gi1/ci0/access 13`. */
export function findCapability(minors: string, minor: number): string | undefined {
  const match = new RegExp(`^(gpu[0-9]+)/(gi[0-9]+(?:/ci[0-9]+)?/access) ${minor}$`, 'm').exec(minors)
  return match === null ? undefined : `${PROC_DRIVER_DIR}/nvidia/capabilities/${match[1]}/mig/${match[2]}`
}

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o755 })
  writeFileSync(path, text, { mode: 0o444 })
}
