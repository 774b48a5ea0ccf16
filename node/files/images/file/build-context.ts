/** Keeps credential files and results out of the context of an image build, since `COPY . .` would take them to the providers. */
import { chmod, mkdir, readdir, readFile, readlink, realpath, stat, symlink } from 'node:fs/promises'
import { join, posix } from 'node:path'
import ignore from 'ignore'
import { linkOrCopy } from '../../../core/disk/hard-link.ts'
import { peekText, wideEncodingOf } from '../../../core/disk/text-file.ts'
import { CredentialFilter } from '../../archive/credential-files.ts'
import { isNodeFolder, NODE_STAYS } from '../../archive/node-folder.ts'
import { ImageError, ImageErrorCode } from '../errors.ts'

export const DOCKERFILES = ['Dockerfile', 'Containerfile']
/** Builders differ in which of them counts. */
const IGNORE_FILES = ['.dockerignore', '.containerignore', 'Dockerfile.dockerignore', 'Containerfile.containerignore']
const RESULTS = 'swarm-results'

export interface BuildContext {
  /** Relative to the folder, parents first. */
  entries: Array<{ path: string; type: 'file' | 'folder' | 'link' }>
  /** One sentence for each thing that is kept from the builder. */
  leftOut: string[]
  /** Whether the Dockerfile copies the whole context. */
  copiesAll: boolean
}

/** Lists what a builder may see of a folder. A file is named by `COPY` or `ADD`, or by a `!` line in an ignore file. */
export async function readContext(named: string): Promise<BuildContext> {
  const folder = await realpath(named)
  const textsOf = async (names: readonly string[]): Promise<string[]> =>
    (await Promise.all(names.map(async (name) => await textOf(join(folder, name))))).flat()
  const ignoreTexts = await textsOf(IGNORE_FILES)
  const dockerfiles = await textsOf(DOCKERFILES)
  const copied = dockerfiles.flatMap(copiedPaths).map((path) => `!/${path}`)
  const copiesAll = copied.some((line) => ['!/', '!/*'].includes(line))
  // Each run adds results, so an image with them would never be the same twice.
  const skipsResults = copiesAll && ![...dockerfiles, ...ignoreTexts].some((text) => text.includes(RESULTS))
  const filter = await CredentialFilter.of(folder, [...ignoreTexts, ...copied].join('\n'))
  const isIgnored = ignoreTexts.length === 1 ? surelyIgnored(ignoreTexts[0] ?? '') : () => false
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
      } else if (await isNodeFolder(join(folder, path))) leftOut.push(`${path}: ${NODE_STAYS}`)
      else if (skipsResults && child.name === RESULTS)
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
  // With nothing left out, the builder gets the folder itself, and reports what it cannot read.
  return { entries, copiesAll, leftOut: leftOut.length === 0 ? [] : [...leftOut, ...unreadable] }
}

/** Builders do not read `.swarmignore`, although its author may expect that. */
export function swarmignoreWarnings(folder: string, { entries, copiesAll }: BuildContext): string[] {
  const rules = ignore({ allowRelativePaths: true }).add(peekText(join(folder, '.swarmignore')))
  const listed = entries.filter(({ path, type }) => type === 'file' && rules.ignores(path))
  if (!copiesAll || listed[0] === undefined) return []
  return [`.swarmignore does not apply; to keep files such as ${listed[0].path} here, list them in .dockerignore`]
}

/** Empty if the file is missing. A builder skips the patterns that it cannot read, and copies what they exclude. */
async function textOf(file: string): Promise<string[]> {
  const bytes = await readFile(file).catch(() => undefined)
  if (bytes === undefined) return []
  // PowerShell's `>>` appends UTF-16 to any file.
  const encoding = wideEncodingOf(bytes) ?? (bytes.includes(0) ? 'partly UTF-16' : undefined)
  if (encoding === undefined) return [new TextDecoder().decode(bytes)]
  throw new ImageError(
    ImageErrorCode.build,
    `${file} is ${encoding}, which image builders cannot read: save it as UTF-8`
  )
}

/** Makes a folder with these entries alone. That works with every builder, unlike an ignore file outside of the context. */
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
  return [...lines].flatMap(([, words = '']) => (words.match(/[^\s",[\]]+/g) ?? []).slice(0, -1).map(fromTop))
}

/** Saves copying what the builder ignores anyway. Whatever a `!` line might include again is left to the builder. */
function surelyIgnored(text: string): (path: string) => boolean {
  const lines = text.split('\n').map((line) => line.trim())
  const patterns = lines.filter((line) => line !== '' && !/^[#!]/.test(line)).map((line) => `/${fromTop(line)}`)
  const rules = ignore({ ignorecase: false, allowRelativePaths: true }).add(patterns)
  const topOf = (path: string): string => path.split('/', 1)[0] ?? ''
  const included = lines.filter((line) => line.startsWith('!')).map((line) => topOf(fromTop(line.slice(1).trim())))
  return (path) => rules.ignores(path) && !included.some((top) => top === topOf(path) || /[*?[\\]|^$/.test(top))
}

function fromTop(path: string): string {
  return posix.join('/', path).slice(1).replace(/\/$/, '')
}
