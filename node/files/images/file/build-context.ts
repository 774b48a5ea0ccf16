/**
 * Keeps credential files and results out of an image's build context, since `COPY . .` would send them to the
 * providers.
 */
import { chmod, mkdir, readdir, readFile, readlink, realpath, stat, symlink } from 'node:fs/promises'
import { join, posix } from 'node:path'
import ignore from 'ignore'
import { linkOrCopy } from '../../../core/disk/hard-link.ts'
import { lossyText, peekText, refuseNul } from '../../../core/disk/text-file.ts'
import { CredentialFilter } from '../../archive/credential-files.ts'
import { isNodeFolder, NODE_FOLDER_SKIP_REASON } from '../../archive/node-folder.ts'

export const DOCKERFILES = ['Dockerfile', 'Containerfile']
/** Builders differ in which of these they use. */
const IGNORE_FILES = ['.dockerignore', '.containerignore', 'Dockerfile.dockerignore', 'Containerfile.containerignore']
const RESULTS_DIR = 'swarm-results'

export interface BuildContext {
  /** Relative to the folder, parents first. */
  entries: Array<{ path: string; type: 'file' | 'folder' | 'link' }>
  /** One message for each excluded path. */
  leftOut: string[]
  /** Whether the Dockerfile copies the whole context. */
  copiesAll: boolean
}

/**
 * Lists the entries of a folder that the builder may see. A credential file is included only if `COPY`, `ADD` or a `!`
 * line in an ignore file names it.
 */
export async function readContext(contextDir: string): Promise<BuildContext> {
  const folder = await realpath(contextDir)
  const readTexts = async (names: readonly string[]): Promise<string[]> =>
    (await Promise.all(names.map(async (name) => await readTextIfExists(join(folder, name))))).flat()
  const ignoreTexts = await readTexts(IGNORE_FILES)
  const dockerfiles = await readTexts(DOCKERFILES)
  const copyPatterns = dockerfiles.flatMap(copiedPaths).map((path) => `!/${path}`)
  const copiesAll = copyPatterns.some((line) => ['!/', '!/*'].includes(line))
  // Every run adds results, so including them would change the image on every build.
  const skipsResults = copiesAll && ![...dockerfiles, ...ignoreTexts].some((text) => text.includes(RESULTS_DIR))
  const filter = await CredentialFilter.of(folder, [...ignoreTexts, ...copyPatterns].join('\n'))
  const isIgnored = ignoreTexts.length === 1 ? createIgnoreTest(ignoreTexts[0] ?? '') : () => false
  const entries: BuildContext['entries'] = []
  const leftOut: string[] = []
  const unreadable: string[] = []
  const walk = async (parent: string): Promise<void> => {
    const children = await readdir(join(folder, parent), { withFileTypes: true }).catch(() => undefined)
    if (children === undefined) unreadable.push(`${parent}/: it cannot be read, so the build finds it empty`)
    for (const child of children ?? []) {
      const path = posix.join(parent, child.name)
      if (isIgnored(path) && ![...DOCKERFILES, ...IGNORE_FILES].includes(path)) continue
      if (!child.isDirectory()) {
        if ((child.isFile() || child.isSymbolicLink()) && !(await filter.leavesOut(path)))
          entries.push({ path, type: child.isFile() ? 'file' : 'link' })
      } else if (await isNodeFolder(join(folder, path))) leftOut.push(`${path}: ${NODE_FOLDER_SKIP_REASON}`)
      else if (skipsResults && child.name === RESULTS_DIR)
        leftOut.push(
          `${path}/: it changes with each run; add ${path} to .dockerignore, or !${path} if the image needs it`
        )
      else {
        entries.push({ path, type: 'folder' })
        await walk(path)
      }
    }
  }
  await walk('')
  leftOut.push(...filter.notes())
  // If nothing is excluded, the builder gets the original folder and reports unreadable paths itself.
  return { entries, copiesAll, leftOut: leftOut.length === 0 ? [] : [...leftOut, ...unreadable] }
}

/** Warns that builders do not read `.swarmignore`, which the user may not expect. */
export function swarmignoreWarnings(folder: string, { entries, copiesAll }: BuildContext): string[] {
  const rules = ignore({ allowRelativePaths: true }).add(peekText(join(folder, '.swarmignore')))
  const ignoredFiles = entries.filter(({ path, type }) => type === 'file' && rules.ignores(path))
  if (!copiesAll || ignoredFiles[0] === undefined) return []
  return [`.swarmignore does not apply; to keep files such as ${ignoredFiles[0].path} here, list them in .dockerignore`]
}

/**
 * Returns `[text]`, or `[]` if the file is missing. Builders read bytes, so they would skip patterns in UTF-16, and copy
 * the files that those exclude.
 * @throws TextFileError
 */
async function readTextIfExists(file: string): Promise<string[]> {
  const bytes = await readFile(file).catch(() => undefined)
  if (bytes === undefined) return []
  refuseNul(bytes.toString(), file)
  return [lossyText(bytes)]
}

/**
 * Copies only these entries into a new folder. This works with every builder, unlike an ignore file outside the
 * context.
 */
export async function copyContext(folder: string, { entries }: BuildContext, into: string): Promise<void> {
  await mkdir(into)
  for (const { path, type } of entries) {
    const from = join(folder, path)
    const to = join(into, path)
    if (type === 'file') await linkOrCopy(from, to)
    else if (type === 'link') await symlink(await readlink(from), to)
    else await mkdir(to).then(async () => await chmod(to, (await stat(from)).mode | 0o700))
  }
}

/** Whether a `RUN` line has a bind mount, which is the default type. */
export async function hasBindMount(folder: string): Promise<boolean> {
  const texts = DOCKERFILES.map(async (name) => await readFile(join(folder, name), 'utf8').catch(() => ''))
  return (await Promise.all(texts)).some((text) => /^[^#\n]*--mount=(?!\S*type=(cache|secret|ssh|tmpfs))/m.test(text))
}

/** The sources of a Dockerfile's `COPY` and `ADD` lines. */
function copiedPaths(dockerfile: string): string[] {
  const lines = dockerfile.replaceAll(/\\[ \t]*\r?\n/g, ' ').matchAll(/^\s*(?:COPY|ADD)\s+(?!.*--from=)(.*)/gim)
  return [...lines].flatMap(([, args = '']) =>
    (args.match(/[^\s",[\]]+/g) ?? []).slice(0, -1).map(normalizeContextPath)
  )
}

/**
 * Returns a test for paths that the builder will certainly ignore, so that they need not be copied. Paths that a `!`
 * line might re-include are left to the builder.
 */
function createIgnoreTest(text: string): (path: string) => boolean {
  const lines = text.split('\n').map((line) => line.trim())
  const patterns = lines
    .filter((line) => line !== '' && !/^[#!]/.test(line))
    .map((line) => `/${normalizeContextPath(line)}`)
  const rules = ignore({ ignorecase: false, allowRelativePaths: true }).add(patterns)
  const firstComponent = (path: string): string => path.split('/', 1)[0] ?? ''
  const reincludedRoots = lines
    .filter((line) => line.startsWith('!'))
    .map((line) => firstComponent(normalizeContextPath(line.slice(1).trim())))
  return (path) =>
    rules.ignores(path) && !reincludedRoots.some((root) => root === firstComponent(path) || /[*?[\\]|^$/.test(root))
}

function normalizeContextPath(path: string): string {
  return posix.join('/', path).slice(1).replace(/\/$/, '')
}
