/** Derives from a node's settings what its privileged verbs may touch. */
import { lstatSync, readlinkSync } from 'node:fs'
import { basename, dirname, join, resolve } from 'node:path'
import { fileURLToPath } from 'node:url'
import { errorsWith } from '../../../../protocol/errors.ts'
import type { Config } from '../../../core/config/index.ts'
import { defaultDataDir } from '../../../core/config/paths.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import type { Place, Policy } from '../../../machine/privileged/arguments/policy.ts'
import { namesIn } from '../../../machine/privileged/host/read.ts'

/** The directories of these settings cannot be given to a confined node. */
export class PolicyError extends errorsWith('PolicyError', 'ERR_CANNOT_CONFINE') {}

type Settings = Pick<Config, 'dataDir' | 'environmentsDir' | 'meshPorts' | 'python' | 'confine'>

const CODE = fileURLToPath(new URL('../../../python', import.meta.url))
/** As in Linux. */
const MAX_LINKS = 40

/** With `confine`, root calls this outside the confinement, and it runs the managed Python. @throws PolicyError */
export async function policyOf(config: Settings): Promise<Policy> {
  const { dataDir, environmentsDir, confine: isConfined } = config
  const roots = [...new Set([defaultDataDir(), dataDir].map((dir) => resolve(dir, 'environments')))]
  // Other nodes trust the layers that they share, so a confined one has its own.
  const withLayers = isConfined ? [resolve(dataDir, 'environments')] : roots
  const layers = environmentsDir === undefined ? withLayers.map((root) => join(root, 'layers')) : [environmentsDir]
  // An earlier run of a confined node may have left links wherever it could write.
  const untrusted: string[] = []
  if (isConfined) for (const dir of [dataDir, ...layers]) untrusted.push(realPath(resolve(dir), untrusted))
  const place = (path: string): Place => ({ path: resolve(path), real: realPath(resolve(path), untrusted) })
  const own = (name: string): Place[] => [place(join(dataDir, name))]
  const policy: Policy = {
    isConfined,
    directories: {
      work: own('work'),
      layers: layers.map(place),
      images: own('image-layers'),
      volumes: own('volumes'),
      datasets: own('blob-cache'),
      pythons: own('confined/environments')
    },
    environments: roots.map(place),
    readOnly: [],
    ports: config.meshPorts
  }
  if (!isConfined) return policy
  checkLayout(policy, place(join(dataDir, 'host')).real)
  const checkPython = (prefix: string): void => {
    const { real } = place(prefix)
    const isManaged = policy.environments.some((root) => isWithin(real, root.real))
    const writable = (isManaged ? untrusted.slice(1) : untrusted).find((dir) => isWithin(real, dir))
    if (writable !== undefined)
      throw new PolicyError(
        `root runs the Python in ${prefix}, which a confined node could change: set up a Python outside ${writable}`
      )
  }
  return { ...policy, readOnly: (await ownersPaths(config, checkPython)).map(place) }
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
  const rootsOwn = [stateDir, realPath(CODE), ...environments.map(({ real }) => real)]
  for (const { path, real } of directories.layers) {
    if (environments.some((root) => isWithin(real, join(root.real, 'layers')))) continue
    const shared = rootsOwn.find((each) => isWithin(each, real) || isWithin(real, each))
    if (shared !== undefined)
      throw new PolicyError(
        `a confined node cannot write to ${path}, which overlaps ${shared}: give --environments-dir a directory of its own`
      )
  }
}

/** The installations of all Pythons that jobs can ask for, and the paths in pip's settings. */
async function ownersPaths(config: Settings, checkPython: (prefix: string) => void): Promise<string[]> {
  const { environmentOfNode, findEnvironment } = await import('../../../lease/environment/environment.ts')
  const { pipSettings } = await import('../../../lease/environment/packages/pip-settings.ts')
  const { LOCKED_PYTHONS } = await import('../../../lease/environment/python-lock.ts')
  const own = await environmentOfNode(config)
  if (own === undefined) return []
  const others = await Promise.all(
    [defaultDataDir(), config.dataDir].flatMap((dataDir) =>
      LOCKED_PYTHONS.map((python) => findEnvironment({ dataDir, python }))
    )
  )
  const installed = [own, ...others].flatMap((each) => each?.basePrefix ?? [])
  installed.forEach(checkPython)
  // The node reports a pip that does not work when it builds something.
  const pip = await pipSettings(own, process.env).catch(() => undefined)
  return [...new Set([...installed, ...pythonsInOpt(), ...(pip?.readOnly ?? [])])]
}

/** A confined node builds further environments with the Pythons that it sees: those of /usr, which jobs have anyway, and these. */
function pythonsInOpt(): string[] {
  return (process.env['PATH'] ?? '')
    .split(':')
    .flatMap((dir) =>
      namesIn(dir).flatMap((name) => (/^python3[.\d]*$/.test(name) ? realPath(resolve(dir, name)) : []))
    )
    .flatMap((python) => /^(\/opt\/.+)\/bin\/[^/]+$/.exec(python)?.[1] ?? [])
}

/** Resolves the links of a path that need not exist, except for those below `untrusted`. */
function realPath(path: string, untrusted: readonly string[] = [], links = 0): string {
  if (path === dirname(path)) return path
  const parent = realPath(dirname(path), untrusted, links)
  const here = join(parent, basename(path))
  if (links === MAX_LINKS || untrusted.some((dir) => isWithin(parent, dir)) || !isLink(here)) return here
  return realPath(resolve(parent, readlinkSync(here)), untrusted, links + 1)
}

function isLink(path: string): boolean {
  try {
    return lstatSync(path).isSymbolicLink()
  } catch {
    return false
  }
}
