/** Finds the paths of a project that a job lacks: ignored ones, and links that lead out. Every walk is bounded. */
import { existsSync, globSync, lstatSync, realpathSync, statSync } from 'node:fs'
import { dirname, extname, join, matchesGlob, relative, resolve } from 'node:path'
import { shownName } from '../../../files/archive/byte-names.ts'
import { someNames } from '../../../core/text/some-names.ts'
import { TrackedFiles, trackedPaths } from '../../../files/archive/git-repository.ts'
import { readRules } from '../../../files/archive/ignore-files.ts'
import type { IgnoreRules } from '../../../files/archive/ignore-rules.ts'
import { realPathOf } from '../../../files/data/disk-files.ts'
import { isGenerated, looksSecret } from '../../../files/archive/include/included.ts'
import { someEntries, survey, type SurveyOptions } from '../../../files/archive/include/survey.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { bytes } from '../../format/units.ts'
import type { Missing, ShellProject } from './missing.ts'
import type { Described } from './summary.ts'

/** Hidden files, build products and logs. They are not offered, but `--include` takes them. */
const LITTER = /^\.|^(_?build|dist|target|htmlcov|nohup\.out|Thumbs\.db)$|\.(o|a|log|tmp|bak|swp|orig)$|~$/
/** Tools keep their earlier runs here. A job in place continues those, so only it is offered them. */
const RUN_FOLDERS = ['wandb', 'mlruns', 'lightning_logs', '.dvc']
/** The most entries that are read: in the search, of one directory in it, and for all sizes. */
const MAX_ENTRIES = { search: 10_000, folder: 1000, sizes: 3000 }
/** More files of one type in a directory become a pattern. */
const MAX_SIBLINGS = 3
/** Beyond this, the items in a directory become that directory. */
const MAX_ITEMS = 8
/** So many paths of an item are compared with the program's words. */
const MAX_NAMED_PATHS = 50

interface Search extends SurveyOptions {
  dir: string
  rules: IgnoreRules
  isInPlace: boolean
}

/** The absolute paths that each path or pattern stands for. */
type Groups = Map<string, string[]>

export async function missingPaths(project: ShellProject): Promise<Array<Missing & Described>> {
  const { fields, env } = project
  const dir = realpathSync(project.dir)
  const root = realpathSync(project.root)
  const datasets = (fields.data ?? []).flatMap((pair) => /=(.+)/.exec(pair)?.[1] ?? [])
  const excluded = [...datasets, ...(project.without ?? [])].map((path) => resolve(path))
  const without = new Set([...excluded, ...(await Promise.all(excluded.map(realPathOf)))])
  const tracked = await trackedPaths(root)
  const search = {
    tracked,
    dir,
    root,
    env,
    without,
    isInPlace: fields.inPlace !== false,
    rules: await readRules(root),
    budget: { entries: MAX_ENTRIES.search }
  }
  const included = [fields.include ?? []].flat().map((word) => resolve(dir, word))
  const isIncluded = (path: string): boolean =>
    included.some((each) => isWithin(path, each) || (each.includes('*') && matchesGlob(path, each)))
  const paths = (await ignoredPaths(search)).filter((path) => !isIncluded(path))
  const groups = grouped(paths.sort(), dir)
  // A directory whose files are all included is no offer.
  for (const each of included) for (const path of each.includes('*') ? globSync(each) : [each]) without.add(path)
  const missing: Array<Missing & Described> = []
  for (const [key, members] of groups) {
    // A map's inputs must not use up the budget, or their directory would be offered as "many files".
    const skipped = [...without].filter((path) => path.startsWith(`${key}/`)).length
    const budget = { entries: Math.ceil(MAX_ENTRIES.sizes / groups.size) + skipped }
    const targets = new Set<string>()
    const size = await sizeOf(members, { ...search, budget }, targets).catch(() => undefined)
    if (size === undefined) continue
    const name = relative(dir, key)
    const slash = statSync(key, { throwIfNoEntry: false })?.isDirectory() === true ? '/' : ''
    const target = targets.size === 0 ? '' : ` -> ${someNames([...targets].sort(), MAX_SIBLINGS)}`
    const isGroupable = typeof size === 'number' && target === ''
    // A program writes the runs of tools, also if it names them.
    const isInput = !relative(root, key)
      .split('/')
      .some((part) => RUN_FOLDERS.includes(part))
    missing.push({
      kind: 'path',
      // A link that leads elsewhere needs new consent.
      name: relative(root, key) + target,
      label: shownName(`${name}${slash}${target} (${typeof size === 'number' ? bytes(size) : size})`),
      ...(isGroupable && { groupable: { path: shownName(name + slash), sizeBytes: size } }),
      paths: isInput ? [key, ...members.slice(0, MAX_NAMED_PATHS)] : [],
      fields: { include: [name], ...(!isWithin(key, dir) && { repository: true }) }
    })
  }
  return missing
}

/** Searches breadth first, and the working directory before the rest. */
async function ignoredPaths(search: Search): Promise<string[]> {
  const { dir, root, rules: rootRules, without, budget, tracked, isInPlace } = search
  const nested = new TrackedFiles(root)
  const found: string[] = []
  const near = [{ folder: root, read: async () => rootRules }]
  const far: typeof near = []
  for (let next = near.shift(); next !== undefined && budget.entries > 0; next = near.shift() ?? far.shift()) {
    const { folder } = next
    const rules = await next.read()
    const entries = await someEntries(folder, budget, MAX_ENTRIES.folder).catch(() => [])
    const ignored: string[] = []
    const prefix = folder === root ? '' : `${relative(root, folder)}/`
    for (const entry of entries) {
      const { name } = entry
      if (entry.isFile() && tracked?.has(prefix + name) === true) continue
      const isFolder = entry.isDirectory()
      const isOuterLink = entry.isSymbolicLink() && leadsOutOf(root, join(folder, name))
      // Most entries end here, which keeps the search short among many files.
      if (!isFolder && !isOuterLink && rules.gitRule(name, false) === undefined) continue
      const path = join(folder, name)
      const isOnTheWay = isFolder && isWithin(dir, path)
      // DVC keeps the passwords of its remotes in `config.local`.
      const isLitter = RUN_FOLDERS.includes(name)
        ? !isInPlace
        : LITTER.test(name) || path.endsWith('/.dvc/config.local')
      if (!isOnTheWay && (isLitter || without.has(path) || isGenerated(path, isFolder))) continue
      if (isOnTheWay || !(isOuterLink || rules.ignores(name, isFolder))) {
        const queue = isOnTheWay || isWithin(path, dir) ? near : far
        if (isFolder) queue.push({ folder: path, read: async () => await readRules(path, { rules, name }) })
        continue
      }
      const rule = rules.gitRule(name, isFolder)
      if ((rule === undefined && !isOuterLink) || rules.ignores(name, isFolder, false)) continue
      if (!entry.isFile() || !(await nested.has(relative(root, path)))) ignored.push(path)
    }
    const isPartial = entries.length === MAX_ENTRIES.folder && ignored.length > 0 && !isWithin(dir, folder)
    found.push(...(isPartial ? [folder] : ignored))
  }
  return found
}

function leadsOutOf(root: string, link: string): boolean {
  return existsSync(link) && !isWithin(realpathSync(link), root)
}

function grouped(paths: string[], dir: string): Groups {
  const patternOf = (path: string): string =>
    extname(path) === '' || /[*?[\]{}()\\]/.test(relative(dir, path)) ? path : join(dirname(path), `*${extname(path)}`)
  const groups: Groups = new Map()
  for (const [pattern, members] of Map.groupBy(paths, patternOf))
    if (members.length > MAX_SIBLINGS) groups.set(pattern, members)
    else for (const path of members) groups.set(path, [path])
  for (let depth = Math.max(0, ...paths.map((path) => path.split('/').length)); depth > 1; depth--)
    for (const [folder, keys] of Map.groupBy([...groups.keys()], (key) => key.split('/', depth).join('/'))) {
      if (groups.size <= MAX_ITEMS || keys.length === 1 || isWithin(dir, folder)) continue
      const members = keys.flatMap((key) => groups.get(key) ?? [])
      // Inside a directory, only settings are searched for secrets.
      if (members.slice(0, 200).some((path) => looksSecret(path, false, true))) continue
      for (const key of keys) groups.delete(key)
      groups.set(folder, members)
    }
  return groups
}

/**
 * The size in bytes, or a text if there is no exact one. Undefined if nothing would be sent. Adds where symlinks lead to
 * `targets`.
 */
async function sizeOf(
  paths: readonly string[],
  search: Search,
  targets: Set<string>
): Promise<number | string | undefined> {
  const { budget } = search
  let files = 0
  let sizeBytes = 0
  for (const path of paths) {
    if (looksSecret(path, lstatSync(path).isDirectory(), true)) continue
    const found = await survey(path, search.rules, search)
    for (const target of found.targets) targets.add(target)
    files += found.files
    sizeBytes += found.sizeBytes
    // A survey of its own costs about as much as five entries.
    if (path !== paths.at(-1)) budget.entries -= 5
    if (budget.entries <= 0) return sizeBytes === 0 ? 'many files' : `many files, over ${bytes(sizeBytes)}`
  }
  return files === 0 ? undefined : sizeBytes
}
