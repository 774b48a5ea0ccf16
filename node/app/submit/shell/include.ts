/** Checks the paths of `--include`, and turns the large ones into datasets. */
import { existsSync, globSync, lstatSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, join, relative, resolve } from 'node:path'
import { MAX_DATASETS } from '../../../../protocol/messages/shape.ts'
import { trackedPaths } from '../../../files/archive/git-repository.ts'
import { readRules } from '../../../files/archive/ignore-files.ts'
import { ARCHIVE_LIMITS } from '../../../files/archive/limits.ts'
import { uploadRoot } from '../../../files/archive/upload-root.ts'
import { isWithheld } from '../../../files/archive/include/included.ts'
import { survey } from '../../../files/archive/include/survey.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { UsageError } from '../../command/errors.ts'
import type { Submission } from '../job/submission.ts'
import { RESULTS_FOLDER } from '../../../files/ignored-results.ts'

/** A dataset is hashed once and never packed, so a larger path is faster as one. */
const MAX_PACKED_BYTES = 64 << 20
/** What all included paths may add to the archive, which leaves room for the project. */
const ARCHIVE_SHARE = { sizeBytes: 256 << 20, files: 20_000 }
/** More large paths in one directory share a dataset. */
const MAX_SINGLE_PATHS = 8

export type IncludeFields = Pick<Submission, 'include' | 'data' | 'repository'>

/**
 * @param excluded absolute paths that the job does not upload
 * @throws UsageError
 */
export async function withIncluded<Job extends IncludeFields>(
  job: Job,
  dir: string,
  excluded: readonly string[],
  env: NodeJS.ProcessEnv
): Promise<Job> {
  if (dir === '') throw new UsageError('--include needs a working directory', 'add --working-dir, or use --data')
  const root = uploadRoot(dir, job)
  const rules = await readRules(root)
  const tracked = await trackedPaths(root)
  const data = [...(job.data ?? [])]
  const without = new Set([...excluded, ...data.flatMap(({ path }) => path ?? [])])
  const words = [job.include ?? []].flat()
  const named = new Set(words.map((word) => resolve(dir, word)))
  const room = { ...ARCHIVE_SHARE }
  const include: string[] = []
  const large = new Map<string, string[]>()
  for (const path of new Set(words.flatMap((word) => pathsOf(word, dir)).sort())) {
    const name = relative(dir, path) || '.'
    checkPlace(name, path, root)
    const budget = { entries: ARCHIVE_LIMITS.maxEntries }
    const found = await survey(path, rules, { root, without, env, budget, tracked, countsTracked: true }).catch(
      (cause: Error) => {
        throw new UsageError(`--include ${name}: ${cause.message}`, 'make it readable, or list it in .swarmignore')
      }
    )
    const problem = found.except.get('')
    if (problem !== undefined && !named.has(path)) continue
    if (problem !== undefined)
      throw new UsageError(`--include ${name}: ${problem}`, 'remove the flag; --data NAME=PATH sends any path')
    if (budget.entries === 0)
      throw new UsageError(
        `--include ${name}: it has ${ARCHIVE_LIMITS.maxEntries} files or more`,
        'include a part of it, or pack small files into archives'
      )
    // An archive cannot carry the symlink, and all behind it stays out, such as a map's inputs.
    if (found.files === 0 && found.except.size > 0 && lstatSync(path).isSymbolicLink()) continue
    include.push(name)
    const fits = found.sizeBytes <= Math.min(MAX_PACKED_BYTES, room.sizeBytes) && found.files <= room.files
    if (found.files === 0 || (fits && !found.hasOuterLinks)) {
      room.sizeBytes -= found.sizeBytes
      room.files -= found.files
      continue
    }
    // A dataset turns links into copies, and the program could then not replace one such as `latest-run`.
    large.set(path, [...new Set([...found.except.keys(), ...found.innerLinks])])
  }
  for (const [path, except] of merged(large, root, MAX_DATASETS - data.length)) {
    const folder = statSync(path).isDirectory() ? path : dirname(path)
    data.push({ name: `included-${data.length + 1}`, path, placeIn: relative(root, folder), except: except.sort() })
  }
  if (data.length > MAX_DATASETS)
    throw new UsageError(
      `--include: a job can have at most ${MAX_DATASETS} large paths, symlinks and datasets`,
      'include a directory that contains several of them'
    )
  return { ...job, include, data }
}

/**
 * Replaces large paths by their directories: where one has many, and from the deepest upwards while there are too many.
 * @param large for each path, what stays out of it
 */
function merged(large: ReadonlyMap<string, string[]>, root: string, most: number): Map<string, string[]> {
  const sets = new Map(large)
  const merge = (folder: string, paths: readonly string[]): void => {
    // The results' directory may appear before the node lists the files.
    const others = [...new Set([...readdirSync(folder), RESULTS_FOLDER])].filter(
      (name) => !sets.has(join(folder, name))
    )
    const inner = paths.flatMap((path) => sets.get(path)?.map((name) => join(basename(path), name)) ?? [])
    for (const path of paths) sets.delete(path)
    sets.set(folder, [...others, ...inner])
  }
  const depthOf = (path: string): number => path.split('/').length
  for (let depth = Math.max(0, ...Array.from(sets.keys(), depthOf)); depth > depthOf(root); depth--) {
    const deepest = [...sets.keys()].filter((path) => depthOf(path) === depth)
    const isCrowded = sets.size > most
    for (const [folder, paths] of Map.groupBy(deepest, dirname))
      if (!sets.has(folder) && (isCrowded || paths.length > MAX_SINGLE_PATHS)) merge(folder, paths)
  }
  return sets
}

/** A pattern does not name its matches, so it skips those that look like secrets. */
function pathsOf(word: string, dir: string): string[] {
  if (existsSync(resolve(dir, word))) return [resolve(dir, word)]
  const matches = globSync(word, { cwd: dir }).map((path) => resolve(dir, path))
  if (matches.length === 0)
    throw new UsageError(`--include ${word}: it does not exist in ${dir}`, 'give a path relative to that directory')
  return matches.filter((path) => !isWithheld(path, lstatSync(path).isDirectory(), true))
}

function checkPlace(name: string, path: string, root: string): void {
  if (path === root) throw new UsageError(`--include ${name}: it is the whole upload`, 'name the paths in it')
  if (!isWithin(path, root))
    throw new UsageError(
      `--include ${name}: it is outside ${root}`,
      'add --repository for a path in the git repository, or else use --data NAME=PATH'
    )
  if (relative(root, path).split('/').includes('.git'))
    throw new UsageError(`--include ${name}: .git is never uploaded`, '--repository gives the job a .git of its own')
  if (realpathSync(dirname(path)) !== join(realpathSync(root), relative(root, dirname(path))))
    throw new UsageError(`--include ${name}: it is behind a symlink`, 'include the symlink itself')
}
