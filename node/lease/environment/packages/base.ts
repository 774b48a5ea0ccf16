/**
 * Reads the base: the packages of the managed environment, the venv with Ray that all jobs share. A job that uses Ray
 * must be compatible with them.
 */
import { queryPython, type PythonEnvironment } from '../python.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { lockedPackage } from './locked.ts'
import { type LockEntry, normalName } from './requirements.ts'

/**
 * Packages that a job may install in any version. A venv comes with old ones, and other packages require newer ones:
 * torch 2.13 needs setuptools 77.
 */
const UNPINNED = new Set(['pip', 'setuptools', 'wheel', 'uv'])

export const WITHOUT_RAY_ADVICE = 'if the program does not use Ray, add --ray none'

const LIST_PACKAGES = `
import json
from importlib.metadata import distributions
print(json.dumps({d.metadata["Name"]: d.version for d in distributions() if d.metadata["Name"]}))`

/**
 * Prints those of its arguments (environment markers) that evaluate to true. An invalid marker counts as true, because
 * pip reports it on installation.
 */
const EVALUATE_MARKERS = `
import json, sys
from pip._vendor.packaging.markers import Marker
def holds(marker):
    try: return Marker(marker).evaluate({"extra": ""})
    except (ValueError, RecursionError): return True
print(json.dumps([marker for marker in sys.argv[1:] if holds(marker)]))`

/**
 * Prints which of its arguments, such as `packaging==20.0`, are incompatible with Ray, and the versions that Ray needs.
 */
const FIND_RAY_CONFLICTS = `
import json, sys
from importlib.metadata import requires
from pip._vendor.packaging.requirements import Requirement
from pip._vendor.packaging.utils import canonicalize_name
needs, refused = {}, {}
for need in map(Requirement, requires("ray") or []):
    if need.marker is None or any(need.marker.evaluate({"extra": extra}) for extra in ("", "default")):
        needs.setdefault(canonicalize_name(need.name), []).append(need.specifier)
for name, version in (text.split("==") for text in sys.argv[1:]):
    unmet = [str(each) for each in needs.get(name, []) if not each.contains(version, prereleases=True)]
    if unmet: refused[name] = ",".join(unmet)
print(json.dumps(refused))`

/** The managed environment's package versions, keyed by normalized name. Excludes `UNPINNED`. */
export type Base = ReadonlyMap<string, string>

/** Queries the environment's Python for its packages, which takes about 0.1 s. */
export async function readBase(environment: PythonEnvironment): Promise<Base> {
  const found = Object.entries(await queryPython<Record<string, string>>(environment.python, LIST_PACKAGES))
  return new Map(
    found.map(([name, version]) => [normalName(name), version] as const).filter(([name]) => !UNPINNED.has(name))
  )
}

/**
 * The lock entries whose markers match this environment's Python. A lock file can have a separate line for each Python
 * version.
 */
export async function entriesForPython(
  lock: readonly LockEntry[],
  { python }: Pick<PythonEnvironment, 'python'>
): Promise<LockEntry[]> {
  const markers = new Set(lock.map(({ marker }) => marker).filter((marker) => marker !== ''))
  if (markers.size === 0) return [...lock]
  const trueMarkers = new Set(['', ...(await queryPython<string[]>(python, EVALUATE_MARKERS, ...markers))])
  return lock.filter(({ marker }) => trueMarkers.has(marker))
}

/**
 * Whether the managed environment already has this package. A different build of the same version does not count; it
 * shares no file hash with the managed lock.
 */
export function isInBase({ name, version, hashes }: LockEntry, base: Base): boolean {
  if (base.get(name) !== version) return false
  const locked = lockedPackage(name)
  return locked?.version !== version || hashes.some((hash) => locked.hashes.includes(hash))
}

/** Writes the base as a constraints file for pip's `-c`. */
export function constraintsOf(base: Base): string {
  return [...base].map(([name, version]) => `${name}==${version}\n`).join('')
}

/**
 * Rejects a lock that is incompatible with Ray. Needed for a fully pinned file, which was never resolved together with
 * Ray.
 * @throws LayerError clash
 */
export async function checkRay(
  lock: readonly LockEntry[],
  base: Base,
  environment: Pick<PythonEnvironment, 'python'>
): Promise<void> {
  const differing = lock.filter((entry) => base.has(entry.name) && !isInBase(entry, base))
  const replacingEntries = await entriesForPython(differing, environment)
  const ray = replacingEntries.find(({ name }) => name === 'ray')
  if (ray !== undefined && ray.version === base.get('ray'))
    throw new LayerError(
      LayerErrorCode.clash,
      `requirements: ray==${ray.version} is a different build from the provider's Ray: remove it, or use --ray none`
    )
  if (ray !== undefined) throw conflictError(ray, `ray==${base.get('ray')}, which Ray's own environment has`, base)
  if (replacingEntries.length === 0) return
  const pins = replacingEntries.map(({ name, version }) => `${name}==${version}`)
  const conflicts = await queryPython<Record<string, string>>(environment.python, FIND_RAY_CONFLICTS, ...pins)
  const first = replacingEntries.find(({ name }) => Object.hasOwn(conflicts, name))
  if (first !== undefined)
    throw conflictError(first, `Ray ${base.get('ray')}, which needs ${first.name}${conflicts[first.name]}`, base)
}

function conflictError({ name, version }: LockEntry, conflictsWith: string, base: Base): LayerError {
  return new LayerError(
    LayerErrorCode.clash,
    `requirements: ${name}==${version} conflicts with ${conflictsWith}; remove it or pin ${base.get(name)}; ${WITHOUT_RAY_ADVICE}`
  )
}
