/** Collects the docs site's input: the README, every file reachable from it by links, and the navigation. */
import { readFileSync, statSync } from 'node:fs'
import { dirname, extname, join } from 'node:path'
import { linkTargets } from '../markdown.ts'

const IMAGE = /\.(png|svg)$/
/** Matches a prompt such as `anna$`. The syntax highlighter treats that as output, so it is rewritten to `(anna)$`. */
const NAMED_PROMPT = /^([a-z\d-]+)\$ /gm
const SEARCH_EXCLUDE_FRONT_MATTER = '---\nsearch:\n  exclude: true\n---\n'
/** The pages that search indexes. Contributor pages would crowd the results, and are reachable only by links. */
const SEARCHABLE_PAGES = /^(README|SECURITY)\.md$|^docs\/(?!decisions\/)|^testnet\/examples\/.*\.md$/

/**
 * The site's files, keyed by their repository path. A linked source file is wrapped in a page, since browsers would
 * otherwise download it.
 */
export function siteFiles(root: string): Map<string, string | Uint8Array> {
  const files = new Map<string, string | Uint8Array>()
  const linked = new Set(['README.md'])
  for (const path of linked) {
    const content = readFileSync(join(root, path))
    const frontMatter = SEARCHABLE_PAGES.test(path) ? '' : SEARCH_EXCLUDE_FRONT_MATTER
    if (IMAGE.test(path)) files.set(path, content)
    else if (path.endsWith('.md')) files.set(path, frontMatter + pageOf(root, path, String(content), linked))
    else {
      const fence = '`'.repeat(6)
      files.set(
        `${path}.md`,
        `${SEARCH_EXCLUDE_FRONT_MATTER}# \`${path}\`\n\n${fence}${extname(path).slice(1)}\n${String(content)}\n${fence}\n`
      )
    }
  }
  return files
}

/**
 * Adapts a Markdown page for MkDocs.
 * @param linked collects the files that the page links to
 */
function pageOf(root: string, path: string, markdown: string, linked: Set<string>): string {
  const localTargets = linkTargets(markdown).filter((target) => !/^(#|[a-z]+:)/.test(target))
  return markdown
    .replaceAll(/\[([^\]]*)\]\(([^)\s]+)\)/g, (link, label: string, target: string) => {
      if (!localTargets.includes(target)) return link
      const file = join(dirname(path), target.replace(/#.*/, ''))
      if (statSync(join(root, file)).isDirectory()) return label
      linked.add(file)
      return file.endsWith('.md') || IMAGE.test(file) ? link : `[${label}](${target}.md)`
    })
    .replaceAll(/^\|.*/gm, unescapePipes)
    .replaceAll(NAMED_PROMPT, '($1)$$ ')
}

/** GitHub needs `\|` in a table even inside code spans, where MkDocs would show the backslash. */
function unescapePipes(row: string): string {
  return row.replaceAll(/`[^`]*`/g, (code) => code.replaceAll('\\|', '|'))
}

export type Navigation = Array<Record<string, string | Navigation>>

/** MkDocs' `nav`, from the headings of docs/README.md and the first link of each list item. */
export function navigationOf(index: string, heading = '##'): Navigation {
  const [preamble = '', ...sections] = index.split(`\n${heading} `)
  return [
    ...[...preamble.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, title = '', page = '']) => ({
      [title]: join('docs', page)
    })),
    ...sections.map((section) => ({ [section.split('\n', 1).join()]: navigationOf(section, `${heading}#`) }))
  ]
}
