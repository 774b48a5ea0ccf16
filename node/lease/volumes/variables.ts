import { given } from '../../core/given.ts'
import { Inside } from '../sandbox/spec.ts'

type Variables = Record<string, string>

/**
 * Two caches recognize their inputs by path and mtime, and would mix up projects, which all lie at /work. A build is also
 * newer than an edit that was made while its job started, and a killed build leaves a lock that blocks all later ones.
 */
export function cacheVariables(cacheDir: string, project: string, env: Readonly<Variables>): Variables {
  const { XDG_CACHE_HOME: caches = cacheDir, HF_HOME: hub = `${caches}/huggingface` } = env
  const { HF_DATASETS_CACHE: datasets, TORCH_EXTENSIONS_DIR: extensions } = env
  // Many images set these variables to their defaults.
  const isKept = (path: string): boolean => `${path}/`.startsWith(`${cacheDir}/`)
  return given({
    HF_DATASETS_CACHE: datasets === undefined && isKept(hub) ? `${hub}/datasets/${project}` : undefined,
    TORCH_EXTENSIONS_DIR: extensions === undefined && isKept(caches) ? `${Inside.ray}/.torch_extensions` : undefined
  })
}
