/** The symlinks that an archive cannot carry as they are, because their targets are absolute or lead through `..`. */
import { readlinkSync } from 'node:fs'
import { readlink } from 'node:fs/promises'
import { dirname, isAbsolute, join, relative } from 'node:path'
import { someNames } from '../../../core/text/some-names.ts'
import { isWithin } from '../../../machine/privileged/host/within.ts'
import { resolveLinks } from '../../../machine/privileged/monitor/grants/paths.ts'
import { nameOf, pathIn, shownName } from '../byte-names.ts'
import type { IgnoreRules } from '../ignore-rules.ts'
import { survey } from './survey.ts'
import { targetProblem } from '../names.ts'

const MAX_NAMES = 10

/** Whether an archive cannot carry the link's target as it is written. False for anything but a link. */
export async function linkEscapes(dir: string, link: string): Promise<boolean> {
  const target = await readlink(pathIn(dir, link), { encoding: 'buffer' }).catch(() => undefined)
  return target !== undefined && targetProblem(link, nameOf(target)) !== undefined
}

/**
 * The relative way to where a link leads, which need not exist. Undefined if that is outside `root`. Links inside
 * `root` stay on the way, because the program may point one such as `latest` elsewhere.
 * @param root a path with symlinks resolved
 */
export function relativeTarget(root: string, link: string): string | undefined {
  const folder = dirname(join(root, link))
  try {
    const target = nameOf(readlinkSync(pathIn(root, link), 'buffer'))
    const names = (isAbsolute(target) ? target : `${folder}/${target}`).split('/')
    for (let count = names.lastIndexOf('..') + 1; count <= names.length; count++) {
      const { path } = resolveLinks(names.slice(0, count).join('/'))
      if (isWithin(path, root)) return relative(folder, join(path, ...names.slice(count))) || '.'
    }
  } catch {
    // A loop of links leads nowhere.
  }
  return undefined
}

/**
 * One message for all links that lead out of the upload.
 * @param subdir the working directory, from which `--include` takes its paths
 */
export async function outerLinkNotes(
  root: string,
  links: readonly string[],
  rules: IgnoreRules,
  subdir: string
): Promise<string[]> {
  if (links.length === 0) return []
  const includable: string[] = []
  for (const link of links.slice(0, MAX_NAMES)) {
    const options = { root, without: new Set<string>(), env: process.env, budget: { entries: 0 } }
    const found = await survey(join(root, link), rules, options).catch(() => undefined)
    if (found?.except.has('') === false) includable.push(shownName(relative(join(root, subdir), join(root, link))))
  }
  const what = links.length === 1 ? 'a link that leads' : 'links that lead'
  const advice = includable.length === 0 ? '' : `; if the program needs ${includable.join(' or ')}, use --include NAME`
  return [`${someNames(links.map(shownName), MAX_NAMES)}: ${what} out of the upload${advice}`]
}
