/**
 * Reads the files passed to `--requirements`, if they are a lock file, several files, or one file with paths, URLs or a
 * private index. Any other file is sent to providers unchanged.
 */
import { basename, dirname, relative, resolve } from 'node:path'
import { checkGranted } from '../../../core/disk/granted.ts'
import { LayerError, LayerErrorCode, requirementsError } from '../errors.ts'
import { PYLOCK, readRequirementsFile } from '../packages/requirements-file.ts'
import {
  logicalLines,
  optionProblem,
  parseRequirements,
  formatRequirementLocation,
  sectionHead
} from '../packages/requirements.ts'
import {
  type DeclaredPackage,
  isVendor,
  projectItself,
  localPackage,
  MAIN_DEPENDENCIES_ONLY,
  type ProjectFile
} from './declared.ts'
import { withLogin } from './fetch/downloads.ts'
import { readPipLines } from './pip-lines.ts'
import { describeReadError } from './project-files.ts'

const ACCEPTED_OPTIONS = /^(-e|--editable|-i|--index-url|--extra-index-url|-f|--find-links|--hash|-c)$/

/**
 * Returns undefined for a single plain file, and for a file whose errors the node will report.
 * @param dir the base directory for relative paths
 */
export async function readNamedFiles(
  paths: readonly string[],
  dir: string,
  env: NodeJS.ProcessEnv
): Promise<ProjectFile | undefined> {
  const lock = paths.find((path) => PYLOCK.test(basename(path)))
  const file = lock === undefined ? await readRequirementsFiles(paths, dir, env) : await readLock(lock, paths, dir)
  if (file === undefined) return undefined
  // The Ray version determines which providers can run the job.
  const ray = file.packages.flatMap(({ name, line }) => (name === 'ray' ? parseRequirements(line) : []))
  return {
    ...file,
    isLocked: true,
    options: [...file.options, ...ray.map((each) => each.text)],
    packages: file.packages.map((each) => (each.isMention ? each : { ...each, isRequested: true }))
  }
}

/** As in uv, a lock file cannot be combined with other files, and its paths are relative to its own directory. */
async function readLock(path: string, paths: readonly string[], dir: string): Promise<ProjectFile> {
  const name = basename(path)
  if (paths.length > 1)
    throw requirementsError(`the lock ${name} cannot be combined with another file: add packages with --with`)
  checkGranted(path)
  const { readPylock } = await import('./pylock-file.ts')
  const file = await readPylock(path, MAIN_DEPENDENCIES_ONLY).catch((cause: unknown) => {
    throw requirementsError(`${name} cannot be used: ${describeReadError(cause)}`, cause)
  })
  const relativeToDir = (lockPath: string): string => relative(dir, resolve(dirname(path), lockPath)) || '.'
  const rebasePaths = (each: DeclaredPackage): DeclaredPackage => {
    const { pinned } = each.indexes ?? {}
    if (pinned !== undefined && !URL.canParse(pinned)) return { ...each, indexes: { pinned: relativeToDir(pinned) } }
    if (each.folder === undefined) return each
    const folder = relativeToDir(each.folder)
    if (folder === '.') return { ...each, ...projectItself(each.name) }
    return { ...each, ...localPackage(each.name, folder), origin: { ...each.origin, path: folder } }
  }
  return { ...file, packages: file.packages.map(rebasePaths) }
}

async function readRequirementsFiles(
  paths: readonly string[],
  dir: string,
  env: NodeJS.ProcessEnv
): Promise<ProjectFile | undefined> {
  const isSingle = paths.length === 1
  const names = paths.map((path) => basename(path)).join(', ')
  const text = isSingle ? await readRequirementsFile(paths.join()).catch(() => '') : await concatenateFiles(paths)
  const lines = logicalLines(text)
  if (isSingle && !lines.some((line) => /^[-.]|[@/]|\.(whl|zip|gz)$/.test(line.text))) return undefined
  const file = await readPipLines(text, dir, MAIN_DEPENDENCIES_ONLY).catch((cause: Error) => {
    throw new LayerError(LayerErrorCode.requirements, `${names}: ${cause.message}`, { cause })
  })
  // Providers access an index that needs no credentials directly, if their owners allow it.
  const isPrivate = file.indexUses?.some(
    ({ url, role }) => (role === 'links' && !isVendor(url)) || /\/\/[^/]*@/.test(withLogin(url, env))
  )
  if (isSingle && !isPrivate && file.packages.every(({ origin, folder }) => (origin ?? folder) === undefined))
    return undefined
  for (const line of lines) {
    const unsupportedOption = line.text
      .match(/(?<!\S)(--[\w-]+|-\w)/g)
      ?.find((option) => !ACCEPTED_OPTIONS.test(option))
    if (unsupportedOption !== undefined)
      throw new LayerError(
        LayerErrorCode.requirements,
        `${formatRequirementLocation(line)}: '${unsupportedOption}': ${optionProblem(unsupportedOption)}`
      )
  }
  const missingLinksDir = file.indexUses?.find(({ url, role }) => role === 'links' && !/:\/\/|\$/.test(url))
  if (missingLinksDir !== undefined)
    throw new LayerError(
      LayerErrorCode.requirements,
      `${names}: --find-links ${missingLinksDir.url} is not a directory`
    )
  return file
}

/** As in pip, the options of one file apply to all files. */
async function concatenateFiles(paths: readonly string[]): Promise<string> {
  const texts = paths.map(async (path) => `${sectionHead(basename(path))}\n${await readRequirementsFile(path)}`)
  // The blank line terminates a last line that ends in a backslash.
  return (await Promise.all(texts)).join('\n\n')
}
