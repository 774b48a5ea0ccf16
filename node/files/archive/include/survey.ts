/** Lists what `--include` would send of a path. It blocks, so the node gives it no budget. */
import { type Dirent, existsSync, lstatSync, opendirSync, readlinkSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { isCredentialFile } from '../credential-files.ts'
import { isCredentialPath } from '../credentials.ts'
import { readRules } from '../ignore-files.ts'
import type { IgnoreRules } from '../ignore-rules.ts'
import { targetProblem } from '../names.ts'
import { isNodeFolder, KEY_FILE } from '../node-folder.ts'
import { containsHome } from '../upload-root.ts'
import { isGenerated, isWithheld } from './included.ts'

export interface SurveyOptions {
  /** The root of the upload. */
  root: string
  /** Absolute paths that stay out, such as datasets and files with variables. */
  without: ReadonlySet<string>
  env: NodeJS.ProcessEnv
  /** The paths below the root that git tracks. They are not ignored, so no guess at secrets withholds them. */
  tracked?: ReadonlySet<string>
  countsTracked?: boolean
  /** How many more directory entries may be read. Walks count it down. */
  budget: { entries: number }
}

export interface Survey {
  files: number
  sizeBytes: number
  /** What stays out and why, by relative path. The path itself is ''. */
  except: Map<string, string>
  /** Whether it has a symlink that an archive cannot carry. */
  hasOuterLinks: boolean
  /** The symlinks that stay inside it, and lie behind no other. */
  innerLinks: string[]
  /** The directories outside the upload from which its symlinks take files. */
  targets: Set<string>
}

/** Unlike `readdir`, it does not read all of a huge directory. */
export async function someEntries(dir: string, budget: SurveyOptions['budget'], most = Infinity): Promise<Dirent[]> {
  const entries: Dirent[] = []
  using handle = opendirSync(dir)
  while (budget.entries > 0 && entries.length < most) {
    const entry = handle.readSync()
    if (entry === null) break
    budget.entries -= 1
    entries.push(entry)
  }
  return entries
}

/** The rules in `dir`, which is `root` or lies below it. */
async function rulesIn(root: string, dir: string, rootRules: IgnoreRules): Promise<IgnoreRules> {
  if (dir === root) return rootRules
  return await readRules(dir, { rules: await rulesIn(root, dirname(dir), rootRules), name: basename(dir) })
}

/** Follows symlinks, as datasets do. The result is partial if the budget runs out. */
export async function survey(top: string, rootRules: IgnoreRules, options: SurveyOptions): Promise<Survey> {
  const { root, without, env, budget } = options
  const found: Survey = {
    files: 0,
    sizeBytes: 0,
    except: new Map(),
    hasOuterLinks: false,
    innerLinks: [],
    targets: new Set()
  }
  const realRoot = realpathSync(root)
  const isTracked = (path: string): boolean => options.tracked?.has(relative(root, path)) === true
  const problemOf = async (path: string, isFolder: boolean, rules?: IgnoreRules): Promise<string | undefined> => {
    if (without.has(path))
      return 'another flag names it, such as --data, --env-file or --output, or it is an input of the map'
    if (rules?.ignores(basename(path), isFolder, false) === true) return '.swarmignore excludes it'
    if (isGenerated(path, isFolder)) return 'it is a cache, a virtualenv or the result of a job'
    const hasKeys = isFolder
      ? isCredentialPath(`${path}/`) || (existsSync(join(path, KEY_FILE)) && (await isNodeFolder(path)))
      : await isCredentialFile(path)
    const isGuessed = path !== top && (isFolder || !isTracked(path))
    return hasKeys || (isGuessed && isWithheld(path, isFolder)) ? 'it may contain secrets' : undefined
  }
  const linkProblem = async (real: string, isFolder: boolean, above: string[]): Promise<string | undefined> => {
    if (containsHome(real, env)) return 'it is a symlink to a home directory'
    if (above.some((dir) => isWithin(dir, real))) return 'it is a symlink to one of its parent directories'
    const rules = isWithin(real, realRoot) ? await rulesIn(realRoot, dirname(real), rootRules) : undefined
    return await problemOf(real, isFolder, rules)
  }
  const visit = async (name: string, isLink: boolean, rules: IgnoreRules, above: string[]): Promise<void> => {
    const path = join(top, name)
    if (isLink && (name === '' || targetProblem(name, readlinkSync(path)) !== undefined)) found.hasOuterLinks = true
    else if (isLink && above.at(-1) === join(realRoot, relative(root, dirname(path)))) found.innerLinks.push(name)
    const info = isLink && !existsSync(path) ? undefined : statSync(path, { throwIfNoEntry: false })
    const isFolder = info?.isDirectory() === true
    if (info === undefined || !(isFolder || info.isFile()))
      return void found.except.set(name, 'it is neither a file nor a directory')
    const problem =
      (await problemOf(path, isFolder, rules)) ??
      (isLink ? await linkProblem(realpathSync(path), isFolder, above) : undefined)
    if (problem !== undefined) return void found.except.set(name, problem)
    const real = isLink ? realpathSync(path) : realRoot
    if (![realRoot, ...above].some((dir) => isWithin(real, dir))) found.targets.add(isFolder ? real : dirname(real))
    if (!isFolder) {
      if (options.countsTracked !== true && isTracked(path)) return
      found.files += 1
      found.sizeBytes += info.size
      return
    }
    const inner = await readRules(path, { rules, name: basename(path) }, false)
    const enclosing = [...above, realpathSync(path)]
    for (const entry of await someEntries(path, budget))
      if (budget.entries > 0 || !entry.isDirectory())
        await visit(join(name, entry.name), entry.isSymbolicLink(), inner, enclosing)
  }
  const parent = join(realRoot, relative(root, dirname(top)))
  await visit('', lstatSync(top).isSymbolicLink(), await rulesIn(root, dirname(top), rootRules), [parent])
  return found
}
