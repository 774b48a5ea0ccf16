import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test from 'ava'
import { folderWith } from '../../../core/store/_files.ts'
import { readContext } from './build-context.ts'
import { imageWarnings } from './build.ts'

test('a file that builders would misread is refused with its encoding', async (t) => {
  const wide = (text: string): Buffer => Buffer.from(text, 'utf16le')
  for (const [name, bytes, message] of [
    ['.dockerignore', wide('\uFEFFprivate.csv\r\n'), /\.dockerignore: line 1 is not UTF-8 text/],
    ['.dockerignore', Buffer.concat([Buffer.from('.git\n'), wide('private.csv\r\n')]), /line 2 is not UTF-8 text/],
    ['Dockerfile', wide('\uFEFFFROM scratch\r\n'), /Dockerfile: line 1 is not UTF-8 text/]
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

test('a file that only .swarmignore excludes gives a warning if the image copies it', async (t) => {
  const folder = folderWith(t, 'private.csv')
  writeFileSync(join(folder, '.swarmignore'), '*.csv')
  writeFileSync(join(folder, 'Dockerfile'), 'COPY requirements.txt .')
  t.deepEqual(await imageWarnings(folder), [])
  writeFileSync(join(folder, 'Dockerfile'), 'COPY . .')
  t.regex((await imageWarnings(folder)).join(), /private\.csv here, list them in \.dockerignore/)
  writeFileSync(join(folder, '.dockerignore'), '*.csv')
  t.deepEqual(await imageWarnings(folder), [])
})
