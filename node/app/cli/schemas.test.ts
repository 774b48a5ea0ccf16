/** Checks the JSON Schemas of job and study files, which editors use, against the files of the examples and the manual. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { parse } from 'yaml'
import * as z from 'zod'

const ROOT = join(import.meta.dirname, '../../..')
const SCHEMAS = { job: 'node/app/cli/run/job.schema.json', study: 'node/app/cli/tune/study.schema.json' }

const text = (file: string): string => readFileSync(join(ROOT, file), 'utf8')
const PAGES = { job: 'docs/reference/job-files.md', study: 'docs/guides/studies.md' }
const blocks = (page: string): string[] =>
  [...text(page).matchAll(/^```yaml\n([^]*?)^```$/gm)].map(([, block = '']) => block)

for (const [kind, file] of Object.entries(SCHEMAS)) {
  const schema = z.fromJSONSchema(JSON.parse(text(file)) as z.core.JSONSchema.JSONSchema)
  const examples = globSync(`testnet/examples/*/${kind}.yaml`, { cwd: ROOT })
  const documented = blocks(PAGES[kind as keyof typeof PAGES])

  test(`the ${kind} files of the examples and of the manual fit their JSON Schema`, (t) => {
    t.true(examples.length > 0 && documented.length > 0)
    for (const one of [...examples.map(text), ...documented]) {
      const { error } = schema.safeParse(parse(one))
      t.is(error, undefined, `${one}\n${error?.message}`)
    }
  })

  test(`the JSON Schema of ${kind} files finds an unknown field and a wrong value`, (t) => {
    const good = parse(text(examples[0] ?? '')) as object
    t.true(schema.safeParse(good).success)
    t.false(schema.safeParse({ ...good, colour: 'red' }).success)
    t.false(schema.safeParse({ ...good, name: 'two words' }).success)
  })
}
