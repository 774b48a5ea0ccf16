/** Derives from a node's settings the paths and ports that its privileged operations may use. */
import { lstatSync, readlinkSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { errorsWith } from '../../../../protocol/errors.ts'
import type { Config } from '../../../core/config/index.ts'
import { defaultDataDir } from '../../../core/config/paths.ts'
import { codePaths } from '../../../core/installation.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import type { PolicyPath, Policy } from '../../../machine/privileged/arguments/policy.ts'
import { namesIn } from '../../../machine/privileged/host/read.ts'

/** The configured directories are not safe for a confined node. */
export class PolicyError extends errorsWith('PolicyError', 'ERR_CANNOT_CONFINE') {}

type Settings = Pick<Config, 'dataDir' | 'environmentsDir' | 'meshPorts' | 'python' | 'confine'>

const PYTHON_CODE_DIR = fileURLToPath(new URL('../../../python', import.meta.url))
/** The symlink resolution limit, as in Linux. */
const MAX_LINKS = 40

/**
 * Builds the policy. With `confine`, root calls this outside the confinement, and the call runs the managed Python.
 * @throws PolicyError
 */
export async function policyOf(config: Settings): Promise<Policy> {
  const { dataDir, environmentsDir, confine: isConfined = false } = config
  const roots = [...new Set([defaultDataDir(), dataDir].map((dir) => resolve(dir, 'environments')))]
  // Layers are the built Python environments. Other nodes on this machine trust the shared layers directory, so a
  // confined node gets its own.
  const layerRoots = isConfined ? [resolve(dataDir, 'environments')] : roots
  const layers = environmentsDir === undefined ? layerRoots.map((root) => join(root, 'layers')) : [environmentsDir]
  // An earlier run of a confined node may have left symlinks wherever it could write.
  const untrusted: string[] = []
  if (isConfined) for (const dir of [dataDir, ...layers]) untrusted.push(realPath(resolve(dir), untrusted))
  const resolvePath = (path: string): PolicyPath => ({ path: resolve(path), real: realPath(resolve(path), untrusted) })
  const inDataDir = (name: string): PolicyPath[] => [resolvePath(join(dataDir, name))]
  const policy: Policy = {
    isConfined,
    directories: {
      work: inDataDir('work'),
      layers: layers.map(resolvePath),
      images: inDataDir('image-layers'),
      volumes: inDataDir('volumes'),
      deputies: inDataDir('deputies'),
      datasets: inDataDir('blob-cache'),
      pythons: inDataDir('confined/environments')
    },
    environments: roots.map(resolvePath),
    readOnly: [],
    ports: config.meshPorts
  }
  if (!isConfined) return policy
  checkLayout(policy, resolvePath(join(dataDir, 'host')).real)
  const checkPython = (prefix: string): void => {
    const { real } = resolvePath(prefix)
    const isManaged = policy.environments.some((root) => isWithin(real, root.real))
    const writable = (isManaged ? untrusted.slice(1) : untrusted).find((dir) => isWithin(real, dir))
    if (writable !== undefined)
      throw new PolicyError(
        `root runs the Python in ${prefix}, which a confined node could change: set up a Python outside ${writable}`
      )
  }
  // A deputy's sandbox runs Swarm itself.
  const readOnly = [...(await readOnlyPaths(config, checkPython)), ...codePaths()]
  return { ...policy, readOnly: readOnly.map(resolvePath) }
}

function checkLayout({ directories, environments }: Policy, stateDir: string): void {
  for (const { path, real } of [...environments, ...Object.values(directories).flat()])
    if (realPath(real) !== real)
      throw new PolicyError(`a confined node cannot use ${path}, which is a link: replace it with a bind mount`)
  const dataDir = dirname(stateDir)
  for (const { path, real } of environments)
    if (isWithin(dirname(dirname(real)), dataDir))
      throw new PolicyError(
        `a confined node could rename the parent of ${path}: give --data-dir a directory of its own`
      )
  const rootOwnedDirs = [stateDir, realPath(PYTHON_CODE_DIR), ...environments.map(({ real }) => real)]
  for (const { path, real } of directories.layers) {
    if (environments.some((root) => isWithin(real, join(root.real, 'layers')))) continue
    const overlapping = rootOwnedDirs.find((each) => isWithin(each, real) || isWithin(real, each))
    if (overlapping !== undefined)
      throw new PolicyError(
        `a confined node cannot write to ${path}, which overlaps ${overlapping}: give --environments-dir a directory of its own`
      )
  }
}

/** Returns the installation directories of all Pythons that jobs can request, and the paths in pip's settings. */
async function readOnlyPaths(config: Settings, checkPython: (prefix: string) => void): Promise<string[]> {
  const { environmentOfNode, findEnvironment } = await import('../../../lease/environment/environment.ts')
  const { pipSettings } = await import('../../../lease/environment/packages/pip-settings.ts')
  const { LOCKED_PYTHONS } = await import('../../../lease/environment/python-lock.ts')
  const defaultEnvironment = await environmentOfNode(config)
  if (defaultEnvironment === undefined) return []
  const others = await Promise.all(
    [defaultDataDir(), config.dataDir].flatMap((dataDir) =>
      LOCKED_PYTHONS.map((python) => findEnvironment({ dataDir, python }))
    )
  )
  const installed = [defaultEnvironment, ...others].flatMap((each) => each?.basePrefix ?? [])
  installed.forEach(checkPython)
  // A broken pip is reported later, when the node builds an environment.
  const pip = await pipSettings(defaultEnvironment, process.env).catch(() => undefined)
  return [...new Set([...installed, ...pythonsInOpt(), ...(pip?.readOnly ?? [])])]
}

/**
 * Returns the prefixes of the Pythons under /opt that are on PATH. A confined node builds environments with these, and
 * with those in /usr, which jobs can read anyway.
 */
function pythonsInOpt(): string[] {
  return (process.env['PATH'] ?? '')
    .split(':')
    .flatMap((dir) =>
      namesIn(dir).flatMap((name) => (/^python3[.\d]*$/.test(name) ? realPath(resolve(dir, name)) : []))
    )
    .flatMap((python) => /^(\/opt\/.+)\/bin\/[^/]+$/.exec(python)?.[1] ?? [])
}

/** Resolves the symlinks in a path that need not exist, except for symlinks below `untrusted`. */
function realPath(path: string, untrusted: readonly string[] = [], links = 0): string {
  if (path === dirname(path)) return path
  const parent = realPath(dirname(path), untrusted, links)
  const candidate = join(parent, basename(path))
  if (links === MAX_LINKS || untrusted.some((dir) => isWithin(parent, dir)) || !isLink(candidate)) return candidate
  return realPath(resolve(parent, readlinkSync(candidate)), untrusted, links + 1)
}

function isLink(path: string): boolean {
  try {
    return lstatSync(path).isSymbolicLink()
  } catch {
    return false
  }
}
