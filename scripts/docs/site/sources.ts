/** The input of the site: the README, every file that links lead to from there, and the navigation. */
import { readFileSync, statSync } from 'node:fs'
import { dirname, extname, join } from 'node:path'
import { linkTargets } from '../markdown.ts'

const IMAGE = /\.(png|svg)$/
/** The highlighter takes `anna$` for output, and `(anna)$` for a prompt. */
const NAMED_PROMPT = /^([a-z\d-]+)\$ /gm
const NOT_SEARCHED = '---\nsearch:\n  exclude: true\n---\n'
/** Pages for contributors are reached by links, and would crowd the search results. */
const SEARCHED = /^(README|SECURITY)\.md$|^docs\/(?!decisions\/)|^testnet\/examples\/.*\.md$/

/** Files by their path, which is the same as in the repository. A source file becomes a page, since browsers would download it. */
export function siteFiles(root: string): Map<string, string | Uint8Array> {
  const files = new Map<string, string | Uint8Array>()
  const linked = new Set(['README.md'])
  for (const path of linked) {
    const content = readFileSync(join(root, path))
    const head = SEARCHED.test(path) ? '' : NOT_SEARCHED
    if (IMAGE.test(path)) files.set(path, content)
    else if (path.endsWith('.md')) files.set(path, head + pageOf(root, path, String(content), linked))
    else {
      const fence = '`'.repeat(6)
      files.set(
        `${path}.md`,
        `${NOT_SEARCHED}# \`${path}\`\n\n${fence}${extname(path).slice(1)}\n${String(content)}\n${fence}\n`
      )
    }
  }
  return files
}

/** @param linked receives the files that the page links to */
function pageOf(root: string, path: string, markdown: string, linked: Set<string>): string {
  const local = linkTargets(markdown).filter((target) => !/^(#|[a-z]+:)/.test(target))
  return markdown
    .replaceAll(/\[([^\]]*)\]\(([^)\s]+)\)/g, (link, label: string, target: string) => {
      if (!local.includes(target)) return link
      const file = join(dirname(path), target.replace(/#.*/, ''))
      if (statSync(join(root, file)).isDirectory()) return label
      linked.add(file)
      return file.endsWith('.md') || IMAGE.test(file) ? link : `[${label}](${target}.md)`
    })
    .replaceAll(/^\|.*/gm, unescapePipes)
    .replaceAll(NAMED_PROMPT, '($1)$$ ')
}

/** In a table, GitHub needs `\|` also inside code, where MkDocs would show the backslash. */
function unescapePipes(row: string): string {
  return row.replaceAll(/`[^`]*`/g, (code) => code.replaceAll('\\|', '|'))
}

export type Navigation = Array<Record<string, string | Navigation>>

/** MkDocs' `nav`, from the headings of docs/README.md and the first link of each list item. */
export function navigationOf(index: string, heading = '##'): Navigation {
  const [own = '', ...sections] = index.split(`\n${heading} `)
  return [
    ...[...own.matchAll(/^- \[(.+?)\]\((.+?)\)/gm)].map(([, title = '', page = '']) => ({
      [title]: join('docs', page)
    })),
    ...sections.map((section) => ({ [section.split('\n', 1).join()]: navigationOf(section, `${heading}#`) }))
  ]
}
