import { omitUndefined } from '../../core/given.ts'
import { isWithin } from '../../machine/privileged/host/within.ts'
import { SandboxPaths } from '../sandbox/spec.ts'

type Variables = Record<string, string>

/**
 * Keeps two caches from being shared through the cache volume. Both identify inputs by path and mtime, and would
 * confuse different projects, since all are mounted at /work. Hugging Face datasets get a directory per project. Torch
 * extensions are not cached at all: a build can be newer than an edit made while its job was starting, and a killed
 * build leaves a lock that blocks later ones.
 */
export function cacheVariables(cacheDir: string, project: string, env: Readonly<Variables>): Variables {
  const { XDG_CACHE_HOME: caches = cacheDir, HF_HOME: hub = `${caches}/huggingface` } = env
  const { HF_DATASETS_CACHE: datasets, TORCH_EXTENSIONS_DIR: extensions } = env
  // Many images set these variables to their defaults.
  const isInCacheVolume = (path: string): boolean => isWithin(path, cacheDir)
  return omitUndefined({
    HF_DATASETS_CACHE: datasets === undefined && isInCacheVolume(hub) ? `${hub}/datasets/${project}` : undefined,
    TORCH_EXTENSIONS_DIR:
      extensions === undefined && isInCacheVolume(caches) ? `${SandboxPaths.ray}/.torch_extensions` : undefined
  })
}
