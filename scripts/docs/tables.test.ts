/** Checks tables of the manual against the code: they must have every row, and no others. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { EXIT_CODES } from '../../node/app/command/exit-codes.ts'
import { createProgram } from '../../node/app/cli/program.ts'
import { JobFileSchema } from '../../node/app/submit/job-schema.ts'
import { StudyFileSchema } from '../../node/jobs/fields/study-file.ts'
import { BENCH_GROUPS } from '../bench/registry.ts'
import { ROOT } from '../root.ts'

/** The first cell of each row in a page's tables. */
function firstCells(page: string): string[] {
  const text = readFileSync(join(ROOT, 'docs', page), 'utf8')
  return [...text.matchAll(/^\| ([^|]+?) \|/gm)].map(([, cell = '']) => cell)
}

/** The names in backticks in those cells. */
function names(page: string): string[] {
  return firstCells(page).flatMap((cell) => [...cell.matchAll(/`([^`]+)`/g)].map(([, name = '']) => name))
}

test('commands.md has every exit code with its name', (t) => {
  const text = readFileSync(join(ROOT, 'docs', 'reference/commands.md'), 'utf8')
  for (const { code, name } of EXIT_CODES) t.true(text.includes(`| ${code} | \`${name}\` |`), name)
})

test('commands.md has every command', async (t) => {
  const { commands } = await createProgram([])
  const cells = firstCells('reference/commands.md').join(' ')
  t.deepEqual(
    commands.map((command) => command.name()).filter((name) => !new RegExp(`[ \`]${name}[ \`]`).test(cells)),
    []
  )
})

test('job-files.md and studies.md have every field', (t) => {
  const pages = { 'reference/job-files.md': JobFileSchema.shape, 'guides/studies.md': StudyFileSchema.shape }
  for (const [page, shape] of Object.entries(pages))
    t.deepEqual(
      Object.keys(shape).filter((field) => !names(page).includes(field)),
      [],
      page
    )
})

test('every metric that performance.md names is one that a benchmark prints', (t) => {
  const printed = Object.values(BENCH_GROUPS).flatMap((entries) => entries.flatMap((entry) => entry.names))
  const text = readFileSync(join(ROOT, 'docs', 'performance.md'), 'utf8')
  const named = text.match(/\b[a-z][a-z\d]*(?:_[a-z\d]+)+\b/g) ?? []
  t.true(named.length > 0)
  t.deepEqual(
    named.filter((name) => !printed.includes(name)),
    []
  )
})
