import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { RESULT_MARK } from './archive/git-ignored.ts'
import { isResultFolder, excludeFromUploads } from './ignored-results.ts'

test('a new result folder gets a .gitignore that keeps it out of archives; an existing one with files does not', async (t) => {
  const work = mkdtempSync(join(tmpdir(), 'swarm-result-folder-'))
  t.teardown(() => rmSync(work, { recursive: true }))
  const ignoredIn = async (...path: string[]): Promise<string | undefined> => {
    const folder = join(work, ...path)
    await excludeFromUploads(folder, join(work, 'program'))
    const file = join(folder, '.gitignore')
    return existsSync(file) ? readFileSync(file, 'utf8') : undefined
  }
  mkdirSync(join(work, 'program', 'empty'), { recursive: true })
  mkdirSync(join(work, 'program', 'mine'))
  writeFileSync(join(work, 'program', 'mine', 'notes.txt'), '')
  t.is(await ignoredIn('program', 'runs', '1'), RESULT_MARK, 'it did not exist')
  t.is(await ignoredIn('program', 'empty'), RESULT_MARK)
  t.is(await ignoredIn('program', 'mine'), undefined, 'it has files')
  t.is(await ignoredIn('program'), undefined)
  t.is(await ignoredIn('elsewhere'), undefined, 'it is in no archive')
  t.false(existsSync(join(work, 'program', 'runs', '.gitignore')))
})

test('swarm-results is marked by a first job that uploads nothing, too', async (t) => {
  const work = mkdtempSync(join(tmpdir(), 'swarm-results-'))
  t.teardown(() => rmSync(work, { recursive: true }))
  await excludeFromUploads(join(work, 'swarm-results', 'first'), [], work)
  t.true(isResultFolder(join(work, 'swarm-results')))
})
