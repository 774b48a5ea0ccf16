import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { GENERATED_FILES } from './gen.ts'
import { ROOT } from './root.ts'

/** `npm run gen` writes only the tables of these pages. */
const PARTLY_GENERATED = ['docs/reference/job-files.md', 'docs/reference/services.md', 'docs/reference/http-api.md']

const attributes = readFileSync(join(ROOT, '.gitattributes'), 'utf8')
const marked = [...attributes.matchAll(/^\/(\S+) linguist-generated$/gm)].map(([, file = '']) => file)

test('.gitattributes marks every file that `npm run gen` writes in full', (t) => {
  const unmarked = GENERATED_FILES.filter((file) => !marked.includes(file))
  t.deepEqual(unmarked, PARTLY_GENERATED)
})

test('every file that .gitattributes marks as generated exists', (t) => {
  const missing = marked.filter((file) => !existsSync(join(ROOT, file)))
  t.deepEqual(missing, [])
})
