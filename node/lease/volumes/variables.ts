/** A job's volumes are sent with its variables, so that only its members see them. Its processes do not get this one. */
import * as z from 'zod'
import type { JobVolume } from '../../../protocol/market/volumes.ts'
import { given } from '../../core/given.ts'
import { Inside } from '../sandbox/spec.ts'
import { MAX_JOB_VOLUMES, VOLUME_NAME } from './spec.ts'

const VARIABLE = 'SWARM_VOLUMES'
const Volumes = z
  .array(
    z.object({
      name: z.string().regex(VOLUME_NAME),
      path: z.string().max(2048),
      defaultFor: z.hex().optional()
    })
  )
  .max(MAX_JOB_VOLUMES + 1)

type Variables = Record<string, string>

export function withVolumes({ [VARIABLE]: _, ...env }: Variables, volumes: readonly JobVolume[]): Variables {
  return volumes.length === 0 ? env : { ...env, [VARIABLE]: JSON.stringify(volumes) }
}

export function volumesIn(env: Variables): JobVolume[] {
  return Volumes.parse(JSON.parse(env[VARIABLE] ?? '[]'))
}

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
