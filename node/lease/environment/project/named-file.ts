/**
 * Reads the files of `--requirements`: a lock, several files, or one with paths, URLs or a private index. Providers get any
 * other as it is.
 */
import { basename, dirname, relative, resolve } from 'node:path'
import { checkGranted } from '../../../core/disk/granted.ts'
import { LayerError, LayerErrorCode, refusal } from '../errors.ts'
import { PYLOCK, readRequirementsFile } from '../packages/requirements-file.ts'
import { logicalLines, optionProblem, parseRequirements, placeOf, sectionHead } from '../packages/requirements.ts'
import { type Declared, isVendor, itself, local, NO_SETS, type ProjectFile } from './declared.ts'
import { withLogin } from './fetch/downloads.ts'
import { readPipLines } from './pip-lines.ts'
import { whyUnread } from './project-files.ts'

const ACCEPTED = /^(-e|--editable|-i|--index-url|--extra-index-url|-f|--find-links|--hash|-c)$/

/** Undefined for a single plain file, and for one whose errors the node reports. @param dir where relative paths start */
export async function readNamedFiles(
  paths: readonly string[],
  dir: string,
  env: NodeJS.ProcessEnv
): Promise<ProjectFile | undefined> {
  const lock = paths.find((path) => PYLOCK.test(basename(path)))
  const file = lock === undefined ? await readLists(paths, dir, env) : await readLock(lock, paths, dir)
  if (file === undefined) return undefined
  // The version of Ray chooses the providers.
  const ray = file.packages.flatMap(({ name, line }) => (name === 'ray' ? parseRequirements(line) : []))
  return {
    ...file,
    isLocked: true,
    options: [...file.options, ...ray.map((each) => each.text)],
    packages: file.packages.map((each) => (each.isMention ? each : { ...each, isRequested: true }))
  }
}

/** As for uv, it stands alone, and its paths start in its own directory. */
async function readLock(path: string, paths: readonly string[], dir: string): Promise<ProjectFile> {
  const name = basename(path)
  if (paths.length > 1) throw refusal(`the lock ${name} cannot be combined with another file: add packages with --with`)
  checkGranted(path)
  const { readPylock } = await import('./pylock-file.ts')
  const file = await readPylock(path, NO_SETS).catch((cause: unknown) => {
    throw refusal(`${name} cannot be used: ${whyUnread(cause)}`, cause)
  })
  const fromDir = (place: string): string => relative(dir, resolve(dirname(path), place)) || '.'
  const moved = (each: Declared): Declared => {
    const { pinned } = each.indexes ?? {}
    if (pinned !== undefined && !URL.canParse(pinned)) return { ...each, indexes: { pinned: fromDir(pinned) } }
    if (each.folder === undefined) return each
    const folder = fromDir(each.folder)
    if (folder === '.') return { ...each, ...itself(each.name) }
    return { ...each, ...local(each.name, folder), origin: { ...each.origin, path: folder } }
  }
  return { ...file, packages: file.packages.map(moved) }
}

async function readLists(
  paths: readonly string[],
  dir: string,
  env: NodeJS.ProcessEnv
): Promise<ProjectFile | undefined> {
  const isSingle = paths.length === 1
  const names = paths.map((path) => basename(path)).join(', ')
  const text = isSingle ? await readRequirementsFile(paths.join()).catch(() => '') : await joinedText(paths)
  const lines = logicalLines(text)
  if (isSingle && !lines.some((line) => /^[-.]|[@/]|\.(whl|zip|gz)$/.test(line.text))) return undefined
  const file = await readPipLines(text, dir, NO_SETS).catch((cause: Error) => {
    throw new LayerError(LayerErrorCode.requirements, `${names}: ${cause.message}`, { cause })
  })
  // Providers whose owners allow it use an index without a login themselves.
  const isPrivate = file.indexUses?.some(
    ({ url, role }) => (role === 'links' && !isVendor(url)) || /\/\/[^/]*@/.test(withLogin(url, env))
  )
  if (isSingle && !isPrivate && file.packages.every(({ origin, folder }) => (origin ?? folder) === undefined))
    return undefined
  for (const line of lines) {
    const refused = line.text.match(/(?<!\S)(--[\w-]+|-\w)/g)?.find((option) => !ACCEPTED.test(option))
    if (refused !== undefined)
      throw new LayerError(LayerErrorCode.requirements, `${placeOf(line)}: '${refused}': ${optionProblem(refused)}`)
  }
  const missing = file.indexUses?.find(({ url, role }) => role === 'links' && !/:\/\/|\$/.test(url))
  if (missing !== undefined)
    throw new LayerError(LayerErrorCode.requirements, `${names}: --find-links ${missing.url} is not a directory`)
  return file
}

/** As for pip, the options of one file apply to all of them. */
async function joinedText(paths: readonly string[]): Promise<string> {
  const texts = paths.map(async (path) => `${sectionHead(basename(path))}\n${await readRequirementsFile(path)}`)
  // The empty line ends a last line that a backslash continues.
  return (await Promise.all(texts)).join('\n\n')
}
