import { mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, statSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import test from 'ava'
import { readDeleted, readOutputs } from '../transfer/result-notes.ts'
import { unpackBackup } from './backup-result.ts'
import { DiskStore } from './disk-store.ts'

test("a backup returns the latest attempt's files, within its folder and the size limit", async (t) => {
  const dir = mkdtempSync(join(tmpdir(), 'swarm-backup-'))
  const store = await DiskStore.open(join(dir, 'store'))
  t.teardown(async () => {
    await store.close()
    rmSync(dir, { recursive: true })
  })
  const put = async (key: string, text: string): Promise<{ key: string }> => {
    const received = await store.receive(Readable.from([Buffer.from(text)]), 1e6)
    await store.apply({ op: 'put', entry: { key, sha256: received.sha256, sizeBytes: received.sizeBytes, at: 1 } })
    await received.release()
    return { key }
  }
  const out = join(dir, 'out')
  const unpack = async (maxBytes = 100) => await unpackBackup(store, { peer: 'p', name: 'anna' }, out, maxBytes)
  await store.apply({ op: 'put', entry: { key: 'index/', sha256: '', sizeBytes: 0, at: 1 } })
  t.is(await unpack(), undefined)

  const other = await put('files/1', 'other')
  const files = {
    'output/a/model': await put('files/2', 'weights'),
    'work/a/model': other,
    'work/../outside': other,
    'work/link': { link: '..' }
  }
  await put('index/9/0', JSON.stringify({ files: { 'work/old': other } }))
  await put('index/10/0', JSON.stringify({ files }))
  await put('index/12/1', JSON.stringify({ lead: false, files: {} }))
  t.like(await unpack(6), { missing: true })
  const row = await unpack()
  t.like(row, { missing: false, folder: join(out, 'anna'), sizeBytes: 12, isBackup: undefined })
  t.deepEqual(await readOutputs(row!.folder), ['a/model'])
  t.deepEqual(
    [readdirSync(out), readdirSync(join(out, 'anna'))],
    [['anna'], ['a', 'swarm-left-out.txt', 'swarm-output.txt', 'work']]
  )
  t.is(readFileSync(join(out, 'anna/work/a/model'), 'utf8'), 'other')
  t.is(readFileSync(join(out, 'anna/a/model'), 'utf8'), 'weights')

  const experiments = { 'ray_results/run/state': await put('files/3', 'state') }
  await put('index/11/0', JSON.stringify({ files: { 'work/ray_results': other }, experiments }))
  t.like(await unpack(6), { missing: false, sizeBytes: 5 })
  t.is(readFileSync(join((await unpack())!.folder, 'ray_results2/run/state'), 'utf8'), 'state')

  const worker = {
    lead: false,
    files: {
      'work/model': { ...other, twin: 'work/model' },
      'work/same': { ...other, twin: 'work/model' },
      'work/a/latest': { link: '/home/me/project/src/model' },
      'work/a/latest/through': other
    },
    folders: { 'work/empty': [1, 0o755, true] },
    deleted: ['work/in\\put\n', 'repository/old']
  }
  const others = [{ peer: 'w', ...(await put('files/4', JSON.stringify(worker))) }]
  await put('index/13/0', JSON.stringify({ files, others }))
  const localPaths = { project: '/home/me/project', home: '/home/me' }
  const options = { isWorker: true, localPaths, subdir: 'src', endedAt: 42_001 }
  const { folder, reason } = (await unpackBackup(store, { peer: 'w', name: 'ben' }, out, 100, options))!
  t.regex(reason, /taken 42 s before the job ended, without "a\/latest\/through"/)
  t.is(readlinkSync(join(folder, 'a/latest')), '../model')
  t.is(statSync(join(folder, 'same')).ino, statSync(join(folder, 'model')).ino)
  t.deepEqual(readdirSync(join(folder, 'empty')), [])
  t.deepEqual(await readDeleted(folder), ['in\\put\n', '../old'])
})
