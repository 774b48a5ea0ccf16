/** An exact lock lists every package of a job, so that nothing is left to resolve. */
import { mkdtemp, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { singleQuoted } from '../../../machine/privileged/host/shell-quote.ts'
import type { ClusterRay } from '../layer-names.ts'
import { listLocalWheels } from './local-wheels.ts'
import { type PipHost, type PipRun, runPip } from './pip.ts'
import { declaredRay } from './ray/declared-ray.ts'
import { raylessImports } from './ray/ray-use.ts'
import { type LockEntry, parseRequirements, type Requirement } from './requirements.ts'
import { uvFlags, whyNoUv } from './uv.ts'
import { listWithoutWheels, NO_WHEEL_LIST_FILE } from './uv-resolve.ts'
import { optionalRequirementsIn } from './optional-requirements.ts'

/**
 * Whether a requirements file is an exact lock. False if the versions also depend on Ray, on packages that the user
 * adds or uploads, or on imports that the lock lacks.
 */
export function isExactLock(text: string, ray: ClusterRay): boolean {
  const optional = optionalRequirementsIn(text)
  if (optional?.isExact !== true || optional.added !== undefined || optional.supplied !== undefined) return false
  if (ray === 'none') return declaredRay(text, false) === undefined
  return ray === 'managed' && raylessImports(text)?.length === 0
}

/**
 * Returns the packages that must be built from source. The lock lists those without a wheel, but this host's index may
 * have a wheel that its owner built, and a marker may exclude a package on this host.
 */
export async function packagesWithoutWheels(
  host: PipHost,
  text: string,
  { folder: parent, signal }: Pick<PipRun, 'folder' | 'signal'>
): Promise<LockEntry[]> {
  const sdists = optionalRequirementsIn(text)?.sdists ?? []
  const lines = parseRequirements(text).filter(
    ({ name, version, hashes, isConstraint }) =>
      !isConstraint && version !== '' && hashes.length === 0 && sdists.some((each) => each.name === name)
  )
  if (lines.length === 0 || whyNoUv(host.environment) !== undefined) return []
  const settings = await host.settings()
  const { env, files: pages } = await listLocalWheels(settings.env)
  const folder = await mkdtemp(join(parent, 'sources-'))
  const files = { ...pages, 'pins.txt': lines.map((line) => `${line.text}\n`).join('') }
  // A version that the owner's constraints exclude is not listed for building, so it is rejected like any other.
  const constraintFlags = (settings.constraints ?? []).map((file) => ` -c ${singleQuoted(file)}`).join('')
  const script = listWithoutWheels(`${uvFlags(env)}${constraintFlags}`)
  await runPip({ ...host, settings: async () => ({ ...settings, env }) }, { folder, signal, files, script })
  const linesWithoutWheel = (await readFile(join(folder, NO_WHEEL_LIST_FILE), 'utf8').catch(() => '')).split('\n')
  return lines
    .filter((line) => linesWithoutWheel.includes(line.text))
    .map(({ name, version }) => {
      const hashes = sdists.flatMap((each) => (each.name === name ? each.sha256 : []))
      return { name, version, marker: '', hashes }
    })
}

export function isLineOf({ name, version }: LockEntry, line: Requirement): boolean {
  return line.name === name && line.version === version && line.isConstraint !== true
}
