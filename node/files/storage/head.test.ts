import { createReadStream } from 'node:fs'
import test, { type ExecutionContext } from 'ava'
import { until } from '../../machine/privileged/host/wait.ts'
import { emptyStore, save } from './_checkpoints.ts'
import { type GangMember, get, JOB, openGang, put } from './_gang.ts'
import type { StorageSource } from './restore.ts'

type Three = [GangMember, GangMember, GangMember]

/** Holders that all have the file `a` from the first attempt. */
async function holders(t: ExecutionContext) {
  const store = await emptyStore(t)
  await save(store, 'a')
  const asked: string[] = []
  const source: StorageSource = {
    async index(holder) {
      asked.push(holder)
      return { version: { attempt: 1, seq: 7 }, entries: store.entries() }
    },
    object: async (_, sha256) => createReadStream(store.path(sha256))
  }
  return { source, asked }
}

test('a later attempt restores and replicates its checkpoints unasked, and writes new ones to two disks', async (t) => {
  const { source, asked } = await holders(t)
  const [head, other] = (await openGang(t, ['head', 'other'], {
    attempt: 2,
    holders: ['head', 'earlier'],
    source
  })) as Three
  t.is(await head.changes, 7)
  t.true(await until(() => head.events.some(({ event }) => event === 'storage:replica'), 30_000, 20))
  head.storage.moveTo('head')
  t.is(await get(`${other.url}/a`), 'a')
  t.is((await put(`${other.url}/b`, 'b')).copies, 2)
  t.deepEqual(asked, ['earlier'])
  for (const { leave, disk } of [head, other]) {
    await leave()
    t.is((await disk.note(JOB))?.bytes, 2)
  }
})

test('a new head continues from the copies of the members that are left', async (t) => {
  const { source, asked } = await holders(t)
  const [head, second, third] = (await openGang(t, ['head', 'second', 'third'], { source })) as Three
  await head.leave()
  for (const { storage } of [second, third]) {
    storage.lost('head')
    storage.moveTo('second')
  }
  t.is(await second.changes, 7)
  t.is(await get(`${third.url}/a`), 'a')
  t.is((await put(`${third.url}/b`, 'b')).copies, 2)
  t.deepEqual(asked, ['third'])
  t.false(second.events.some(({ peer }) => peer === 'head'))
})
