/**
 * The root filesystem of a container image in a sandbox. The sandbox itself keeps the host's system files, which
 * Swarm's own programs use. The image's programs get this folder as their root, with some sandbox paths bind-mounted
 * into it.
 */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { driverLibraries, librariesByName } from './gpu/gpu-libraries.ts'
import { imageManifests } from './gpu/gpu-manifests.ts'
import { IMAGE_CHANGES } from './mounts/attach.ts'
import type { ImageSpec, SandboxSpec } from './verbs.ts'

/** CUDA images look for the driver here. */
export const DRIVER_FOLDER = '/usr/local/nvidia/lib64'
/**
 * The driver's other files: each path in an image, mapped to its possible host paths. `nvoptix.bin` is OptiX's
 * denoiser.
 */
const DRIVER_FILES = {
  '/usr/bin/nvidia-smi': ['/usr/bin/nvidia-smi', '/usr/lib/wsl/lib/nvidia-smi', '/usr/local/nvidia/bin/nvidia-smi'],
  '/usr/share/nvidia/nvoptix.bin': ['/usr/share/nvidia/nvoptix.bin', '/usr/local/share/nvidia/nvoptix.bin']
}

/** In WSL, `libcuda.so.1` is only a loader. It opens the driver itself below this path, which Windows tells it. */
const WSL_DRIVER_STORE = '/usr/lib/wsl/drivers'

/** Placeholder for the job's uid in files for an image. The uid is not known until the sandbox exists. */
export const UID_PLACEHOLDER = '{uid}'

const SHARED_FOLDERS = ['/proc', '/dev', '/sys', '/work', '/sent', '/changes', '/ray', IMAGE_CHANGES]
/** The image's own versions of these files describe another machine's network. */
const NETWORK_FILES = ['/etc/hosts', '/etc/hostname', '/etc/resolv.conf']

/** A bind mount from the sandbox (`source`) into the image's root (`target`). */
type SharedMount = [source: string, target: string, isFolder: boolean]

/**
 * The bind mounts from a sandbox into its image's root.
 * @param kept sandbox folders that collide with files of the image, each mapped to its real path in the image. Their
 * entries are mounted one by one, so that the image's files stay visible.
 */
export async function sharedMounts(
  { gpus, binds = [] }: Pick<SandboxSpec, 'gpus' | 'binds'>,
  kept: ImageSpec['kept'] = {}
): Promise<SharedMount[]> {
  const folders = [...SHARED_FOLDERS, ...binds.map(({ inside }) => inside)].flatMap((path): SharedMount[] => {
    const targetDir = kept[path]
    if (targetDir === undefined) return [[path, path, true]]
    return neededEntriesOf(path, binds).map(([name, isFolder]) => [join(path, name), join(targetDir, name), isFolder])
  })
  return [
    ...folders,
    ...NETWORK_FILES.map((path): SharedMount => [path, path, false]),
    ...(hasNvidia(gpus) ? await driverMounts(gpus) : [])
  ]
}

/** Contents of the GPU driver manifests to write into an image's root, keyed by path. */
export function driverManifests({ gpus }: Pick<SandboxSpec, 'gpus'>): Record<string, string> {
  return hasNvidia(gpus) ? imageManifests() : {}
}

function hasNvidia(gpus: SandboxSpec['gpus']): boolean {
  return gpus.some(({ driver }) => driver !== 'amd')
}

async function driverMounts(gpus: SandboxSpec['gpus']): Promise<SharedMount[]> {
  const { libraries } = await driverLibraries()
  const stores = gpus.some(({ driver }) => driver === 'wsl') ? [WSL_DRIVER_STORE].filter(existsSync) : []
  return [
    ...stores.map((path): SharedMount => [path, path, true]),
    ...[...librariesByName(libraries)].map(([name, path]): SharedMount => [path, `${DRIVER_FOLDER}/${name}`, false]),
    ...Object.entries(DRIVER_FILES).flatMap(([target, sources]): SharedMount[] => {
      const source = sources.find((path) => existsSync(path))
      return source === undefined ? [] : [[source, target, false]]
    })
  ]
}

/** The entries of a sandbox folder that an image's programs need: each name, and whether it is a folder. */
function neededEntriesOf(path: string, binds: NonNullable<SandboxSpec['binds']>): Array<[string, boolean]> {
  if (path === '/ray') return [['output', true]]
  const { hostDir } = binds.find(({ inside }) => inside === path) ?? {}
  const entries = hostDir === undefined ? [] : readdirSync(hostDir, { withFileTypes: true })
  return entries.map((entry) => [entry.name, entry.isDirectory()])
}

/**
 * Orders layers for overlayfs, topmost first. Many images repeat a layer, but the kernel accepts it only once. The
 * higher copy is kept, since it hides the lower one completely.
 */
export function highestFirst(layers: readonly string[]): string[] {
  return [...new Set(layers.toReversed())]
}
