import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import type { PeerState } from '../../../protocol/peer.ts'
import { systemClock as clock } from '../../core/clock.ts'
import { openStore, type Store } from '../../core/store/store.ts'
import { History, type HistoryEntry } from '../history/history.ts'
import { completeTrail } from '../migrations/audit.ts'
import { Audit } from './audit.ts'
import { Trail } from './trail.ts'

const job = 'j-0011223344556677'
const files = { get: () => undefined, jobs: () => [] }

async function storeOf(t: ExecutionContext): Promise<Store> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-trail-'))
  const store = await openStore({ dir })
  t.teardown(async () => {
    await store.close()
    await rm(dir, { recursive: true })
  })
  return store
}

function awarded(attempt: number, awards: string[]): PeerState {
  const row = { job, attempt, awards, gangs: {}, plan: [], spec: { name: 'train', needs: {} } }
  return { requester: { jobs: { [job]: row } } } as unknown as PeerState
}

test('no journal entry completes before earlier Awards are recorded, and every attempt stays', async (t) => {
  const trail = new Trail((await storeOf(t)).audit, files, clock)
  await trail.open(awarded(1, ['anna', 'ben']))
  const journal = trail.guard({ seq: 0, append: async () => {} }, () => awarded(2, ['ben', 'cleo']))
  const record = { type: 'requester/awarded', job } as const
  void journal.append([record])
  await journal.append([])
  t.deepEqual(
    (await trail.get(job))?.holders.map(({ peer, attempts }) => `${peer} ${attempts.join()}`),
    ['anna 1', 'ben 1,2', 'cleo 2']
  )
})

test('a job from before the trail comes from the history, outlives it, and its provider is asked to delete', async (t) => {
  const store = await storeOf(t)
  const history = new History(store.history)
  const view = { job, submittedAt: 1, startedAt: 2, members: [{ peer: 'anna' }] }
  const record = { unpacked: [], data: [{ name: 'old', root: '/old', manifest: { sha256: 'ab' } }] }
  await history.put([{ view, record, diskBytes: 0 } as unknown as HistoryEntry])
  await completeTrail({ store })
  const asked = Promise.withResolvers<void>()
  const audit = new Audit({
    history,
    files,
    clock,
    trail: new Trail(store.audit, files, clock),
    library: { names: () => [] },
    resultPlaces: { byWriter: async () => new Map() },
    p2p: { self: 'me', peers: () => [] },
    stateOf: () => ({ requester: { jobs: {} } }) as PeerState,
    client: {
      async forget() {
        asked.resolve()
        return { status: 'not-yet', reason: 'a lease runs' }
      }
    }
  })
  await audit.forget('old')
  await asked.promise
  await audit.stop()
  await history.forgetBefore(10, async () => {})
  t.like((await audit.where('old')).holders, [
    { peer: 'anna', relation: 'unknown', isFromHistory: true, deletion: 'open', reason: 'a lease runs' }
  ])
})
