/** Collects the cache key inputs of a setup script or source build, other than its own files. */
import { stat } from 'node:fs/promises'
import { release } from 'node:os'
import { needsOtherRay } from '../../../../../protocol/fit/features.ts'
import type { LeaseContext } from '../context.ts'
import type { LeaseWorkOptions } from '../parts.ts'
import { Reserved } from '../../private-fields.ts'

/** Variables that differ for every job. They are left out of cache keys, or nothing could ever be reused. */
export const PER_JOB_VARIABLES: string[] = [
  'SWARM_JOB',
  'SWARM_TRACE',
  'SWARM_NOTE',
  'SWARM_NOTEBOOK_TOKEN',
  'TORCH_ELASTIC_SHUTDOWN_TIMEOUT',
  Reserved.marksStderr
]
/** An upgrade of the host's programs or libraries changes one of these. */
const SYSTEM_FILES = ['/etc/ld.so.cache', '/usr/bin', '/usr/local/bin']

/** Changes when the host's kernel, programs or libraries are upgraded. */
export async function hostSystemVersion(): Promise<string> {
  const mtimeOf = async (path: string): Promise<unknown> => (await stat(path).catch(() => undefined))?.mtimeMs
  return JSON.stringify([process.arch, release(), await Promise.all(SYSTEM_FILES.map(mtimeOf))])
}

/**
 * @param system from `hostSystemVersion`
 * @param project a digest to use instead of the requirements file's
 */
export async function buildInputs(
  { info, effect, layers }: Pick<LeaseContext, 'info' | 'effect'> & Pick<LeaseWorkOptions, 'layers'>,
  system: string,
  variables: Record<string, string>,
  project?: string
): Promise<object> {
  const { image, packages, requirements, indexes, versions } = info() ?? {}
  return {
    egress: effect.egress,
    withoutRay: effect.withoutRay,
    python: effect.python,
    ...(needsOtherRay(info() ?? {}) && { otherRay: true }),
    variables: Object.entries(variables).toSorted(([a], [b]) => (a < b ? -1 : 1)),
    environment: [project ?? requirements?.sha256, image?.manifest.sha256, packages?.manifest.sha256],
    indexes: (await layers?.indexAccess(indexes).settings())?.env,
    units: effect.units.map(({ model, vramMib, cpus }) => [model, vramMib, cpus]),
    versions: [versions?.swarm, versions?.python, versions?.ray, versions?.driver],
    system
  }
}
