import { existsSync, mkdtempSync, readFileSync, rmSync, utimesSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join } from 'node:path'
import test from 'ava'
import { Uploads } from './uploads.ts'

const content = (text: string) => new Blob([text]).stream() as never

test('an uploaded folder has its files and nothing outside of it, and goes when it is done', async (t) => {
  const top = mkdtempSync(join(tmpdir(), 'swarm-uploads-'))
  t.teardown(() => rmSync(top, { recursive: true }))
  const uploads = new Uploads(join(top, 'uploads'))
  const id = await uploads.begin()
  await uploads.add(id, 'pkg/main.py', content('print(1)'))
  await uploads.add(id, 'empty', null)
  const folder = uploads.folder(id)
  t.is(readFileSync(join(folder, 'pkg/main.py'), 'utf8'), 'print(1)')
  t.is(readFileSync(join(folder, 'empty'), 'utf8'), '')
  for (const path of ['../out', '/etc/x', 'a/../../out', ''])
    await t.throwsAsync(uploads.add(id, path, content('x')), { code: 'ERR_UPLOAD' }, path)
  await t.throwsAsync(uploads.add(id, 'pkg/main.py', content('x')), { code: 'EEXIST' })
  await t.throwsAsync(uploads.add('0'.repeat(32), 'a', content('x')), { code: 'ERR_UPLOAD_GONE' })
  await uploads.close()
  t.false(existsSync(folder))
  t.throws(() => uploads.folder(id), { code: 'ERR_UPLOAD_GONE' })
})

test('a file whose transfer breaks off is not kept, and can be sent again', async (t) => {
  const top = mkdtempSync(join(tmpdir(), 'swarm-uploads-'))
  t.teardown(() => rmSync(top, { recursive: true }))
  const uploads = new Uploads(top)
  const id = await uploads.begin()
  const broken = new ReadableStream({
    start: (controller) => controller.enqueue(Buffer.from('print(')),
    pull: (controller) => controller.error(new Error('connection lost'))
  })
  await t.throwsAsync(uploads.add(id, 'main.py', broken as never), { message: 'connection lost' })
  t.false(existsSync(join(uploads.folder(id), 'main.py')))
  await uploads.add(id, 'main.py', content('print(1)'))
  t.is(readFileSync(join(uploads.folder(id), 'main.py'), 'utf8'), 'print(1)')
  await uploads.close()
})

test('kept folders survive a restart, and the oldest make room', async (t) => {
  const top = mkdtempSync(join(tmpdir(), 'swarm-uploads-'))
  t.teardown(() => rmSync(top, { recursive: true }))
  const killed = new Uploads(top)
  const kept: string[] = []
  for (let at = 0; at < 51; at++) {
    const id = await killed.begin()
    await killed.add(id, 'main.py', content('print(1)'))
    kept.push(killed.folder(id))
    await killed.keep(id)
    await t.throwsAsync(killed.add(id, 'late.py', null), { code: 'ERR_UPLOAD_GONE' })
    utimesSync(join(top, `${id}.kept`), at, at)
  }
  const abandoned = killed.folder(await killed.begin())
  const restarted = new Uploads(top)
  await restarted.begin()
  await restarted.close()
  t.false(existsSync(abandoned))
  t.deepEqual(
    kept.filter((folder) => !existsSync(join(folder, 'main.py'))),
    kept.slice(0, 1)
  )
  await restarted.remove(basename(kept[1] ?? ''))
  t.false(existsSync(kept[1] ?? ''))
})
