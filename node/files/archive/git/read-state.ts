/** Reads the state of a repository: its index, how the files differ from it, and the objects that a job gets. */
import { lstatSync } from 'node:fs'
import { someNames } from '../../../core/text/some-names.ts'
import { pathIn, shownName } from '../byte-names.ts'
import { linkEscapes } from '../include/links.ts'
import type { Repository } from '../upload-root.ts'
import { readCommits } from './history.ts'
import { readOldContent, type Version } from './old-content.ts'
import { GitReader, problemOf } from './reader.ts'
import { type GitState, GitStateSchema, type TrackedFile } from './state.ts'

/** These decide whether git takes a file for changed. No other setting of the repository is sent. */
const COPIED_SETTINGS = ['core.autocrlf', 'core.eol', 'core.filemode', 'core.symlinks']
const MAX_NAMES = 5
const LINK_MODE = 0o120000
const SUBMODULE_MODE = 0o160000

/** A line of `git status`. */
interface Change {
  path: string
  /** The letters for the index and for the file. */
  staged: string
  unstaged: string
  isSubmodule: boolean
  /** Its blobs in the commit and in the index. */
  ids: string[]
}

interface SentObjects extends Pick<GitState, 'objects' | 'warnings'> {
  /** Whether `git show` can search the commit for renamed files. */
  showsRenames: boolean
}

/**
 * @param excluded absolute paths that the job does not upload
 * @throws Error if git fails
 */
export async function readGitState(
  root: string,
  { head, hasHistory = false }: Repository,
  excluded: readonly string[]
): Promise<GitState> {
  const reader = await GitReader.of(root)
  // The index comes first: a file that changes in between then differs from what was seen of it.
  const indexed = await readIndex(reader)
  const changes = await readChanges(reader)
  const { showsRenames, ...history } = hasHistory
    ? await readWithHistory(reader, head?.commit, changes, excluded)
    : await readWithoutHistory(reader, head?.commit)
  const settings = await readSettings(reader)
  // The search for renamed files reads their content, and ends the whole command if it is missing.
  const findsRenames = canFindRenames(changes, new Set(history.objects.map(({ id }) => id)))
  if (!findsRenames || !showsRenames) {
    settings['diff.renames'] = 'false'
    settings['status.renames'] = String(findsRenames)
  }
  return {
    ...history,
    branch: head?.branch ?? (await reader.optional('symbolic-ref', 'HEAD'))?.replace(/^refs\/heads\//, '') ?? '',
    files: withStatus(indexed, changes),
    ignored: await readIgnored(reader),
    settings,
    user: hasHistory ? await readUser(reader) : undefined,
    warnings: [...history.warnings, ...submoduleWarnings(changes)]
  }
}

async function readIgnored(reader: GitReader): Promise<string[]> {
  const paths = await reader.records(['ls-files', '-z', '--others', '--ignored', '--exclude-standard', '--directory'])
  // Git also lists a directory that no rule names if all its files are ignored, and then lists those right after it.
  const isParent = (path: string, at: number): boolean => path.endsWith('/') && paths[at + 1]?.startsWith(path) === true
  return paths.filter((path, at) => !isParent(path, at)).map((path) => path.replace(/\/$/, ''))
}

async function readWithoutHistory(reader: GitReader, commit: string | undefined): Promise<SentObjects> {
  return { objects: commit === undefined ? [] : await readCommits(reader, [commit]), warnings: [], showsRenames: true }
}

async function readWithHistory(
  reader: GitReader,
  commit: string | undefined,
  changes: readonly Change[],
  excluded: readonly string[]
): Promise<SentObjects> {
  try {
    // `git show -s` compares the commit with its parents.
    const commits = commit === undefined ? [] : await readCommits(reader, [commit, `${commit}^@`])
    const old = await readOldContent(reader, versionsOf(changes), excluded)
    return {
      objects: [...commits, ...old.objects],
      warnings: old.warnings,
      showsRenames: commit === undefined || !(await addsAndDeletes(reader, commit))
    }
  } catch (error) {
    // A partial clone lacks old objects, but has all that `git status` needs.
    const warning = `\`git diff\` and \`git show\` fail in the job, because git cannot read old content offline: ${problemOf(error)}`
    return { ...(await readWithoutHistory(reader, commit)), warnings: [warning] }
  }
}

/** Git lists a split or sparse index like any other. */
async function readIndex(reader: GitReader): Promise<TrackedFile[]> {
  const files: TrackedFile[] = []
  for (const record of await reader.records(['ls-files', '-z', '--stage', '-v'])) {
    const tabAt = record.indexOf('\t')
    const [tag, mode = '', id = '', stage] = record.slice(0, tabAt).split(' ')
    const file = { path: record.slice(tabAt + 1), mode: Number.parseInt(mode, 8), id, stage: Number(stage) }
    // The upload rewrites such a link, or leaves it out.
    const isRewritten = file.mode === LINK_MODE && (await linkEscapes(reader.root, file.path))
    if (tag !== 'H' || isRewritten) files.push({ ...file, status: 'unchecked' })
    else files.push({ ...file, status: 'clean', seen: seenOf(pathIn(reader.root, file.path)) })
  }
  return files
}

function seenOf(file: string | Buffer): TrackedFile['seen'] {
  try {
    const info = lstatSync(file)
    return info.isDirectory() ? undefined : { sizeBytes: info.size, mtimeMs: info.mtimeMs }
  } catch {
    return undefined
  }
}

async function readChanges(reader: GitReader): Promise<Change[]> {
  // Looking into a submodule would run the filters of its own settings.
  const submodules = reader.isForeign ? ['--ignore-submodules=dirty'] : []
  const records = await reader.records(['status', '--porcelain=v2', '-z', '-uno', '--no-renames', ...submodules])
  return records
    .filter((record) => !record.startsWith('#'))
    .map((record) => {
      const words = record.split(' ')
      const [kind, letters = '', submodule = ''] = words
      const [idsAt, pathAt] = kind === 'u' ? [7, 10] : [6, 8]
      return {
        path: words.slice(pathAt).join(' '),
        staged: letters.charAt(0),
        unstaged: kind === 'u' ? 'U' : letters.charAt(1),
        isSubmodule: submodule.startsWith('S'),
        ids: words.slice(idsAt, pathAt).filter((id) => !/^0+$/.test(id))
      }
    })
}

function withStatus(files: readonly TrackedFile[], changes: readonly Change[]): TrackedFile[] {
  const letters = new Map(changes.map(({ path, unstaged }) => [path, unstaged]))
  return files.map((file) => {
    const letter = letters.get(file.path) ?? '.'
    if (letter === '.') return file
    if (letter === 'D') return { ...file, status: 'deleted', seen: undefined }
    if (file.mode === SUBMODULE_MODE) return file
    return { ...file, status: letter === 'A' ? 'intended' : 'modified', seen: undefined }
  })
}

function versionsOf(changes: readonly Change[]): Version[] {
  return changes.flatMap(({ path, ids, staged, isSubmodule }) =>
    isSubmodule ? [] : [...new Set(ids)].map((id) => ({ path, id, isTracked: staged !== 'D' }))
  )
}

async function readSettings(reader: GitReader): Promise<GitState['settings']> {
  const settings: GitState['settings'] = {}
  const pattern = `^(${COPIED_SETTINGS.join('|')})$`
  for (const line of await reader.lines('config', '--get-regexp', pattern).catch(() => [])) {
    const [name = '', value = 'true'] = line.split(' ')
    settings[name] = value || 'false'
  }
  // Git would choose the length of short IDs by the number of objects, of which the job has few.
  const shortId = await reader.optional('rev-parse', '--short', 'HEAD')
  if (shortId !== undefined) settings['core.abbrev'] = String(shortId.length)
  return settings
}

async function readUser(reader: GitReader): Promise<GitState['user']> {
  const name = await reader.optional('config', 'user.name')
  const email = await reader.optional('config', 'user.email')
  return GitStateSchema.shape.user.safeParse({ name, email }).data
}

function canFindRenames(changes: readonly Change[], sent: ReadonlySet<string>): boolean {
  const idsOf = ({ ids }: Change): string[] => ids
  const added = changes.filter(({ staged, unstaged }) => staged === 'A' || unstaged === 'A')
  const deleted = changes.filter(({ staged, unstaged }) => staged === 'D' || unstaged === 'D')
  // A file that was moved without an edit is recognized by its ID.
  const withoutMoved = (some: Change[], others: Change[]): Change[] => {
    const otherIds = new Set(others.filter(({ unstaged }) => unstaged === '.').flatMap(idsOf))
    return some.filter(({ unstaged, ids }) => unstaged !== '.' || !ids.some((id) => otherIds.has(id)))
  }
  const sides = [withoutMoved(added, deleted), withoutMoved(deleted, added)]
  return (
    sides.some((side) => side.length === 0) ||
    sides
      .flat()
      .flatMap(idsOf)
      .every((id) => sent.has(id))
  )
}

async function addsAndDeletes(reader: GitReader, commit: string): Promise<boolean> {
  const lines = await reader.lines('diff-tree', '-r', '-m', '--no-commit-id', '--no-renames', '--name-status', commit)
  return ['A', 'D'].every((letter) => lines.some((line) => line.startsWith(letter)))
}

function submoduleWarnings(changes: readonly Change[]): string[] {
  const changed = changes.filter(({ isSubmodule, unstaged }) => isSubmodule && unstaged === 'M')
  if (changed.length === 0) return []
  const names = changed.map(({ path }) => shownName(path))
  return [
    `the job gets the changed files of the submodule ${someNames(names, MAX_NAMES)}, but its git reports no change`
  ]
}
