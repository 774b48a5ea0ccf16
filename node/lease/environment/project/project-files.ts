/** Lists the files in which a project can declare packages, and decides which to use. */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { basename, dirname, join, relative } from 'node:path'
import { searchableText } from '../../../core/disk/text-file.ts'
import type { Reader } from './declared.ts'
import type { DependencySelection } from './extras.ts'
import { declaresNothing, mergeFiles } from './merged-files.ts'
import { packageProvides } from './program/python-modules.ts'
import { hasAnyKey, tryParseToml } from '../toml.ts'

/** Readers are imported lazily, so that programs without such files start no slower. */
export type FileReader = readonly [name: string, load: () => Promise<Reader>]

const PROJECT_MANIFESTS = ['pyproject.toml', 'setup.py']

/** In order of precedence, with lock files first. */
const READERS: readonly FileReader[] = [
  ['uv.lock', async () => (await import('./uv-lock.ts')).readUvLock],
  ['poetry.lock', async () => (await import('./poetry-lock.ts')).readPoetryLock],
  [
    'pylock.toml',
    async () => mergingWith((await import('./pylock-file.ts')).readPylock, ['requirements.txt', ...PROJECT_MANIFESTS])
  ],
  [
    'requirements.txt',
    async () => mergingWith((await import('./pip-lines.ts')).readRequirementsTxt, PROJECT_MANIFESTS)
  ],
  ['environment.yml', async () => (await import('./conda.ts')).readEnvironmentYml],
  ['environment.yaml', async () => (await import('./conda.ts')).readEnvironmentYml],
  ['pyproject.toml', async () => (await import('./pyproject.ts')).readPyproject],
  ['setup.py', async () => (await import('./pip-lines.ts')).readSetupPy]
]

/** The files that have extras and groups. */
const SUPPORTS_EXTRAS = /\.(lock|toml|py)$/

/** Dependency files that Swarm does not read, each with a test of whether it declares packages. */
const UNSUPPORTED_FILES: ReadonlyArray<readonly [name: string, declares: (text: string) => boolean]> = [
  ['setup.py', (text) => /\binstall_requires\b/.test(text)],
  ['setup.cfg', (text) => /^install_requires\b/m.test(text)],
  ['Pipfile', (text) => hasAnyKey(tryParseToml(text), ['packages'])],
  ['pixi.toml', (text) => hasAnyKey(tryParseToml(text), ['dependencies', 'pypi-dependencies'])]
]
/** Lock files that Swarm does not read. A `requirements.txt` next to one is assumed to be its export. */
const UNSUPPORTED_LOCKS = ['pdm.lock', 'pixi.lock', 'requirements.lock', 'conda-lock.yml']

/**
 * Returns readers for a directory's dependency files, in the order in which to try them.
 * @param names all entries of the directory
 */
export async function projectFiles(
  dir: string,
  names: ReadonlySet<string>,
  wanted: Omit<DependencySelection, 'uses'>
): Promise<FileReader[]> {
  const all = await withWorkspaceLock(dir, readersFor(names, wanted))
  // `poetry run` uses its own lock file, even if the directory has others.
  const runnerPriority = ([name]: FileReader): number => Number(name.endsWith(`${wanted.runner?.tool}.lock`))
  return all.toSorted((a, b) => runnerPriority(b) - runnerPriority(a))
}

export async function findUnsupportedFile(dir: string, names: ReadonlySet<string>): Promise<string | undefined> {
  for (const [name, declares] of UNSUPPORTED_FILES) if (declares(await textOf(dir, name))) return name
  return names.has('requirements.txt') ? undefined : UNSUPPORTED_LOCKS.find((name) => names.has(name))
}

export function describeReadError(error: unknown): string {
  if ((error as Error).name === 'ZodError') return 'it has an unexpected format'
  return ((error as Error).message.split('\n')[0] ?? '').trim()
}

/** For a member of a uv workspace, replaces its `pyproject.toml` with the lock file at the workspace root. */
async function withWorkspaceLock(dir: string, readers: FileReader[]): Promise<FileReader[]> {
  if (!readers.some(([name]) => name === 'pyproject.toml') || readers[0]?.[0] === 'uv.lock') return readers
  // Ignore errors: the `pyproject.toml` reader reports an unreadable file in a parent directory.
  const [root] = await import('./sources.ts').then(({ workspaceAbove }) => workspaceAbove(dir)).catch(() => [])
  if (root === undefined || !existsSync(join(root, 'uv.lock'))) return readers
  const read: Reader = async (path, wanted) => await (await import('./uv-lock.ts')).readUvLock(path, wanted, dir)
  return [
    ...readers.filter(([name]) => !/\.(toml|py)$/.test(name)),
    [join(relative(dir, root), 'uv.lock'), async () => read]
  ]
}

/** Wraps a reader so that it also merges in the packages of the first existing file in `others`. */
function mergingWith(readMainFile: Reader, others: readonly string[]): Reader {
  return async (path, wanted) => {
    const mainFile = await readMainFile(path, wanted)
    const dir = dirname(path)
    const readers = readersFor(new Set(others.filter((name) => existsSync(join(dir, name)))), wanted)
    const [from, load] = readers[0] ?? []
    // With `-e .`, the main file already includes the project's dependencies.
    const includesProject =
      mainFile.isComplete !== true &&
      wanted.runner === undefined &&
      mainFile.packages.some(({ folder }) => folder === '.')
    if (from === undefined || load === undefined || includesProject || declaresNothing(mainFile.packages))
      return mainFile
    const isListed = (use: string): boolean => mainFile.packages.some(({ name }) => packageProvides(name, use))
    const uses = mainFile.isComplete ? wanted.uses.filter((use) => !isListed(use)) : []
    try {
      const isUvRunManifest = wanted.runner?.tool === 'uv' && from === 'pyproject.toml' && mainFile.isComplete !== true
      const other = await (await load())(join(dir, from), {
        ...wanted,
        uses,
        env: isUvRunManifest ? wanted.env : undefined
      })
      if (isUvRunManifest && !declaresNothing(other.packages))
        return { ...mergeFiles(other, mainFile, basename(path)), alsoFrom: [from] }
      // Building the project to get its dependencies would add seconds to every job.
      const skipsBuild = mainFile.isComplete || /["'](\.\/)?requirements\.txt/.test(await textOf(dir, 'setup.py'))
      return mergeFiles(
        mainFile,
        { ...other, packages: other.packages.filter(({ folder }) => !skipsBuild || folder !== '.') },
        from
      )
    } catch (error) {
      if (wanted.extras.length + wanted.groups.length > 0) throw error
      // The later check of the job's packages reports the unreadable file.
      return mainFile
    }
  }
}

function readersFor(names: ReadonlySet<string>, { extras, groups }: Omit<DependencySelection, 'uses'>): FileReader[] {
  return READERS.filter(
    ([name]) => names.has(name) && (extras.length + groups.length === 0 || SUPPORTS_EXTRAS.test(name))
  )
}

async function textOf(dir: string, name: string): Promise<string> {
  return await readFile(join(dir, name)).then(searchableText, () => '')
}
