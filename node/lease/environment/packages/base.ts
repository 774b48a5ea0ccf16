/** Reads which packages the managed environment has. A job that uses Ray has to fit them. */
import { askPython, type PythonEnvironment } from '../python.ts'
import { LayerError, LayerErrorCode } from '../errors.ts'
import { lockedPackage } from './locked.ts'
import { type LockEntry, normalName } from './requirements.ts'

/**
 * Packages whose version may differ. A venv has old ones, and packages ask for newer ones: torch 2.13 needs setuptools
 * 77.
 */
const UNPINNED = new Set(['pip', 'setuptools', 'wheel', 'uv'])

export const WITHOUT_RAY_ADVICE = 'if the program does not use Ray, add --ray none'

const LIST_PACKAGES = `
import json
from importlib.metadata import distributions
print(json.dumps({d.metadata["Name"]: d.version for d in distributions() if d.metadata["Name"]}))`

/**
 * Prints the markers among its arguments that are true. One that is not valid counts as true, because pip reports it
 * when it installs.
 */
const EVALUATE_MARKERS = `
import json, sys
from pip._vendor.packaging.markers import Marker
def holds(marker):
    try: return Marker(marker).evaluate({"extra": ""})
    except (ValueError, RecursionError): return True
print(json.dumps([marker for marker in sys.argv[1:] if holds(marker)]))`

/** Prints which of its arguments, such as `packaging==20.0`, Ray does not run with, and the versions that it needs. */
const ASK_RAY = `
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

/** The versions of the managed environment's packages by normalised name, without those that may differ. */
export type Base = ReadonlyMap<string, string>

/** Asks the environment's Python for its packages, which takes about 0.1 s. */
export async function readBase(environment: PythonEnvironment): Promise<Base> {
  const found = Object.entries(await askPython<Record<string, string>>(environment.python, LIST_PACKAGES))
  return new Map(
    found.map(([name, version]) => [normalName(name), version] as const).filter(([name]) => !UNPINNED.has(name))
  )
}

/**
 * The entries of a lock that are for this environment's Python. A lock file can have a line with a marker for each
 * version of Python.
 */
export async function entriesForPython(
  lock: readonly LockEntry[],
  { python }: Pick<PythonEnvironment, 'python'>
): Promise<LockEntry[]> {
  const markers = new Set(lock.map(({ marker }) => marker).filter((marker) => marker !== ''))
  if (markers.size === 0) return [...lock]
  const trueMarkers = new Set(['', ...(await askPython<string[]>(python, EVALUATE_MARKERS, ...markers))])
  return lock.filter(({ marker }) => trueMarkers.has(marker))
}

/** Whether the base has this package already. A rebuild has the same version, but none of the files of the base's lock. */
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
 * Refuses a lock with which Ray does not run. It is for a file that is its own lock, and so was never resolved with Ray.
 * @throws LayerError clash
 */
export async function checkRay(
  lock: readonly LockEntry[],
  base: Base,
  environment: Pick<PythonEnvironment, 'python'>
): Promise<void> {
  const differing = lock.filter((entry) => base.has(entry.name) && !isInBase(entry, base))
  const replacing = await entriesForPython(differing, environment)
  const ray = replacing.find(({ name }) => name === 'ray')
  if (ray !== undefined && ray.version === base.get('ray'))
    throw new LayerError(
      LayerErrorCode.clash,
      `requirements: ray==${ray.version} is a different build from the provider's Ray: remove it, or use --ray none`
    )
  if (ray !== undefined) throw clash(ray, `ray==${base.get('ray')}, which Ray's own environment has`, base)
  if (replacing.length === 0) return
  const asked = replacing.map(({ name, version }) => `${name}==${version}`)
  const refused = await askPython<Record<string, string>>(environment.python, ASK_RAY, ...asked)
  const first = replacing.find(({ name }) => Object.hasOwn(refused, name))
  if (first !== undefined)
    throw clash(first, `Ray ${base.get('ray')}, which needs ${first.name}${refused[first.name]}`, base)
}

function clash({ name, version }: LockEntry, by: string, base: Base): LayerError {
  return new LayerError(
    LayerErrorCode.clash,
    `requirements: ${name}==${version} conflicts with ${by}; remove it or pin ${base.get(name)}; ${WITHOUT_RAY_ADVICE}`
  )
}
