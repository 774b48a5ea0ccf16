import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { folderWith } from '../../../core/store/_files.ts'
import { readContext } from './build-context.ts'

test('a file that builders would misread is refused with its encoding', async (t) => {
  const wide = (text: string): Buffer => Buffer.from(text, 'utf16le')
  for (const [name, bytes, message] of [
    ['.dockerignore', wide('\uFEFFprivate.csv\r\n'), /\.dockerignore is UTF-16LE/],
    ['.dockerignore', Buffer.concat([Buffer.from('.git\n'), wide('private.csv\r\n')]), /is partly UTF-16/],
    ['Dockerfile', wide('\uFEFFFROM scratch\r\n'), /Dockerfile is UTF-16LE/]
  ] as const) {
    const folder = folderWith(t)
    writeFileSync(join(folder, name), bytes)
    await t.throwsAsync(readContext(folder), { message })
  }
})

test('a comment in Latin-1 stops no build', async (t) => {
  const folder = folderWith(t, 'private.csv')
  writeFileSync(join(folder, '.dockerignore'), '# für mich\nprivate.csv\n', 'latin1')
  t.deepEqual((await readContext(folder)).entries, [{ path: '.dockerignore', type: 'file' }])
})
