/** The files in which a project declares its packages, and which of them count. */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { basename, dirname, join, relative } from 'node:path'
import { searchableText } from '../../../core/disk/text-file.ts'
import type { Reader } from './declared.ts'
import type { Wanted } from './extras.ts'
import { declaresNothing, mergeFiles } from './merged-files.ts'
import { provides } from './program/python-modules.ts'

/** A reader is only loaded for its file, so that programs without any start no later. */
export type FileReader = readonly [name: string, load: () => Promise<Reader>]

const OWN_FILES = ['pyproject.toml', 'setup.py']

/** The exact ones first. */
const READERS: readonly FileReader[] = [
  ['uv.lock', async () => (await import('./uv-lock.ts')).readUvLock],
  ['poetry.lock', async () => (await import('./poetry-lock.ts')).readPoetryLock],
  [
    'pylock.toml',
    async () => withOthers((await import('./pylock-file.ts')).readPylock, ['requirements.txt', ...OWN_FILES])
  ],
  ['requirements.txt', async () => withOthers((await import('./pip-lines.ts')).readRequirementsTxt, OWN_FILES)],
  ['environment.yml', async () => (await import('./conda.ts')).readEnvironmentYml],
  ['environment.yaml', async () => (await import('./conda.ts')).readEnvironmentYml],
  ['pyproject.toml', async () => (await import('./pyproject.ts')).readPyproject],
  ['setup.py', async () => (await import('./pip-lines.ts')).readSetupPy]
]

/** The files that have extras and groups. */
const HAS_SETS = /\.(lock|toml|py)$/

/** Files that can declare packages and have no reader, each with the text that does so. */
const UNREAD: ReadonlyArray<readonly [name: string, declares: RegExp]> = [
  ['setup.py', /\binstall_requires\b/],
  ['setup.cfg', /^install_requires\b/m],
  ['Pipfile', /^\[packages\]/m],
  ['pixi.toml', /^\[(pypi-)?dependencies\]/m]
]
/** Lock files without a reader. A `requirements.txt` beside one is taken for its export. */
const UNREAD_LOCKS = ['pdm.lock', 'pixi.lock', 'requirements.lock', 'conda-lock.yml']

/** The files of a folder, in the order in which they are tried. @param names all that it has */
export async function projectFiles(
  dir: string,
  names: ReadonlySet<string>,
  wanted: Omit<Wanted, 'uses'>
): Promise<FileReader[]> {
  const all = await withWorkspaceLock(dir, filesAmong(names, wanted))
  // `poetry run` uses its own lock, whatever else the folder has.
  const isOwn = ([name]: FileReader): number => Number(name.endsWith(`${wanted.runner?.tool}.lock`))
  return all.toSorted((a, b) => isOwn(b) - isOwn(a))
}

export async function unreadFile(dir: string, names: ReadonlySet<string>): Promise<string | undefined> {
  for (const [name, declares] of UNREAD) if (declares.test(await textOf(dir, name))) return name
  return names.has('requirements.txt') ? undefined : UNREAD_LOCKS.find((name) => names.has(name))
}

export function whyUnread(error: unknown): string {
  if ((error as Error).name === 'ZodError') return 'it has an unexpected format'
  return ((error as Error).message.split('\n')[0] ?? '').trim()
}

/** A member of a uv workspace has its versions in the lock at the root. That takes the place of its `pyproject.toml`. */
async function withWorkspaceLock(dir: string, there: FileReader[]): Promise<FileReader[]> {
  if (!there.some(([name]) => name === 'pyproject.toml') || there[0]?.[0] === 'uv.lock') return there
  // The reader of `pyproject.toml` reports a file above it that cannot be read.
  const [root] = await import('./sources.ts').then(({ workspaceAbove }) => workspaceAbove(dir)).catch(() => [])
  if (root === undefined || !existsSync(join(root, 'uv.lock'))) return there
  const read: Reader = async (path, wanted) => await (await import('./uv-lock.ts')).readUvLock(path, wanted, dir)
  return [
    ...there.filter(([name]) => !/\.(toml|py)$/.test(name)),
    [join(relative(dir, root), 'uv.lock'), async () => read]
  ]
}

/** Adds to a list of packages what the first of some other files declares. */
function withOthers(readList: Reader, others: readonly string[]): Reader {
  return async (path, wanted) => {
    const list = await readList(path, wanted)
    const dir = dirname(path)
    const there = filesAmong(new Set(others.filter((name) => existsSync(join(dir, name)))), wanted)
    const [from, load] = there[0] ?? []
    // With `-e .`, the list has the project's dependencies already.
    const hasOwn =
      list.isComplete !== true && wanted.runner === undefined && list.packages.some(({ folder }) => folder === '.')
    if (from === undefined || load === undefined || hasOwn || declaresNothing(list.packages)) return list
    const isListed = (use: string): boolean => list.packages.some(({ name }) => provides(name, use))
    const uses = list.isComplete ? wanted.uses.filter((use) => !isListed(use)) : []
    try {
      const isRunnersFile = wanted.runner?.tool === 'uv' && from === 'pyproject.toml' && list.isComplete !== true
      const other = await (await load())(join(dir, from), {
        ...wanted,
        uses,
        env: isRunnersFile ? wanted.env : undefined
      })
      if (isRunnersFile && !declaresNothing(other.packages))
        return { ...mergeFiles(other, list, basename(path)), alsoFrom: [from] }
      // Asking the project's build takes seconds in every job.
      const skipsBuild = list.isComplete || /["'](\.\/)?requirements\.txt/.test(await textOf(dir, 'setup.py'))
      return mergeFiles(
        list,
        { ...other, packages: other.packages.filter(({ folder }) => !skipsBuild || folder !== '.') },
        from
      )
    } catch (error) {
      if (wanted.extras.length + wanted.groups.length > 0) throw error
      // The check of the job's packages reports the file.
      return list
    }
  }
}

function filesAmong(names: ReadonlySet<string>, { extras, groups }: Omit<Wanted, 'uses'>): FileReader[] {
  return READERS.filter(([name]) => names.has(name) && (extras.length + groups.length === 0 || HAS_SETS.test(name)))
}

async function textOf(dir: string, name: string): Promise<string> {
  return await readFile(join(dir, name)).then(searchableText, () => '')
}
