/** Finds headings with their anchors, links and code blocks in Markdown. */

/** A fenced code block. `language` is the word after the opening fence, or ''. */
export interface CodeBlock {
  language: string
  text: string
  /** The name in `title="train.py"`, if the block shows a file. */
  file?: string
}

/** The opening fence with its language, the content, and a closing fence that is at least as long. */
const FENCED = /^( *)(`{3,})(\w*)([^\n`]*)\n([^]*?)^ *\2`* *$/gm

/** The code blocks of a page, in order. */
export function codeBlocks(markdown: string): CodeBlock[] {
  return [...markdown.matchAll(FENCED)].map(([, indent = '', , language = '', info = '', text = '']) => {
    const file = /title="([^"]+)"/.exec(info)?.[1]
    return { language, text: text.replaceAll(new RegExp(`^${indent}`, 'gm'), ''), ...(file !== undefined && { file }) }
  })
}

/** The page without code blocks and comments. */
export function prose(markdown: string): string {
  return markdown.replaceAll(FENCED, '').replaceAll(/<!--[^]*?-->/g, '')
}

/**
 * All anchors of a page: those that GitHub generates for headings, with a numeric suffix for duplicates, and the `id`
 * and `name` attributes of HTML links.
 */
export function anchors(markdown: string): Set<string> {
  const found = new Set<string>()
  const seen = new Map<string, number>()
  for (const [, heading = ''] of prose(markdown).matchAll(/^#{1,6} +(.+?)(?: +#+)? *$/gm)) {
    const slug = slugOf(heading)
    const duplicates = seen.get(slug) ?? 0
    seen.set(slug, duplicates + 1)
    found.add(duplicates === 0 ? slug : `${slug}-${duplicates}`)
  }
  for (const [, name = ''] of prose(markdown).matchAll(/<a\s[^>]*(?:id|name)="([^"]+)"/g)) found.add(name)
  return found
}

/** GitHub's anchor for a heading: its text in lower case, with spaces replaced by dashes and punctuation removed. */
function slugOf(heading: string): string {
  return heading
    .replaceAll(/!?\[([^\]]*)\]\([^)]*\)/g, '$1')
    .toLowerCase()
    .replaceAll(/[^\p{Letter}\p{Mark}\p{Number}\p{Connector_Punctuation} -]/gu, '')
    .replaceAll(' ', '-')
}

/** The targets of all links and images on a page: inline, reference-style and HTML. */
export function linkTargets(markdown: string): string[] {
  const text = prose(markdown).replaceAll(/(`+)(?!`)[^]*?[^`]\1(?!`)/g, '')
  const patterns = [/\]\(\s*<?([^)\s>]+)>?(?:\s+"[^"]*")?\s*\)/g, /^ {0,3}\[[^\]]+\]:\s+<?(\S+?)>?$/gm]
  const html = /\s(?:href|src|srcset)="([^"\s]+)/g
  return [...patterns, html].flatMap((pattern) => [...text.matchAll(pattern)].map(([, target = '']) => target))
}
