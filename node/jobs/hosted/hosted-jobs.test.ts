import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'ava'
import type { PeerState } from '../../../protocol/peer.ts'
import { openStore } from '../../core/store/store.ts'
import { HostedJobs } from './hosted-jobs.ts'

/** The state right after the lease of a job has ended at this time. */
function stateAfter(job: string, endedAt: number): PeerState {
  const receipt = { body: { startedAt: endedAt - 1000, endedAt, unitMs: 1200, amountMicro: 5, cause: 'succeeded' } }
  const units = [
    { unit: 'GPU-0', model: 'rtx4090', vramMib: 24_000 },
    { unit: 'cpu:0', model: 'cpu', vramMib: 0 }
  ]
  const row = { job, attempt: 1, name: 'train', requester: 'anna', grant: { units }, end: { receipt } }
  return { provider: { table: { leases: { [`${job}/1`]: row } } } } as unknown as PeerState
}

test('what has run here is kept with what it took, and listed by the time of its end', async (t) => {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-hosted-'))
  const store = await openStore({ dir })
  t.teardown(async () => {
    await store.close()
    await rm(dir, { recursive: true })
  })
  const hosted = new HostedJobs({ section: store.hosted, onFailure: (error) => t.fail(error.message) })
  const about = { t: 0, mono: 0, node: 'me', attempt: 1, epoch: 3 }
  for (let number = 1; number <= 2000; number++) {
    const job = `j-${number}`
    const state = stateAfter(job, number * 1000)
    hosted.onEvent({ ...about, event: 'lease:used', job, cpuMs: number, sentBytes: 9 }, state, () => ({}))
    hosted.onEvent({ ...about, event: 'lease:ended', job }, state, () => ({ member: 'anna' }))
  }
  const some = await hosted.list(5000, 8000)
  t.deepEqual(
    some.map(({ job }) => job),
    ['j-5', 'j-6', 'j-7']
  )
  t.deepEqual(some[0], {
    job: 'j-5',
    attempt: 1,
    name: 'train',
    requester: 'anna',
    member: 'anna',
    cause: 'succeeded',
    startedAt: 4000,
    endedAt: 5000,
    ranMs: 600,
    gpus: ['rtx4090'],
    amountMicro: 5,
    cpuMs: 5,
    sentBytes: 9
  })
  t.is((await hosted.list(0, 3_000_000)).length, 2000)

  hosted.recover(stateAfter('j-5', 5000), () => ({ member: 'ben' }))
  hosted.recover(stateAfter('j-lost', 5500), () => ({ member: 'ben' }))
  const recovered = await hosted.list(5000, 6000)
  t.deepEqual(recovered[0], some[0], 'a start changes no record')
  t.like(recovered[1], { job: 'j-lost', member: 'ben', ranMs: 600 }, 'it adds the one that a crash has lost')
})
