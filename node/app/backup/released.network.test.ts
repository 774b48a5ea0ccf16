/** A backup of a stopped node can be of a data directory that this release has not migrated yet. */
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { applyAllPeer, initialPeer, type PeerRecord, type PeerState } from '../../../protocol/peer.ts'
import { openStore } from '../../core/store/store.ts'
import { networkOf, type Release, RELEASES, unpackOld } from '../../jobs/_released.ts'
import { migrateDirectory } from '../../jobs/migrations/_directories.ts'
import { backUp, restore } from './_backups.ts'

async function migratedState(dir: string, release: Release): Promise<PeerState> {
  await migrateDirectory(dir, networkOf(release))
  const store = await openStore({ dir })
  try {
    const apply = (state: PeerState, record: unknown): PeerState => applyAllPeer(state, [record as PeerRecord])
    return (await store.recover({ initial: initialPeer, apply })).state
  } finally {
    await store.close()
  }
}

async function statesOf(t: ExecutionContext, release: Release): Promise<Record<'original' | 'restored', PeerState>> {
  const dir = await unpackOld(t, release)
  const original = join(dir, release < '0.3.0' ? 'requester' : 'ann')
  const restored = join(dir, 'restored')
  await backUp(original, join(dir, 'node.age'))
  await restore(join(dir, 'node.age'), restored)
  return { original: await migratedState(original, release), restored: await migratedState(restored, release) }
}

for (const release of RELEASES.slice(1))
  test(`a backup of a stopped node of ${release} has the jobs and the reputation of that node`, async (t) => {
    const { original, restored } = await statesOf(t, release)
    t.notDeepEqual(original.requester.jobs, {})
    t.deepEqual(restored.requester, original.requester)
    t.deepEqual(restored.standing, original.standing)
  })

test('a node of 0.1.0 and its backup get their reputation from the receipts, each counted once', async (t) => {
  const { original, restored } = await statesOf(t, '0.1.0')
  t.deepEqual(restored.requester, original.requester)
  const gaveMs = ({ standing }: PeerState) =>
    Object.entries(standing.accounts)
      .sort(([a], [b]) => a.localeCompare(b))
      .map(([, [bucket]]) => bucket?.gaveMs)
  // Its two providers have receipts of 201, 406 and 336 ms, and of 285, 393 and 108 ms. A core counts as 1/32 of a GPU.
  t.deepEqual(gaveMs(restored), [6 + 13 + 11, 9 + 12 + 3])
  // The first receipt is still in the journal, which counts it in full.
  t.deepEqual(gaveMs(original), [201 + 13 + 11, 9 + 12 + 3])
})
