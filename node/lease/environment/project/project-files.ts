/** The files in which a project declares its packages, and which of them count. */
import { existsSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import type { Declared, ProjectFile, Reader } from './declared.ts'
import type { Wanted } from './extras.ts'
import { provides, withoutAffixes } from './python-modules.ts'

/** A reader is only loaded for its file, so that programs without any start no later. */
export type FileReader = readonly [name: string, load: () => Promise<Reader>]

/** The exact ones first. */
const READERS: readonly FileReader[] = [
  ['uv.lock', async () => (await import('./uv-lock.ts')).readUvLock],
  ['poetry.lock', async () => (await import('./poetry-lock.ts')).readPoetryLock],
  ['pylock.toml', async () => withOwnDependencies((await import('./pylock-file.ts')).readPylock)],
  ['requirements.txt', async () => withOwnDependencies((await import('./pip-lines.ts')).readRequirementsTxt)],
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
  { extras, groups, runner }: Omit<Wanted, 'uses'>
): Promise<FileReader[]> {
  const asksSets = extras.length + groups.length > 0
  const there = READERS.filter(([name]) => names.has(name) && (!asksSets || HAS_SETS.test(name)))
  const all = await withWorkspaceLock(dir, there)
  if (runner?.tool !== 'uv' && runner?.tool !== 'poetry') return all
  // `uv run` reads its own files, whatever else the folder has.
  const declares = /^(dependencies\s*=\s*\[\s*[^\s\]]|\[tool\.poetry\.dependencies)/m.test(
    await textOf(dir, 'pyproject.toml')
  )
  const isOwn = ([name]: FileReader): boolean =>
    name.endsWith(`${runner.tool}.lock`) || (name === 'pyproject.toml' && declares)
  const isLock = ([name]: FileReader): boolean => name.includes('lock')
  const rank = (each: FileReader): number => 2 * Number(isLock(each)) + Number(isOwn(each))
  return all.toSorted((a, b) => rank(b) - rank(a))
}

export async function unreadFile(dir: string, names: ReadonlySet<string>): Promise<string | undefined> {
  for (const [name, declares] of UNREAD) if (declares.test(await textOf(dir, name))) return name
  return names.has('requirements.txt') ? undefined : UNREAD_LOCKS.find((name) => names.has(name))
}

export function whyUnread(error: unknown): string {
  if ((error as Error).name === 'ZodError') return 'it has an unexpected format'
  return ((error as Error).message.split('\n')[0] ?? '').trim()
}

export function declaresNothing(packages: readonly Declared[]): boolean {
  return packages.every(({ folder, origin }) => folder === '.' && origin === undefined)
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

/** Adds the dependencies of `pyproject.toml` or `setup.py` that a list of packages lacks. The list's versions win. */
function withOwnDependencies(readList: Reader): Reader {
  return async (path, wanted) => {
    const [list, dir] = [await readList(path, wanted), dirname(path)]
    const [from, load] = READERS.find(([name]) => /^(pyproject|setup)/.test(name) && existsSync(join(dir, name))) ?? []
    if (from === undefined || load === undefined || declaresNothing(list.packages)) return list
    const isListed = (use: string): boolean => list.packages.some(({ name }) => provides(name, use))
    const uses = list.isComplete ? wanted.uses.filter((use) => !isListed(use)) : []
    const own = await (await load())(join(dir, from), { ...wanted, uses, env: undefined }).catch((error: unknown) => {
      if (wanted.extras.length + wanted.groups.length > 0) throw error
      return whyUnread(error)
    })
    if (typeof own === 'string') return { ...list, changes: [`no dependencies of ${from}: ${own}`] }
    // Asking the build takes seconds in every job.
    const buildAddsNothing = list.isComplete || (await textOf(dir, 'setup.py')).includes('requirements.txt')
    const further = own.packages.filter(
      (each) => each.isMention !== true && !(each.folder === '.' && buildAddsNothing) && !isCovered(each, list)
    )
    if (declaresNothing(further)) return list
    return {
      ...list,
      packages: [...list.packages, ...further],
      options: [...list.options, ...own.options],
      indexUses: [...(list.indexUses ?? []), ...(own.indexUses ?? [])],
      chosen: [...new Set([...(list.chosen ?? []), ...(own.chosen ?? [])])],
      isExact: false,
      alsoFrom: from
    }
  }
}

/** A list can name another build of a dependency, such as `onnxruntime-gpu`. Installing both would mix their files. */
function isCovered({ name }: Declared, { packages }: ProjectFile): boolean {
  return packages.some((each) => each.isMention !== true && withoutAffixes(each.name) === withoutAffixes(name))
}

async function textOf(dir: string, name: string): Promise<string> {
  return await readFile(join(dir, name), 'utf8').catch(() => '')
}
