/** Reads the ignore rules of a folder from the disk. */
import { existsSync } from 'node:fs'
import { readdir, readFile, realpath, stat } from 'node:fs/promises'
import { dirname, join, relative } from 'node:path'
import { cachedScan } from '../../core/disk/scan-cache.ts'
import { decodeText, lossyText } from '../../core/disk/text-file.ts'
import { bytesOf, nameOf, shownName } from './byte-names.ts'
import { gitSettings, isRepository, repositoryOf, trackedPaths } from './git-repository.ts'
import {
  type ParentRules,
  type GitFile,
  type GitRule,
  IGNORE_FILES,
  IgnoreRules,
  type OuterRules
} from './ignore-rules.ts'

/** A probe name that only catch-all patterns such as `*` match. */
const ANY_NAME = '\u0001'.repeat(16)

/**
 * The directory into which `swarm --on`, which runs a command on another machine, uploads a snapshot of the working
 * directory. Git's rules do not apply there: they were applied on the source machine, which alone knows the tracked
 * files.
 */
export const SNAPSHOTS_FOLDER = 'swarm-on-snapshots'

/** Maps a path in such a snapshot back to its path on the source machine. Other paths are unchanged. */
export function originalPath(path: string): string {
  return path.replace(new RegExp(`^.*/${SNAPSHOTS_FOLDER}/[^/]+`), '')
}

/**
 * @param parentRules the rules inherited from the parent directory
 * @param isUserFolder false for a directory that a node created, to which no repository's rules apply
 */
export async function readRules(path: string, parentRules?: ParentRules, isUserFolder = true): Promise<IgnoreRules> {
  if (path.includes(`/${SNAPSHOTS_FOLDER}/`))
    return IgnoreRules.of(['', await readPatterns(`${path}/.swarmignore`)], parentRules)
  const texts = await Promise.all(IGNORE_FILES.map(async (name) => await readPatterns(`${path}/${name}`)))
  const hasOuter = isUserFolder && (parentRules === undefined || isRepository(path))
  const outer = hasOuter
    ? await outerRules(await realpath(path).catch(() => path), parentRules === undefined)
    : undefined
  return IgnoreRules.of(texts, parentRules, outer)
}

/** `.git/info/exclude (*.pt)` */
export function ruleText({ file, pattern }: Pick<GitRule, 'file' | 'pattern'>): string {
  return shownName(`${file} (${pattern})`)
}

/**
 * Reads an ignore file. Returns '' if it does not exist.
 * @throws TextFileError if its encoding would keep a pattern from matching, so that ignored files would be packed
 */
export async function readPatterns(file: string): Promise<string> {
  if (!existsSync(bytesOf(file))) return ''
  const bytes = await readFile(bytesOf(file)).catch(() => new Uint8Array())
  try {
    return decodeText(bytes, shownName(file))
  } catch (error) {
    // Git compares bytes, so any encoding works. But a pattern with NUL bytes matches no name.
    if (file.endsWith('/.gitignore') && !bytes.includes(0)) return nameOf(Buffer.from(bytes))
    const text = lossyText(bytes)
    const isComment = (line: string): boolean => line.startsWith('#')
    // Only comments may have invalid bytes.
    if (!bytes.includes(0) && text.split('\n').every((line) => isComment(line) || !line.includes('\uFFFD'))) return text
    throw error
  }
}

/**
 * Git's ignore rules from outside a directory: its ancestors' `.gitignore` files, `info/exclude` and the global files.
 */
async function outerRules(dir: string, isWorkingDir: boolean): Promise<OuterRules | undefined> {
  const repoRoot = repositoryOf(dir)
  if (repoRoot === undefined) return undefined
  const { excludeFiles, ignoresCase, problem } = await cachedScan(
    ['git', repoRoot],
    async () => await gitSettings(repoRoot)
  )
  const outer: OuterRules = { files: [], ignoresCase, warnings: [] }
  const warn = (what: string, why: string): void => {
    outer.warnings.push(shownName(`cannot read ${what} (${why}), so files that git ignores may be uploaded`))
  }
  if (problem !== undefined) warn(`git's settings for ${repoRoot}`, problem)
  const add = async (path: string, base: string): Promise<void> => {
    const file = isWorkingDir && path.startsWith(`${repoRoot}/`) ? relative(dir, path) : path
    const prefix = base === dir ? '' : `${relative(base, dir)}/`
    try {
      if ((await stat(bytesOf(path))).isFile())
        outer.files.push({ file, prefix, text: textOf(await readFile(bytesOf(path))), isOuter: true })
    } catch (error) {
      const { code = '' } = error as NodeJS.ErrnoException
      if (!['ENOENT', 'ENOTDIR'].includes(code)) warn(file, code)
    }
  }
  for (let current = dir; current !== repoRoot; current = dirname(current))
    await add(join(dirname(current), '.gitignore'), dirname(current))
  for (const path of new Set(excludeFiles)) await add(path, repoRoot)
  const rule = isWorkingDir
    ? (ruleIgnoringFolder(outer, relative(repoRoot, dir)) ?? (await ruleIgnoringAllFiles(outer, dir)))
    : undefined
  if (rule === undefined) return outer
  // A user who runs a job in a fully ignored directory does not want an empty upload.
  outer.warnings.push(
    `the working directory is uploaded although ${ruleText(rule)} ignores all of it; list what must stay here in .swarmignore`
  )
  return { ...outer, files: outer.files.map((file) => withoutCatchAll(file, outer)) }
}

/** Decodes leniently, because git compares bytes and accepts any encoding. */
function textOf(bytes: Buffer): string {
  try {
    return decodeText(bytes, '')
  } catch {
    return nameOf(bytes)
  }
}

/**
 * The rule that ignores a directory or one of its ancestors.
 * @param path relative to the repository root
 */
function ruleIgnoringFolder(outer: OuterRules, path: string): GitRule | undefined {
  let { files } = outer
  for (const name of path.split('/').filter(Boolean).reverse()) {
    files = files.flatMap((file) =>
      file.prefix === '' ? [] : { ...file, prefix: file.prefix.slice(0, -name.length - 1) }
    )
    const rule = IgnoreRules.of([], undefined, { ...outer, files }).gitRule(name, true)
    if (rule !== undefined) return rule
  }
  return undefined
}

/**
 * A rule such as `scratch/*` that ignores all of a directory's files, unless exceptions or tracked files show that it
 * is meant to select among them.
 */
async function ruleIgnoringAllFiles(outer: OuterRules, dir: string): Promise<GitRule | undefined> {
  const rules = IgnoreRules.of([await readPatterns(`${dir}/.gitignore`)], undefined, outer)
  const rule = rules.gitRule(ANY_NAME, false)
  if (rule?.isOuter !== true) return undefined
  const tracked = await trackedPaths(dir)
  const visible = (await readdir(dir, { withFileTypes: true })).filter(({ name }) => !name.startsWith('.'))
  return visible.some((each) => tracked.has(each.name) || (each.isFile() && !rules.ignores(each.name, false)))
    ? undefined
    : rule
}

function withoutCatchAll(file: GitFile, outer: OuterRules): GitFile {
  const isCatchAll = (text: string): boolean =>
    IgnoreRules.of([], undefined, { ...outer, files: [{ ...file, text }] }).ignores(ANY_NAME, true)
  return { ...file, text: file.text.replaceAll(/^.+$/gm, (line) => (isCatchAll(line) ? '' : line)) }
}
