import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { ROOT } from '../root.ts'
import { brokenLinks, markdownPages } from './links.ts'
import { anchors, codeBlocks, linkTargets } from './markdown.ts'

function folder(t: ExecutionContext, files: Record<string, string>): string {
  const path = mkdtempSync(join(tmpdir(), 'swarm-links-'))
  t.teardown(() => rmSync(path, { recursive: true }))
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(join(path, name, '..'), { recursive: true })
    writeFileSync(join(path, name), text)
  }
  return path
}

test('every link of every Markdown page leads to a file and a heading that exist', (t) => {
  const pages = markdownPages(ROOT)
  t.true(pages.includes('README.md') && pages.includes('docs/reference/settings.md'))
  t.deepEqual(brokenLinks(ROOT, pages), [])
})

test('every path of the repository that a page names exists', (t) => {
  const paths = markdownPages(ROOT).flatMap((page) =>
    [...readFileSync(join(ROOT, page), 'utf8').matchAll(/`((?:node|protocol|proto|testnet|scripts)\/[\w./-]+)`/g)].map(
      ([, path = '']) => ({ page, path })
    )
  )
  t.true(paths.length > 20)
  t.deepEqual(
    paths.filter(({ path }) => !existsSync(join(ROOT, path))),
    []
  )
})

test('links to a missing file, to a missing heading or out of the repository are reported with their page', (t) => {
  const root = folder(t, {
    'README.md':
      '# One\n[a](docs/a.md#two) [b](docs/b.md) ![c](docs/a.md#three "title") [d](../x) [e](#one) [f]: docs/g.md\n',
    'docs/a.md': '# Two\n[up](../README.md#one) [self](a.md)\n\n[ref]: c.md\n',
    '.gitignore': 'out/\n',
    'out/made.md': '[gone](gone.md)'
  })
  const pages = markdownPages(root)
  t.deepEqual(pages, ['README.md', 'docs/a.md'])
  t.deepEqual(brokenLinks(root, pages), [
    'README.md: docs/b.md: there is no docs/b.md',
    'README.md: docs/a.md#three: docs/a.md has no heading #three',
    'README.md: ../x: it leads out of the repository',
    'docs/a.md: c.md: there is no docs/c.md'
  ])
})

test('headings have the anchors that GitHub gives them', (t) => {
  const page =
    '# `swarm run`: a, b & c\n## Two words\n## Two words\n### [Link](x.md) – é_1\n```sh\n# no heading\n```\n<a id="own"></a>\n'
  t.deepEqual([...anchors(page)], ['swarm-run-a-b--c', 'two-words', 'two-words-1', 'link--é_1', 'own'])
})

test('links in code do not count, and code blocks have their language', (t) => {
  const page =
    'see `[a](b)` and ``[`](c)`` and [d](e)\n```sh\n[f](g)\n```\n~ <img src="h.png">\n````md\n```\nx\n```\n````\n'
  t.deepEqual(linkTargets(page), ['e', 'h.png'])
  t.deepEqual(codeBlocks(page), [
    { language: 'sh', text: '[f](g)\n' },
    { language: 'md', text: '```\nx\n```\n' }
  ])
})
