/**
 * Collects the packages and Python versions that a job's project declares, which providers compare with what is
 * installed.
 */
import { omitUndefined } from '../../../core/given.ts'
import type { PackageOrigins } from '../../../lease/environment/check/collect.ts'
import type { Declarations } from '../../../lease/environment/check/declarations.ts'
import type { LocalEnvironment } from '../../../lease/environment/project/local/environment.ts'

export interface JobOrigins extends PackageOrigins {
  /** Whether the project's files determine the Python version. */
  usesProjectPython: boolean
  /** Set for `--requirements local`. */
  isAllLocal: boolean
  /** The job's `--python` and `--ray`, which replace the project's versions. */
  needs: { python?: string | undefined; ray?: string | undefined }
  /** The environment in which the user runs the program. */
  environment: LocalEnvironment | undefined
  /** Differences from the project's files that the job has in any case. */
  known: string[]
  installsProject: boolean
  /** Why the project itself is not installed, although it is a package. */
  notInstalled: string | undefined
}

/** Undefined if there is nothing to check. */
export async function declarationsOf(origins: JobOrigins): Promise<Declarations | undefined> {
  const { dir, read, isDetected, named, script, local, environment, needs, notInstalled } = origins
  const packages =
    read !== undefined || isDetected || named.length > 0
      ? await (await import('../../../lease/environment/check/collect.ts')).collectPackages(origins)
      : {}
  const { declaredPythons } = await import('../../../lease/environment/project/python-version.ts')
  const python = [
    ...(local && origins.isAllLocal ? [{ from: local.label, range: `==${local.python}.*`, isAdvisory: true }] : []),
    ...(origins.usesProjectPython ? await declaredPythons(dir) : []),
    ...(script?.python === undefined ? [] : [{ from: script.name, range: script.python }])
  ]
  const { files = [], computed, overridden = [], notes = [] } = packages
  const comparison = environment && (await import('../../../lease/environment/check/local-state.ts'))
  const localState =
    environment && comparison?.localState(environment, packages, { dir, preferred: read?.file.preferred })
  const known = [...origins.known]
  if (notInstalled !== undefined && localState?.hasProject !== false)
    known.push(`the project itself is not installed: ${notInstalled}`)
  const hasRayVersion = /^\d/.test(needs.ray ?? '')
  if (needs.python) overridden.push('python')
  if (hasRayVersion) overridden.push('ray')
  const declared = omitUndefined({
    files: unlessEmpty(hasRayVersion ? files.map(withAnyRay) : files),
    python: needs.python ? undefined : unlessEmpty(python),
    computed,
    known: unlessEmpty(known),
    notes: unlessEmpty(notes)
  })
  const isEmpty = Object.keys(declared).length === 0 && !origins.installsProject
  return isEmpty ? undefined : { ...declared, overridden, ...omitUndefined({ local: localState }) }
}

/** Strips the version constraint from Ray's requirement line. */
function withAnyRay<File extends { requirements: string[] }>(file: File): File {
  return {
    ...file,
    requirements: file.requirements.map((line) => line.replace(/^(ray\s*(\[.*?\])?)\s*[(<>=!~][^;]*/i, '$1'))
  }
}

function unlessEmpty<T>(list: T[]): T[] | undefined {
  return list.length === 0 ? undefined : list
}
