import { appendFileSync, mkdirSync, mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { selectEntries } from './select.ts'
import { writeTar } from './write-tar.ts'

const LARGE = 'x'.repeat(2 ** 20)

/** Packs a folder with `first`, and calls `change` between the selection of `second` and its reading. */
async function packWhile(t: ExecutionContext, change: (dir: string) => void, second = LARGE) {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-changing-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'first'), 'f')
  writeFileSync(join(dir, 'second'), second)
  const { entries, leftOut } = await selectEntries(dir, { maxEntries: 10 })
  const written = { files: 0, bytes: 0, leftOut }
  let isFirst = true
  for await (const _ of writeTar(dir, entries, written)) {
    if (isFirst) change(dir)
    isFirst = false
  }
  return written
}

test('a file that is deleted while its folder is packed is left out and named', async (t) => {
  const gone = 'second: it was deleted while the directory was packed'
  t.deepEqual(await packWhile(t, (dir) => rmSync(join(dir, 'second'))), { files: 1, bytes: 1, leftOut: [gone] })
})

test('a file that is replaced by a folder, or by a shorter one while it is read, is an error that is tried again', async (t) => {
  const replace = (dir: string): void => {
    rmSync(join(dir, 'second'))
    mkdirSync(join(dir, 'second'))
  }
  const message = /^'second' changed while it was packed/
  await t.throwsAsync(packWhile(t, replace), { message })
  t.like(await packWhile(t, (dir) => truncateSync(join(dir, 'second'), 5)), { bytes: 6 })
})

test('a file that grows while it is read is packed as it was, and the missing end is named', async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-changing-'))
  t.teardown(() => rmSync(dir, { recursive: true }))
  writeFileSync(join(dir, 'log'), LARGE)
  const written = { files: 0, bytes: 0, leftOut: [] }
  const pieces = writeTar(dir, [{ path: 'log', type: 'file', sizeBytes: 0 }], written)
  await pieces.next()
  appendFileSync(join(dir, 'log'), 'more')
  for await (const _ of pieces);
  t.deepEqual(written, {
    files: 1,
    bytes: LARGE.length,
    leftOut: ['log: it grew while it was packed, so its end is missing']
  })
})
