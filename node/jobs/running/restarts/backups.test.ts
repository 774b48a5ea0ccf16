import { readFile, rm, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import test from 'ava'
import { systemClock } from '../../../core/clock.ts'
import { EventLog } from '../../../core/events/events.ts'
import { scratch } from '../../../files/data/_sets.ts'
import { StoreRegistry } from '../../../files/storage/store-registry.ts'
import type { JobRecord } from '../../../files/transfer/job-files.ts'
import { JobBackups, type JobBackupsOptions } from './backups.ts'

test('a job has a default backup only among friends, and only if its result comes to this machine', (t) => {
  for (const [change, hasBackup] of [
    [{}, true],
    [{ members: ['me', 'friend'] }, true],
    [{ record: { keep: { comesToo: true } } }, true],
    [{ members: ['friend', 'stranger'] }, false],
    [{ members: ['me'] }, false],
    [{ minNodes: 1 }, false],
    [{ maxSaved: 0 }, false],
    [{ record: { upload: { url: 's3://bucket' } } }, false],
    [{ record: { keep: { comesToo: false } } }, false],
    [{ record: { origin: { isReplica: true } } }, false]
  ] as const) {
    const { members, minNodes, maxSaved, record } = {
      members: ['friend'],
      minNodes: 0,
      maxSaved: 9,
      record: {},
      ...change
    }
    const job = {
      attempt: 1,
      gangs: { 1: { members: members.map((peer) => ({ peer })) } },
      spec: { needs: { minNodes } }
    }
    const backups = new JobBackups({
      self: 'me',
      events: { subscribe: () => () => {} },
      files: { get: () => record },
      saved: { maxBytes: maxSaved },
      stateOf: () => ({ requester: { jobs: { job }, contacts: { mine: [], friends: { friend: 'anna' } } } }),
      maxBytes: () => 100
    } as unknown as JobBackupsOptions)
    t.deepEqual(
      backups.defaultFor('job'),
      hasBackup ? { everyMs: 60_000, maxBytes: 9 } : undefined,
      JSON.stringify(change)
    )
  }
})

test('a backup that cannot be restored is kept, and restored when the result is asked for again', async (t) => {
  const dir = await scratch(t)
  const stores = new StoreRegistry(join(dir, 'saved'), systemClock)
  const store = await stores.acquire('job', { requester: 'me', retentionMs: 1e9, kind: 'copy' })
  const list = JSON.stringify({ files: { 'work/model': { key: 'files/1' } } })
  for (const [key, text] of Object.entries({ 'files/1': 'weights', 'index/1/0': list })) {
    const { sha256, sizeBytes } = await store.receive(Readable.from([Buffer.from(text)]), 1e6)
    await store.apply({ op: 'put', entry: { key, sha256, sizeBytes, at: 1 } })
  }
  await stores.release('job')
  const output = join(dir, 'out')
  await writeFile(output, 'not a directory')
  let record = { job: 'job', output, unpacked: [] } as unknown as JobRecord
  const gang = { attempt: 1, driver: 'anna', members: [{ peer: 'anna', name: 'anna' }], startedAt: 1, started: {} }
  const job = { job: 'job', attempt: 1, gangs: { 1: gang }, spec: { needs: { nodes: 1, minNodes: 1 } } }
  const events = new EventLog({ file: undefined, node: 'me', clock: systemClock })
  const backups = new JobBackups({
    self: 'me',
    events,
    files: { get: () => record, save: async (next: JobRecord) => void (record = next) },
    saved: { stores, maxBytes: 0 },
    collector: { copyLog: async () => {} },
    stateOf: () => ({ requester: { jobs: { job } } }),
    maxBytes: () => 100
  } as unknown as JobBackupsOptions)
  events.emit({ event: 'job:ended', job: 'job' })
  await backups.settled('job')
  t.regex(record.unpacked[0]?.reason ?? '', /cannot be restored: .*`swarm job result job` tries again/)
  await rm(output)
  await backups.settled('job')
  t.like(record.unpacked, [{ missing: false, folder: join(output, 'anna') }])
  t.is(await readFile(join(output, 'anna', 'model'), 'utf8'), 'weights')
  t.is(await stores.note('job'), undefined)
  await backups.stop()
})
