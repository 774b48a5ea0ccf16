/**
 * Pinned versions of the managed Python environment. All providers use the same Ray version, because Ray rejects nodes
 * with a different one. As Swarm configures it, Ray also requires the same minor Python version.
 */

/** The Ray version of this Swarm release. Providers advertise it, and all members of a job must match. */
export const RAY_VERSION = '2.60.0'

/** The oldest Ray that a job may install. Older releases lack token authentication, which every cluster needs. */
export const OLDEST_RAY = '2.52'

/**
 * numpy is not part of `ray[default]`. Its version is fixed, because each member has to unpickle arrays of the others.
 */
export const NUMPY_VERSION = '2.4.6'

/** The Python that set-up installs on every distribution, so that all providers can share a job. */
export const DEFAULT_PYTHON = '3.11'

/** The oldest Python that is accepted, as [major, minor]. */
export const OLDEST_PYTHON: readonly [number, number] = [3, 11]

/** uv builds the environments of jobs. */
export const UV_VERSION = '0.13.15'

/** The direct dependencies of the managed environment. `scripts/lock-python.ts` resolves the transitive ones. */
export const REQUIREMENTS: readonly string[] = [
  `ray[default]==${RAY_VERSION}`,
  `numpy==${NUMPY_VERSION}`,
  `uv==${UV_VERSION}`
]

/**
 * The name of an environment's folder. It contains everything that decides whether the environment can be reused.
 * @param pythonMinor such as `3.11`
 * @param arch Python's `platform.machine()`, such as `x86_64`
 */
export function environmentKey(pythonMinor: string, arch: string): string {
  return `ray-${RAY_VERSION}-numpy-${NUMPY_VERSION}-py${pythonMinor}-${arch}`
}
