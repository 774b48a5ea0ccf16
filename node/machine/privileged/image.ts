/**
 * The root folder of a container image in a sandbox. The sandbox itself keeps the host's system files, with which Swarm's own
 * programs run. Programs of the image get this folder as their root, and what the sandbox has at the same places.
 */
import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { driverLibraries, librariesByName } from './gpu/gpu-libraries.ts'
import { imageManifests } from './gpu/gpu-manifests.ts'
import { IMAGE_CHANGES } from './mounts/attach.ts'
import type { ImageSpec, SandboxSpec } from './verbs.ts'

/** CUDA images look for the driver here. */
export const DRIVER_FOLDER = '/usr/local/nvidia/lib64'
/** The driver's other files: the path of each in an image, and where hosts have it. `nvoptix.bin` is OptiX's denoiser. */
const DRIVER_FILES = {
  '/usr/bin/nvidia-smi': ['/usr/bin/nvidia-smi', '/usr/lib/wsl/lib/nvidia-smi', '/usr/local/nvidia/bin/nvidia-smi'],
  '/usr/share/nvidia/nvoptix.bin': ['/usr/share/nvidia/nvoptix.bin', '/usr/local/share/nvidia/nvoptix.bin']
}

/** Stands for the number of the job's user in files for an image, since nobody knows it before there is a sandbox. */
export const OWN_ID = '{uid}'

const FOLDERS = ['/proc', '/dev', '/sys', '/work', '/sent', '/changes', '/ray', IMAGE_CHANGES]
/** What the image says of names and addresses was true on another machine. */
const FILES = ['/etc/hosts', '/etc/hostname', '/etc/resolv.conf']

/** What an image's root folder has of its sandbox: the path there, that in the image, and whether it is a folder. */
type SharedPlace = [source: string, target: string, isFolder: boolean]

/** What the root folder of an image has of its sandbox. */
export async function sharedPlaces(
  { gpus, binds = [] }: Pick<SandboxSpec, 'gpus' | 'binds'>,
  kept: ImageSpec['kept'] = {}
): Promise<SharedPlace[]> {
  const folders = [...FOLDERS, ...binds.map(({ inside }) => inside)].flatMap((path): SharedPlace[] => {
    const real = kept[path]
    if (real === undefined) return [[path, path, true]]
    return entriesOf(path, binds).map(([name, isFolder]) => [join(path, name), join(real, name), isFolder])
  })
  return [
    ...folders,
    ...FILES.map((path): SharedPlace => [path, path, false]),
    ...(hasNvidia(gpus) ? await driverPlaces() : [])
  ]
}

/** The files that the root folder of an image gets for its GPUs, as texts by their paths. */
export function driverTexts({ gpus }: Pick<SandboxSpec, 'gpus'>): Record<string, string> {
  return hasNvidia(gpus) ? imageManifests() : {}
}

function hasNvidia(gpus: SandboxSpec['gpus']): boolean {
  return gpus.some(({ driver }) => driver !== 'amd')
}

async function driverPlaces(): Promise<SharedPlace[]> {
  const { libraries } = await driverLibraries()
  return [
    ...[...librariesByName(libraries)].map(([name, path]): SharedPlace => [path, `${DRIVER_FOLDER}/${name}`, false]),
    ...Object.entries(DRIVER_FILES).flatMap(([target, sources]): SharedPlace[] => {
      const source = sources.find((path) => existsSync(path))
      return source === undefined ? [] : [[source, target, false]]
    })
  ]
}

/** What programs of an image need from a folder of the sandbox: each name, and whether it is a folder. */
function entriesOf(path: string, binds: NonNullable<SandboxSpec['binds']>): Array<[string, boolean]> {
  if (path === '/ray') return [['output', true]]
  const { hostDir } = binds.find(({ inside }) => inside === path) ?? {}
  const entries = hostDir === undefined ? [] : readdirSync(hostDir, { withFileTypes: true })
  return entries.map((entry) => [entry.name, entry.isDirectory()])
}

/**
 * The layers as an overlay takes them. Many images have a layer twice, and the kernel takes it once. The higher one counts,
 * since it hides all of the lower one.
 */
export function highestFirst(layers: readonly string[]): string[] {
  return [...new Set(layers.toReversed())]
}
