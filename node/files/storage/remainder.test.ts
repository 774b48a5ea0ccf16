import { randomBytes } from 'node:crypto'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { buffer } from 'node:stream/consumers'
import { streamPair } from '@libp2p/utils'
import test from 'ava'
import type { Blob } from '../../../protocol/messages/messages.ts'
import { systemClock as clock } from '../../core/clock.ts'
import { openStore } from '../../core/store/store.ts'
import { rawTar, writeArchive } from '../archive/_tar.ts'
import { scratch } from '../data/_sets.ts'
import { attemptOwner, BlobStore } from '../transfer/blobs.ts'
import { type RemainderRequest, sendJson, StreamReader } from '../transfer/wire.ts'
import { Remainders } from './remainder.ts'
import { StoreRegistry } from './store-registry.ts'

const JOB = 'j-0123456789abcdef'
const { signal } = new AbortController()

test("a result is rebuilt from the requester's copy, and only its other bytes are downloaded", async (t) => {
  const dir = await scratch(t)
  const level = await openStore({ dir })
  const blobs = new BlobStore(join(dir, 'blobs'), level.blobs)
  await blobs.open(0)
  const theirs = new StoreRegistry(join(dir, 'theirs'), clock)
  const mine = new StoreRegistry(join(dir, 'mine'), clock)
  /** The requester's copy ends at the time 1. */
  const put = async (key: string, bytes: Buffer, at = 1): Promise<{ key: string }> => {
    for (const stores of at > 1 ? [theirs] : [theirs, mine]) {
      const store = await stores.acquire(JOB, { requester: 'me', retentionMs: 1e9 })
      const { sha256, sizeBytes } = await store.receive(Readable.from([bytes]), 1e8)
      await store.apply({ op: 'put', entry: { key, sha256, sizeBytes, at } })
      await stores.release(JOB)
    }
    return { key }
  }
  const saved = { kept: randomBytes(1e6), grown: randomBytes(1e6), changed: randomBytes(1e6) }
  const files: Record<string, object> = {}
  for (const [name, bytes] of Object.entries(saved)) files[`work/${name}`] = await put(`files/${name}`, bytes)
  const uncopied = randomBytes(5e5)
  files['work/uncopied'] = await put('files/uncopied', uncopied, 2)
  await put('index/1/0', Buffer.from(JSON.stringify({ files })), 2)
  const tar = rawTar([
    { path: 'kept', content: saved.kept },
    { path: 'uncopied', content: uncopied },
    { path: 'changed', content: Buffer.concat([saved.changed.subarray(0, -5), Buffer.from('other')]) },
    { path: 'grown', content: Buffer.concat([saved.grown, Buffer.from('more')]) }
  ])
  const archive = await blobs.copyIn(writeArchive(join(dir, 'result'), tar), attemptOwner(JOB, 1), 0)

  const openStream = async () => {
    const [near, far] = await streamPair()
    void new StreamReader(far)
      .json()
      .then(
        async (request) => await sendJson(far, await remaindersOf(theirs).offer(request as RemainderRequest, signal))
      )
    return near
  }
  const remaindersOf = (stores: StoreRegistry): Remainders =>
    new Remainders({ self: 'me', network: { openStream }, clock, blobs, saved: { stores } })
  const download = async ({ sha256, sizeBytes }: Blob): Promise<string> => {
    t.is(Math.round(sizeBytes / 1e5), 15)
    return blobs.path(sha256)
  }
  const request = { job: JOB, attempt: 1, ...archive, holder: 'anna', download, signal }
  const rebuilt = await remaindersOf(mine).rebuild(request, buffer)
  t.true(rebuilt?.equals(tar))
  await level.close()
})
