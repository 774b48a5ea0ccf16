import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import { openStore } from '../../core/store/store.ts'
import { ContactedHosts } from './contacted-hosts.ts'
import { HostedJobs } from './hosted-jobs.ts'

test('bytes add up by host over restarts, in a limited number of rows that outlast a deletion', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-contacted-'))
  const store = await openStore({ dir })
  t.teardown(async () => {
    await store.close()
    await rm(dir, { recursive: true })
  })
  const onFailure = (error: Error): void => t.fail(error.message)
  const open = (): ContactedHosts => new ContactedHosts(store.hosted, () => 5000, onFailure)
  const user = { job: 'j-1', attempt: 1, requester: 'anna' }
  for (const contacted of [open(), open()]) {
    for (let at = 0; at < 100; at++) contacted.add(user, { host: `${at}.example`, receivedBytes: 5, sentBytes: 1 })
    await contacted.save()
  }
  const hosted = new HostedJobs({ section: store.hosted, onFailure })
  await hosted.eraseNames([user])
  t.deepEqual(await hosted.list(0, Number.MAX_SAFE_INTEGER), [])
  const rows = await open().list(4000, 6000)
  t.deepEqual(rows[0], { ...user, firstAt: 5000, host: '0.example', receivedBytes: 10, sentBytes: 2 })
  t.like(rows.slice(64), [{ host: 'other hosts', sentBytes: 72 }])
  t.deepEqual(await open().list(0, 5000), [])
})
