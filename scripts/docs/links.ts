/** Checks the links in all Markdown pages of the repository. External links are not fetched. */
import { existsSync, globSync, readFileSync } from 'node:fs'
import { dirname, join, relative, resolve } from 'node:path'
import ignore from 'ignore'
import { anchors, linkTargets } from './markdown.ts'

/** Paths of the Markdown pages below a folder, without those that git ignores. */
export function markdownPages(root: string): string[] {
  const rules = existsSync(join(root, '.gitignore')) ? readFileSync(join(root, '.gitignore'), 'utf8') : ''
  const ignored = ignore().add(rules)
  return globSync('**/*.md', { cwd: root, exclude: (name) => name === 'node_modules' })
    .filter((page) => !ignored.ignores(page))
    .sort()
}

/** Returns one message per broken link. */
export function brokenLinks(root: string, pages: readonly string[]): string[] {
  const anchorsByFile = new Map<string, Set<string>>()
  const anchorsOf = (file: string): Set<string> => {
    const found = anchorsByFile.get(file) ?? anchors(readFileSync(file, 'utf8'))
    anchorsByFile.set(file, found)
    return found
  }
  return pages.flatMap((page) =>
    linkTargets(readFileSync(join(root, page), 'utf8')).flatMap((target) => {
      const problem = problemOf(root, page, target, anchorsOf)
      return problem === undefined ? [] : [`${page}: ${target}: ${problem}`]
    })
  )
}

function problemOf(
  root: string,
  page: string,
  target: string,
  anchorsOf: (file: string) => Set<string>
): string | undefined {
  if (/^[a-z][a-z0-9+.-]*:/i.test(target)) return URL.canParse(target) ? undefined : 'this is no address'
  const [path = '', anchor] = target.split('#').map(decodeURIComponent)
  const file = path === '' ? join(root, page) : resolve(join(root, dirname(page)), path)
  const repoPath = relative(root, file)
  if (path.startsWith('/') || repoPath.startsWith('..')) return 'it leads out of the repository'
  if (!existsSync(file)) return `there is no ${repoPath}`
  if (anchor === undefined) return undefined
  if (!file.endsWith('.md')) return 'only pages in Markdown have anchors that can be followed'
  return anchorsOf(file).has(anchor) ? undefined : `${repoPath} has no heading #${anchor}`
}
