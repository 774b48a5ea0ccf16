/**
 * The root folder of a container image in a sandbox. The sandbox itself keeps the host's system files, with which Swarm's own
 * programs run. Programs of the image get this folder as their root, and what the sandbox has at the same places.
 */
import { existsSync, readdirSync } from 'node:fs'
import { basename, join } from 'node:path'
import { driverLibraries } from './gpu/gpu-libraries.ts'
import { IMAGE_CHANGES } from './mounts/attach.ts'
import type { ImageSpec, SandboxSpec } from './verbs.ts'

/** CUDA images look for the driver here. */
export const DRIVER_FOLDER = '/usr/local/nvidia/lib64'
const DRIVER_TOOL = '/usr/bin/nvidia-smi'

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
  const isNvidia = gpus.some(({ driver }) => driver !== 'amd')
  const { libraries } = isNvidia ? await driverLibraries() : { libraries: [] }
  const byName = new Map(libraries.map((path) => [basename(path), path]))
  return [
    ...folders,
    ...FILES.map((path): SharedPlace => [path, path, false]),
    ...[...byName].map(([name, path]): SharedPlace => [path, `${DRIVER_FOLDER}/${name}`, false]),
    ...(isNvidia && existsSync(DRIVER_TOOL) ? [[DRIVER_TOOL, DRIVER_TOOL, false] satisfies SharedPlace] : [])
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
