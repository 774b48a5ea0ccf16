import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { prepareOutFolder, moveEarlierResults } from './out-folder.ts'

const folder = mkdtempSync(join(tmpdir(), 'swarm-out-'))
test.after.always(() => rmSync(folder, { recursive: true }))

test('an existing folder is used, and a missing one is made', async (t) => {
  t.is(await prepareOutFolder(folder), folder)
  t.is(await prepareOutFolder(join(folder, 'a', 'b')), join(folder, 'a', 'b'))
  t.true(existsSync(join(folder, 'a', 'b')))
})

// Not even root can make a folder in /proc.
const withProc = existsSync('/proc/self') ? test : test.skip
withProc('[needs Linux] a folder that cannot be made is refused before anything runs', async (t) => {
  const message = /^--out: \/proc\/swarm-out cannot be created \(E[A-Z]+\)$/
  await t.throwsAsync(
    prepareOutFolder('/proc/swarm-out/below', () => {}),
    { name: 'UsageError', message }
  )
  await t.throwsAsync(
    prepareOutFolder('/proc', () => {}),
    { name: 'UsageError', message: /cannot write to \/proc/ }
  )
})

test('a file in place of the folder, or of one above it, is refused', async (t) => {
  const file = join(folder, 'file')
  writeFileSync(file, '')
  for (const path of [file, join(file, 'below')])
    await t.throwsAsync(prepareOutFolder(path), { name: 'UsageError', message: `--out: ${file} is a file` })
})

test('a folder or an older result that this user may not write to is refused', async (t) => {
  const old = join(folder, 'old')
  mkdirSync(old)
  const summary = join(old, 'summary.json')
  writeFileSync(summary, '')
  const refusing = (closed: string) => (each: string) => {
    if (each === closed) throw new Error('EACCES')
  }
  const message = /--out: .* cannot be written to by this user/
  await t.throwsAsync(prepareOutFolder(old, refusing(summary)), { message })
  await t.throwsAsync(prepareOutFolder(join(old, 'new'), refusing(old)), { message })
  t.is(await prepareOutFolder(old, refusing(join(old, 'report.html'))), old, 'files that do not exist are not checked')
})

test('results of another experiment are moved away, and the same results are replaced', (t) => {
  const used = join(folder, 'used')
  mkdirSync(used)
  t.is(moveEarlierResults(used, 'new'), undefined)
  for (const name of ['summary.json', 'report.html', 'notes.txt']) writeFileSync(join(used, name), 'old')
  t.is(moveEarlierResults(used, 'old'), undefined)
  const aside = moveEarlierResults(used, 'new') ?? ''
  t.is(readFileSync(join(aside, 'summary.json'), 'utf8'), 'old')
  t.deepEqual(readdirSync(used).sort(), ['earlier', 'notes.txt'])
})
