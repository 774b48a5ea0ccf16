/** Decides whether providers install the working directory itself, as `pip install -e . --no-deps` does. */
import { existsSync, readdirSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { basename, join } from 'node:path'
import * as z from 'zod'
import { searchableText } from '../../../core/disk/text-file.ts'
import { git } from '../../../files/archive/git-repository.ts'
import { PYLOCK } from '../packages/requirements-file.ts'
import { normalName } from '../packages/requirements.ts'
import { MAIN_DEPENDENCIES_ONLY } from './declared.ts'
import { parseToml } from '../toml.ts'

const VERSION_FROM_GIT =
  /setuptools[-_]scm|use_scm_version|hatch[-_]vcs|flit[-_]scm|dynamic-versioning|\bpbr\b|source\s*=\s*["']scm/

/** Well-known build tools. A private index that serves all packages is assumed to mirror these from PyPI. */
const PUBLIC_TOOLS =
  /^(setuptools(-scm)?|wheel|hatchling|hatch-vcs|(poetry|flit|scikit-build)-core|pdm-backend|uv-build|meson-python|cython|numpy|pybind11)$/

const Pyproject = z.object({
  'build-system': z.object({ requires: z.array(z.string()).default([]) }).optional(),
  project: z.object({ name: z.string(), scripts: z.unknown().optional() }).optional(),
  tool: z
    .object({
      uv: z.object({ package: z.boolean().optional() }).optional(),
      poetry: z.object({ name: z.string().optional(), 'package-mode': z.boolean().optional() }).optional(),
      pdm: z.object({ distribution: z.boolean().optional() }).optional(),
      setuptools: z.unknown().optional()
    })
    .optional()
})
type Pyproject = z.infer<typeof Pyproject>

export interface InstallableProject {
  /** The project's version, for build backends that read it from git, since `.git` is not uploaded. */
  version?: string | undefined
}

/**
 * Returns `project` if the directory is an installable package, or `why` if it is a package that will not be installed.
 * Both are absent if it is not a package.
 * @param requirements paths of the requirements files that the user specified. If one lists the project, the user wants
 * that release instead.
 */
export async function installableProject(
  dir: string,
  requirements: readonly string[] = []
): Promise<{ project?: InstallableProject; why?: string }> {
  const [toml = '', script = '', config = ''] = await Promise.all(
    ['pyproject.toml', 'setup.py', 'setup.cfg'].map((name) => readTextOrEmpty(join(dir, name)))
  )
  const pyproject = parsePyproject(toml)
  // Unrelated scripts can also be named `setup.py`, and those must not be run.
  const hasSetupScript =
    /\b(from|import)\s[^\n]*\b(setuptools|distutils|skbuild)\b/.test(script) && /\bsetup\s*\(/.test(script)
  if (pyproject === undefined || !isPackage(dir, pyproject, hasSetupScript, config)) return {}
  const name =
    pyproject.project?.name ?? pyproject.tool?.poetry?.name ?? /\bname\s*=\s*["']?([\w.-]+)/.exec(config + script)?.[1]
  const listed = (await Promise.all(requirements.map(releasesIn))).flat()
  if (['ray', ...listed.map(normalName)].includes(normalName(name ?? ''))) return {}
  const why = await buildRefusalReason(dir, pyproject['build-system']?.requires ?? [])
  if (why !== undefined) return { why }
  const buildConfigText = toml + script + config
  if (!VERSION_FROM_GIT.test(buildConfigText)) return { project: {} }
  const hasFallback = existsSync(join(dir, 'PKG-INFO')) || /fallback[-_]version/.test(buildConfigText)
  const version = (await gitVersion(dir)) ?? (hasFallback ? undefined : '0.0.0')
  return { project: version === undefined ? {} : { version } }
}

/** The names of the packages that a requirements or lock file installs from an index. */
async function releasesIn(path: string): Promise<string[]> {
  const text = await readTextOrEmpty(path)
  if (!PYLOCK.test(basename(path))) return text.match(/^\w[\w.-]*/gm) ?? []
  const { packages } = (await import('./pylock-file.ts')).packagesOfPylock(text, MAIN_DEPENDENCIES_ONLY)
  return packages.flatMap(({ name, line }) => (line === '' ? [] : name))
}

async function readTextOrEmpty(path: string): Promise<string> {
  return await readFile(path).then(searchableText, () => '')
}

/** Returns undefined for an invalid file. The dependency parser reports that error. */
function parsePyproject(toml: string): Pyproject | undefined {
  try {
    return Pyproject.parse(parseToml(toml))
  } catch {
    return undefined
  }
}

function isPackage(
  dir: string,
  { project, tool = {}, 'build-system': backend }: Pyproject,
  hasSetupScript: boolean,
  config: string
): boolean {
  const declared = tool.uv?.package ?? tool.poetry?.['package-mode'] ?? tool.pdm?.distribution
  if (declared !== undefined) return declared
  if (hasSetupScript) return true
  if (backend !== undefined) return (project ?? tool.poetry) !== undefined || /^\[metadata\]/m.test(config)
  // Without a backend uv installs nothing, while pip lets setuptools look for packages.
  if (project === undefined || existsSync(join(dir, 'uv.lock'))) return false
  const names = ['src', `${project.name.replaceAll('-', '_')}.py`]
  const isCode = (name: string): boolean =>
    names.includes(name) || (!/^tests?$/.test(name) && existsSync(join(dir, name, '__init__.py')))
  return (tool.setuptools ?? project.scripts) !== undefined || readdirSync(dir).some(isCode)
}

/**
 * Explains why providers must not build the project, if so. A build gets its requirements from the provider's index,
 * where a private name may belong to a stranger's package.
 */
async function buildRefusalReason(dir: string, requires: readonly string[]): Promise<string | undefined> {
  const [{ Sources }, { parseDependencyLine: declaredBy }] = await Promise.all([
    import('./sources.ts'),
    import('./requirement.ts')
  ])
  try {
    const sources = new Sources(dir)
    const buildRequirements = requires
      .flatMap((line) => declaredBy(line, dir))
      .flatMap((each) => sources.place(each, []))
    const privatePackage = buildRequirements.find(
      ({ name, problem, indexes }) => (problem ?? (PUBLIC_TOOLS.test(name) ? indexes?.pinned : indexes)) !== undefined
    )
    return privatePackage && `its build needs ${privatePackage.name} from another source than the provider's index`
  } catch (error) {
    return (error as Error).message.split('\n')[0]
  }
}

/**
 * The version from the last git tag. If there are commits after it, the next dev version, as in the default scheme of
 * setuptools-scm.
 */
async function gitVersion(dir: string): Promise<string | undefined> {
  const describe = ['describe', '--tags', '--long', '--abbrev=9', '--match', '*[0-9]*']
  const stdout = await git(dir, describe).then(String, () => '')
  const [, tag, distance, commit] =
    /^(?:[\w-]+-)?v?(\d+(?:\.\d+)*(?:[.-]?(?:a|b|rc|post|dev)\.?\d+)?)-(\d+)-(g\w+)$/m.exec(stdout) ?? []
  if (tag === undefined || distance === '0') return tag
  const next = tag.includes('dev')
    ? tag.replace(/[.-]?dev.*/, '')
    : tag.replace(/\d+$/, (last) => String(Number(last) + 1))
  return `${next}.dev${distance}+${commit}`
}
