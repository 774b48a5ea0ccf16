import { Feature } from '../../../protocol/fit/features.ts'
import { JOB_API_URL } from './spec.ts'

/** The provider's read-only package index. It is available once the job API is open. */
export const PACKAGE_INDEX_URL: string = `${JOB_API_URL}/pypi/simple/`

/** A download can queue behind others on a slow link. The node has its own idle timeout for the upstream index. */
const TIMEOUT_S = '120'

/** The variables with which pip and uv in a sandbox use that index. */
export function indexVariables(url: string = PACKAGE_INDEX_URL): Record<string, string> {
  return {
    PIP_INDEX_URL: url,
    PIP_DEFAULT_TIMEOUT: TIMEOUT_S,
    PIP_DISABLE_PIP_VERSION_CHECK: '1',
    UV_DEFAULT_INDEX: url,
    UV_HTTP_TIMEOUT: TIMEOUT_S
  }
}

/**
 * Whether the index stays open while the program runs. Task files install packages anywhere, and their commands name
 * the index. A Slurm array runs its command inside a map's worker.
 */
export function installsInProgram(
  job: { command?: string[] | undefined; features?: string[] | undefined } = {}
): boolean {
  const { command = [], features = [] } = job
  return features.includes(Feature.slurm) || command.some((word) => word.includes(PACKAGE_INDEX_URL))
}
