/** The syntax of `--volume`. Requesters and providers both check it. */
import { posix } from 'node:path'
import type { JobVolume } from '../../../protocol/market/volumes.ts'
import { pathsOverlap } from '../../machine/privileged/host/within.ts'

export const NO_DEFAULT_VOLUME = 'none'
export const DEFAULT_VOLUME = { name: 'home-cache', path: '~/.cache' } as const
export const MAX_JOB_VOLUMES = 16
/**
 * Jobs with restricted datasets, which only certain providers may receive, get separate volumes whose names end with a
 * digest.
 */
export const VOLUME_NAME: RegExp = /^[A-Za-z0-9][\w.-]{0,31}(@[0-9a-f]{8})?$/

/** Paths that cannot be mount points: the sandbox's system directories, and Swarm's files in the home directory. */
const RESERVED_PATH =
  /^\/((bin|changes|data|dev|env|env-changes|etc|image|image-changes|layer|lib|lib64|proc|runtime|sbin|sent|ssh|swarm|sys|usr|ray\/(output|t|token))(\/|$)|(ray|run|tmp|var|work)?$)/

/** Whether a volume has this name, with or without a digest. */
export function isVariantOf(volume: string, name: string): boolean {
  return `${volume}@`.startsWith(`${name}@`)
}

export function parseVolumes(specs: string | readonly string[] = []): JobVolume[] {
  return [...new Set([specs].flat())]
    .filter((text) => text !== NO_DEFAULT_VOLUME)
    .map((text) => ({ name: text.slice(0, text.indexOf(':')), path: text.slice(text.indexOf(':') + 1) }))
}

export function withoutDefaultVolume({ volume = [] }: { volume?: string | string[] | undefined }): string[] {
  return [volume, NO_DEFAULT_VOLUME].flat()
}

export function mountPath(path: string, home = '/ray', cwd = '/work'): string {
  return posix.resolve(cwd, /^~(\/|$)/.test(path) ? home + path.slice(1) : path)
}

/** Validates a job's volumes. Returns the problem and a suggested fix, or undefined if they are valid. */
export function volumesProblem(
  volumes: readonly JobVolume[],
  resolve: (path: string) => string = mountPath
): [problem: string, next: string] | undefined {
  if (volumes.length > MAX_JOB_VOLUMES)
    return [`a job can have at most ${MAX_JOB_VOLUMES} volumes`, 'use subdirectories of one']
  for (const [at, { name, path }] of volumes.entries()) {
    // The project or the home directory may lie below /data.
    const isInOwnData = resolve(path).startsWith('/data/') && !/^(\/|\.\.)/.test(posix.normalize(path))
    if (RESERVED_PATH.test(resolve(path)) && !isInOwnData)
      return [
        `volume ${name} cannot be mounted at ${path}, which the sandbox uses`,
        `choose a path like /mnt/${name}, ~/${name} or ./${name}`
      ]
    const other = volumes
      .slice(0, at)
      .find((one) => one.name === name || pathsOverlap(resolve(one.path), resolve(path)))
    if (other !== undefined)
      return [`volumes ${other.name}:${other.path} and ${name}:${path} overlap`, 'give each its own name and directory']
  }
  return undefined
}
