import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { emptyTrash, removeFolder } from './remove-folder.ts'
import { until } from './wait.ts'

function place(t: { teardown: (end: () => void) => void }) {
  const root = mkdtempSync(join(tmpdir(), 'swarm-remove-'))
  t.teardown(() => rmSync(root, { recursive: true, force: true }))
  const job = join(root, 'job')
  const trash = join(root, 'trash')
  mkdirSync(join(job, 'in', 'ner'), { recursive: true })
  for (let index = 0; index < 500; index++) writeFileSync(join(job, 'in', `file-${index}`), '')
  return { job, trash }
}

test('a folder is gone at once, and its files are deleted afterwards', async (t) => {
  const { job, trash } = place(t)
  await removeFolder(job, trash, 0)
  t.false(existsSync(job))
  t.true(await until(() => !existsSync(trash), 60_000))
  await t.notThrowsAsync(removeFolder(job, trash), 'there is nothing to remove')
})

test('a folder is removed even if the trash cannot be created', async (t) => {
  const { job, trash } = place(t)
  writeFileSync(trash, '')
  await removeFolder(job, trash)
  t.false(existsSync(job))
})

test('what a killed process did not delete is deleted by the next one', async (t) => {
  const { job, trash } = place(t)
  await emptyTrash(job)
  t.true(await until(() => readdirSync(job).length === 0, 60_000))
  await t.notThrowsAsync(emptyTrash(trash), 'there is no trash yet')
})
