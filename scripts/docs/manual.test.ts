/** The shape of the manual, and the commands in it that no testnet runs. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { ROOT } from '../root.ts'
import { commandProblem, flagProblems } from './advice.ts'
import { codeBlocks, linkTargets, prose } from './markdown.ts'
import { shownCommands } from './transcript.ts'

const MAX_WORDS_PER_BLOCK = 120
const MAX_README_WORDS = 800
const TAKES_JOB_FIELDS = /^swarm (run|map|serve|tune|dev|notebook|providers) /
const read = (file: string): string => readFileSync(join(ROOT, file), 'utf8')
const find = (pattern: string): string[] => globSync(pattern, { cwd: ROOT }).sort()
const pages = find('docs/**/*.md').filter((page) => !page.startsWith('docs/decisions/'))
const guides = find('docs/{start,guides,providers}/*.md').filter((page) => !/concepts|troubleshooting/.test(page))
const tests = find('scripts/docs/**/*.system.test.ts').map(read).join('\n')

/** Tables and headings count, their punctuation does not. */
const wordsOf = (text: string): number => text.split(/\s+/).filter((word) => /\w/.test(word)).length

/** A file's words as `wc -w` counts them. */
const lengthOf = (file: string): number => read(file).trim().split(/\s+/).length

/** The calls of `swarm` in a page's blocks, each up to the shell's next operator or a comment. */
function swarmCommands(markdown: string): string[] {
  const typed = codeBlocks(markdown).flatMap(({ language, text }) => {
    if (language === 'console') return shownCommands(text).map(({ command }) => command)
    return language === 'sh' ? text : []
  })
  const call = /(?<=(?:^|[|;&(]) *(?:sudo |\w+=\S* )*(?:scripts\/)?)swarm (?:'[^']*'|"[^"]*"|(?! #| \d>)[^|;&<>)\n])+/gm
  return typed.flatMap((text) => text.replaceAll('\\\n', ' ').match(call) ?? [])
}

async function problemsIn(markdown: string): Promise<string[]> {
  const problems: string[] = []
  for (const command of swarmCommands(markdown)) {
    problems.push((await commandProblem(command)) ?? '')
    if (TAKES_JOB_FIELDS.test(command)) problems.push(...flagProblems(command.replaceAll(/'[^']*'|"[^"]*"/g, '…')))
  }
  return problems.filter((problem) => problem !== '')
}

for (const page of ['README.md', ...pages])
  test.serial(`${page}: the CLI accepts its commands, and a test runs its console blocks`, async (t) => {
    t.deepEqual(await problemsIn(read(page)), [])
    if (read(page).includes('```console')) t.true(tests.includes(`'${page}'`), 'add it to a test in scripts/docs/pages')
  })

for (const page of guides)
  test(`${page}: at most ${MAX_WORDS_PER_BLOCK} words of prose per code block`, (t) => {
    const words = wordsOf(prose(read(page)))
    const blocks = codeBlocks(read(page)).length
    t.true(words <= MAX_WORDS_PER_BLOCK * blocks, `${words} words, ${blocks} blocks`)
  })

test.serial('a wrong command in a block is found', async (t) => {
  for (const line of ['sudo swarm reboot', 'A=1 swarm run \\\n  --memory 16 -- ls', 'ls | swarm status --nodes 2 # x'])
    t.not((await problemsIn(`\`\`\`sh\n${line}\n\`\`\``)).length, 0, line)
})

test('the index links to every page', (t) => {
  const linked = ['README.md', ...linkTargets(read('docs/README.md'))].map((target) => join('docs', target))
  t.deepEqual(
    pages.filter((page) => !linked.includes(page)),
    []
  )
})

test('only compatibility.md has notes about releases', (t) => {
  const releases = [...read('CHANGELOG.md').matchAll(/^## (\d+\.\d+\.\d+)/gm)].map(([, version = '']) => version)
  const release = new RegExp(`(?<![\\w.-])(${releases.join('|').replaceAll('.', '\\.')})(?!\\.?\\w)`)
  t.deepEqual(
    pages.filter((page) => page !== 'docs/performance.md' && release.test(prose(read(page)))),
    ['docs/compatibility.md']
  )
})

test(`the README has at most ${MAX_README_WORDS} words`, (t) => {
  t.true(lengthOf('README.md') <= MAX_README_WORDS)
})
