/** Compares the results of a job's members, to find directories that the program expected them to share. */
import { createHash } from 'node:crypto'
import { constants, open } from 'node:fs/promises'
import { posix } from 'node:path'
import { RAY_RESULTS, type UnsharedFiles } from '../../../core/text/unshared.ts'
import { pathIn } from '../../archive/byte-names.ts'
import { OUTSIDE_FOLDERS } from '../../output-schema.ts'
import { isByProduct } from './by-products.ts'
import type { ListedFile } from './listing.ts'

/** Reading all of a large result would delay the job's end. So files of equal name and size are only sampled. */
const MAX_SAMPLED_FILES = 1000
const SAMPLE_BYTES = 64 * 1024
const MAX_DIRECTORIES = 10

/** A name that changes between checkpoints or runs, such as `checkpoint-500`, `global_step3` or a date. */
const NUMBERED = /(^|[-_=]|step|epoch)\d+(\.ckpt)?$/
/** At the top, where the advice would be to change the program, a name like `gpt-2` does not count. */
const GENERATED = /^(checkpoint|(global_?)?step|epoch)[-_=]?\d+$|\d{4}-?\d\d-?\d\d/
const MISSING_FILE_ERROR = /FileNotFoundError|no such file|does not exist/i
const PATHS = /(?<!\w)'([^']+)'|"([^"]+)"|([^\s'":,()]*[/.][^\s'":,()]*\w)/g
/** The process sandbox has a root directory before `/work`. */
const WORK_PREFIX = /^(\/.*\/swarm-[0-9a-f]{10})?\/work\//

export interface MemberFiles {
  /** Where the files are on this machine, or '' if they went straight to a bucket. */
  folder: string
  /** What the member wrote in its working directory. */
  files: readonly ListedFile[]
}

/**
 * @param errorLines the last lines of the program, if it has failed
 * @param subdir the working directory, relative to `/work`
 */
export async function findUnshared(
  members: readonly MemberFiles[],
  errorLines: readonly string[],
  subdir = ''
): Promise<UnsharedFiles | undefined> {
  const missing = findMissing(members, errorLines, subdir)
  const found = [...(missing === undefined ? [] : [missing.directory]), ...(await splitDirectories(members))]
  const groups = Map.groupBy(found, (directory) => directory.split('/')[0])
  const directories = [...new Set(Array.from(groups.values(), stableParent))].slice(0, MAX_DIRECTORIES)
  return directories.length === 0 ? undefined : { directories, ...(missing && { missingFile: missing.path }) }
}

/** The deepest directories in which several members have files of their own. */
async function splitDirectories(members: readonly MemberFiles[]): Promise<string[]> {
  const all = members.flatMap((member) => member.files.map((file) => ({ ...file, member })))
  const writers = new Map<string, Set<MemberFiles>>()
  let samplesLeft = MAX_SAMPLED_FILES
  for (const [path, copies] of Map.groupBy(all, (file) => file.path)) {
    // No flag shares the home or `/tmp`.
    if (isByProduct(path) || OUTSIDE_FOLDERS.some((folder) => path.startsWith(`${folder}/`))) continue
    if (copies.length > 1 && new Set(copies.map(({ sizeBytes }) => sizeBytes)).size === 1) {
      if (samplesLeft-- <= 0) continue
      const samples = copies.map(async (copy) => await sampleOf(copy.member.folder, copy))
      if (new Set(await Promise.all(samples).catch(() => [])).size < 2) continue
    }
    for (const { member } of copies)
      for (let at = posix.dirname(path); writers.get(at)?.has(member) !== true; at = parentOf(at))
        writers.set(at, (writers.get(at) ?? new Set<MemberFiles>()).add(member))
  }
  const split = [...writers].flatMap(([directory, { size }]) => (size > 1 ? directory : []))
  const parents = new Set(split.filter((directory) => directory.includes('/')).map(parentOf))
  return split.filter((directory) => !parents.has(directory)).sort()
}

/** Stops at the top level: members that each keep to a directory of their own there have none in common. */
function parentOf(directory: string): string {
  return directory.includes('/') ? posix.dirname(directory) : directory
}

/** A digest of the start, middle and end of a file. */
async function sampleOf(folder: string, { path, sizeBytes }: ListedFile): Promise<string> {
  if (folder === '') return ''
  await using file = await open(pathIn(folder, path), constants.O_RDONLY | constants.O_NOFOLLOW)
  const digest = createHash('sha256')
  const buffer = Buffer.alloc(Math.min(sizeBytes, SAMPLE_BYTES))
  const last = sizeBytes - buffer.length
  for (const position of new Set([0, Math.floor(last / 2), last]))
    digest.update((await file.read({ buffer, position })).buffer)
  return digest.digest('hex')
}

/** The directory that contains all of these, and that the next run will use too. */
function stableParent(directories: readonly string[]): string {
  const [first = [], ...others] = directories.map((directory) => directory.split('/'))
  if (first[0] === RAY_RESULTS) return RAY_RESULTS
  const isNumbered = (name: string, at: number): boolean => GENERATED.test(name) || (at > 0 && NUMBERED.test(name))
  const end = first.findIndex((name, at) => isNumbered(name, at) || others.some((other) => other[at] !== name))
  return (end < 0 ? first : first.slice(0, end)).join('/') || '.'
}

/** A path that the program did not find, and that only some of the members have written. */
function findMissing(
  members: readonly MemberFiles[],
  errorLines: readonly string[],
  subdir: string
): { path: string; directory: string } | undefined {
  for (const line of errorLines.filter((each) => MISSING_FILE_ERROR.test(each)).reverse())
    for (const [, single, double, bare] of line.matchAll(PATHS)) {
      const named = posix.normalize(single ?? double ?? bare ?? '').replace(/\/$/, '')
      const path = WORK_PREFIX.test(named) ? posix.relative(`/${subdir}`, named.replace(WORK_PREFIX, '/')) : named
      const found = members.flatMap(({ files }) => files.find((file) => `${file.path}/`.startsWith(`${path}/`)) ?? [])
      if (found.length > 0 && found.length < members.length)
        return { path, directory: found[0]?.path === path ? posix.dirname(path) : path }
    }
  return undefined
}
