import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { rawTar, writeArchive } from './_tar.ts'
import { readTar } from './read-tar.ts'
import { EntryWriter } from './write-entries.ts'

/** A folder in which `taken` exists: a file system that ignores case says so of `Taken` too. */
async function write(t: import('ava').ExecutionContext, adapts: boolean) {
  const base = mkdtempSync(join(tmpdir(), 'swarm-entries-'))
  t.teardown(() => rmSync(base, { recursive: true }))
  const dest = join(base, 'dest')
  mkdirSync(join(dest, 'folder'), { recursive: true })
  writeFileSync(join(dest, 'taken.txt'), 'first')
  const file = writeArchive(
    join(base, 'archive'),
    rawTar([
      { path: 'taken.txt', content: 'second' },
      { path: 'folder/', type: '5' },
      { path: 'folder/inside.txt', content: 'inside' },
      { path: 'again.txt', type: '1', target: 'taken.txt' },
      { path: 'last', content: 'last' }
    ])
  )
  const writer = new EntryWriter(dest, adapts)
  await readTar(file, { maxUnpackedBytes: 1e6 }, async (entry) => await writer.add(entry))
  return { dest, writer }
}

test('what the file system takes for an existing name gets another one, with everything in it', async (t) => {
  const { dest, writer } = await write(t, true)
  const text = (name: string): string => readFileSync(join(dest, name), 'utf8')
  t.deepEqual(readdirSync(dest).sort(), ['again.txt', 'folder', 'folder-2', 'last', 'taken-2.txt', 'taken.txt'])
  t.deepEqual(['taken.txt', 'taken-2.txt', 'folder-2/inside.txt', 'again.txt'].map(text), [
    'first',
    'second',
    'inside',
    'second'
  ])
  t.deepEqual(writer.renamed, [
    'taken.txt: this file system does not allow the name; saved as taken-2.txt',
    'folder: this file system does not allow the name; saved as folder-2'
  ])
})

test('a working directory is not unpacked under other names', async (t) => {
  await t.throwsAsync(write(t, false), { message: /EEXIST/ })
})

test('zeros of a file take no room, and the file reads the same', async (t) => {
  const base = mkdtempSync(join(tmpdir(), 'swarm-entries-'))
  t.teardown(() => rmSync(base, { recursive: true }))
  const content = Buffer.alloc(8_000_001)
  content.write('in the middle', 4_000_000)
  const file = writeArchive(
    join(base, 'archive'),
    rawTar([
      { path: 'sparse', content },
      { path: 'after', content: 'x' }
    ])
  )
  const writer = new EntryWriter(base, false)
  await readTar(file, { maxUnpackedBytes: 1e8 }, async (entry) => await writer.add(entry))
  t.true(readFileSync(join(base, 'sparse')).equals(content))
  t.is(readFileSync(join(base, 'after'), 'utf8'), 'x')
  t.true(writer.dataBytes < 200_000, `${writer.dataBytes}`)
  t.true(statSync(join(base, 'sparse')).blocks * 512 < 1_000_000)
})
