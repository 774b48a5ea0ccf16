import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { listFiles, openFile } from './result-files.ts'

test('files of a result are listed and read, and links lead nowhere', async (t) => {
  const top = mkdtempSync(join(tmpdir(), 'swarm-result-files-'))
  t.teardown(() => rmSync(top, { recursive: true }))
  const folder = join(top, 'result')
  mkdirSync(join(folder, 'plots'), { recursive: true })
  writeFileSync(join(top, 'secret'), 'mine')
  writeFileSync(join(folder, 'a.csv'), 'x,y')
  writeFileSync(join(folder, 'plots', 'loss.png'), 'png')
  symlinkSync('../secret', join(folder, 'link'))
  symlinkSync('..', join(folder, 'up'))
  t.deepEqual(await listFiles(folder), {
    files: [
      { path: 'a.csv', sizeBytes: 3 },
      { path: 'plots/loss.png', sizeBytes: 3 }
    ],
    isCut: false
  })
  t.like(await listFiles(folder, 1), { files: [{ path: 'a.csv' }], isCut: true })
  t.deepEqual(await listFiles(''), { files: [], isCut: false })
  t.deepEqual(await listFiles(join(top, 'gone')), { files: [], isCut: false })
  await using file = await openFile(folder, 'plots/loss.png')
  t.is(await file.readFile('utf8'), 'png')
  for (const path of ['link', 'up/secret', '../secret', 'plots', 'gone', '', '../result/a.csv/../../secret'])
    await t.throwsAsync(openFile(folder, path), { code: 'ERR_NO_FILE' }, path)
})
