import { spawnSync } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { Journal } from './journal.ts'

/** Writes lines until there is no space for one. */
const FILL = `
const [module, file] = process.argv.slice(1)
const { Journal } = await import(module)
const journal = new Journal(file)
for (let at = 0; ; at++) journal.append('a line with the number ' + at)
`

test('a line that does not fit on the disk leaves nothing behind, so that the next one is complete', (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-journal-'))
  t.teardown(() => rmSync(dir, { recursive: true, force: true }))
  const file = join(dir, 'journal')
  const module = join(import.meta.dirname, 'journal.ts')
  // The shell's limit of a file's size plays a full disk: a write is cut at the limit, and the next one fails.
  const args = [process.execPath, '--input-type=module', '-e', FILL, module, file]
  const { stderr } = spawnSync('sh', ['-c', 'ulimit -f 4 && exec "$@"', 'sh', ...args], { encoding: 'utf8' })
  t.regex(stderr, /EFBIG/)
  const journal = new Journal(file)
  journal.append('after that')
  const lines = journal.lines()
  t.true(lines.length > 2)
  t.deepEqual(lines.slice(-2), [`a line with the number ${lines.length - 2}`, 'after that'])
})
