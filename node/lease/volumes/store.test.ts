import {
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { randomBytes } from 'node:crypto'
import ava, { type ExecutionContext } from 'ava'
import { VolumeStore, type VolumeStoreOptions } from './store.ts'

const test = process.platform === 'linux' ? ava : ava.skip

async function open(t: ExecutionContext, more: Partial<VolumeStoreOptions> = {}) {
  const { dir = mkdtempSync(join(tmpdir(), 'swarm-volumes-')) } = more
  let time = 0
  const store = new VolumeStore({
    dir,
    maxBytes: 1_000_000,
    now: () => ++time,
    isStranger: (peer) => peer === 'stranger',
    onChange() {},
    // On a busy machine, a periodic sweep may still run when the teardown removes the directory.
    onError: (error) => void (existsSync(dir) && t.fail(error.message)),
    bootId: 'first',
    spareBytes: async () => Infinity,
    ...more
  })
  await store.open()
  t.teardown(async () => {
    rmSync(dir, { recursive: true, force: true })
    await store.close()
  })
  /** A job writes a file with its own name. Resolves with the directory. */
  const start = async (job: string, name: string, bytes = 1, requester = 'anna'): Promise<string> => {
    const { files } = await store.acquire({ job, requester }, name, job)
    writeFileSync(join(files, job), randomBytes(bytes))
    return files
  }
  const run = async (...args: Parameters<typeof start>): Promise<void> => {
    await start(...args)
    await store.release(args[0])
  }
  const names = async (requester = 'anna') => (await store.list(requester)).map(({ name }) => name).sort()
  return { dir, store, start, run, names, onDisk: () => globSync('*/files/*', { cwd: dir }).length }
}

test('[needs Linux] requesters have separate volumes of the same name, and an empty one leaves nothing', async (t) => {
  const { dir, store, start, run } = await open(t)
  await store.acquire({ job: 'j0', requester: 'anna' }, 'v', 'j0')
  await store.release('j0')
  t.deepEqual(globSync('*/files', { cwd: dir }), [])
  await run('j1', 'v')
  t.deepEqual(await store.remove('ben', 'v'), [])
  t.deepEqual(readdirSync(await start('j2', 'v', 1, 'ben')), ['j2'])
  t.deepEqual(readdirSync(await start('j3', 'v')), ['j1', 'j3'])
})

test('[needs Linux] the least recently used volume goes, but not for a stranger or one that is too large', async (t) => {
  const { run, names, onDisk } = await open(t)
  await run('j1', 'a', 400_000)
  await run('j2', 'b', 400_000)
  await run('j3', 'a')
  await run('j4', 'c', 400_000)
  await run('j5', 'large', 1_100_000)
  await run('j6', 'd', 400_000, 'stranger')
  t.deepEqual([await names(), await names('stranger'), onDisk()], [['a', 'c'], [], 3])
})

test('[needs Linux] volumes give way to a full disk, and expire', async (t) => {
  let spare = 0
  let now = 0
  const { store, run, names } = await open(t, { spareBytes: async () => spare, now: () => ++now })
  await run('j1', 'a')
  await run('j2', 'b')
  spare = -1
  await store.trim()
  t.deepEqual(await names(), ['b'])
  spare = 0
  now = 31 * 86_400_000
  await store.trim()
  t.deepEqual(await names(), [])
})

test('[needs Linux] idle volumes give way to a job that outgrows both the quota and the disk', async (t) => {
  let spare = Infinity
  const { store, start, run, names } = await open(t, { spareBytes: async () => spare })
  await run('j1', 'idle', 400_000)
  await start('j2', 'large', 1_100_000)
  spare = -1
  await store.sweep()
  t.deepEqual(await names(), [])
})

test('[needs Linux] a deletion waits for a running job, which keeps all files while new jobs get none', async (t) => {
  const { store, start, run, names, onDisk } = await open(t)
  await run('j0', 'other')
  await run('j1', 'v')
  const running = await start('j2', 'v')
  t.false(await store.erase({ job: 'j1', requester: 'anna' }))
  t.deepEqual(readdirSync(await start('j3', 'v')), ['j3'])
  t.deepEqual(readdirSync(running), ['j1', 'j2'])
  await store.release('j2')
  t.true(await store.erase({ job: 'j1', requester: 'anna' }))
  t.deepEqual([await names(), onDisk()], [['other', 'v'], 2])
})

test('[needs Linux] a crash keeps what was not evicted, and a power cut only what was synced', async (t) => {
  const { dir, store, start, run } = await open(t)
  await run('j1', 'idle')
  await run('j2', 'used')
  await store.sweep()
  await start('j3', 'used')
  await start('j4', 'evicted')
  await store.remove('anna', 'evicted')
  t.deepEqual(await (await open(t, { dir })).names(), ['idle', 'used'])
  t.deepEqual(await (await open(t, { dir, bootId: 'second' })).names(), ['idle'])
})

test('[needs Linux] only a change of what bids say is announced', async (t) => {
  let changes = 0
  const { store, run } = await open(t, { onChange: () => void changes++ })
  await store.sweep()
  await store.erase({ job: 'j0', requester: 'anna' })
  t.is(changes, 0)
  await run('j1', 'v')
  t.is(changes, 1)
})

test("[needs Linux] accelerate's configuration does not pass to later jobs, and no link is followed to it", async (t) => {
  const { dir, store, start, run } = await open(t)
  const settings = join(await start('j1', 'home-cache'), 'huggingface/accelerate')
  mkdirSync(settings, { recursive: true })
  writeFileSync(join(settings, 'default_config.yaml'), '')
  await run('j2', 'home-cache')
  t.is(readdirSync(settings).length, 1, 'its job still runs')
  await store.release('j1')
  await run('j3', 'home-cache')
  t.deepEqual(readdirSync(settings), [])
  renameSync(settings, join(dir, 'outside'))
  symlinkSync(join(dir, 'outside'), settings)
  writeFileSync(join(settings, 'default_config.yaml'), '')
  await run('j4', 'home-cache')
  t.is(readdirSync(settings).length, 1)
})
