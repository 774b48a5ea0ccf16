/** Opens data folders of earlier releases: those of requesters and providers with ended jobs, and journals with snapshots. */
import { readdirSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test from 'ava'
import { createPeer, type PeerRecord, type PeerState } from '../../protocol/peer.ts'
import { startOld, unpackOld } from '../jobs/_released.ts'
import { isNodeFileName } from '../core/state/node-files.ts'
import { TestNetwork } from '../jobs/running/_network.ts'
import { openStore } from '../core/store/store.ts'
import { Studies } from './studies/studies.ts'

const RAN = 'j-70de291a3f0ffe6a'
const FAILED = 'j-9a379fdf84860874'

test('a requester of 0.1.0 keeps its identity, settings, jobs, receipts, data sets and studies', async (t) => {
  const { node, config } = await startOld(t, '0.1.0', join(await unpackOld(t, '0.1.0'), 'requester'))
  t.is(node.peer, '12D3KooWBytRrpmVkSz45T1h5aDUF5eF6GdLtLTKWYgffB6hbRWD')
  t.like(config, { region: 'eu', priceMicroPerGpuHour: 500_000 })
  t.like(node.job(RAN), { name: 'main', phase: 'ended', nodes: 2, outcome: { cause: 'succeeded', exitCode: 0 } })
  t.like(node.job(FAILED), { phase: 'ended', outcome: { cause: 'failed', exitCode: 3 } })
  const receipts = await Array.fromAsync(node.receipts())
  t.is(receipts.length, 6)
  for (const { signed, bytes } of receipts) t.true(signed === 'both' && node.verifyReceipt(bytes).valid)
  t.like((await node.data.list()).sets[0], { name: 'corpus', path: '/home/ann/project/corpus.txt' })
  const studies = new Studies({ node, dataDir: config.dataDir, maxArchiveBytes: () => 2 ** 20 })
  const { state, trials, best } = await studies.view('spirals')
  t.deepEqual([state, trials.length, best], ['completed', 3, 0])
})

test('a provider of 0.1.0 keeps its identity and its receipts', async (t) => {
  const { node } = await startOld(t, '0.1.0', join(await unpackOld(t, '0.1.0'), 'navy-finch'))
  t.is(node.peer, '12D3KooWGRQDvZ1Q4rAYjqr1yconcSMBBvgLXPtT5atfVHCRFgkb')
  const receipts = await Array.fromAsync(node.receipts())
  t.is(receipts.length, 3)
  for (const receipt of receipts) t.like(receipt, { role: 'provider', signed: 'both' })
  t.deepEqual(node.provider.view().leases, [])
})

test('a requester of 0.2.0 keeps its jobs, receipts and data sets, and its study goes on', async (t) => {
  const { node, config } = await startOld(t, '0.2.0', join(await unpackOld(t, '0.2.0'), 'requester'))
  t.is(node.peer, '12D3KooWAXgQcdteBG2WmVCnS9dbZwPw4hbPEBAahLHfHAwiCbx2')
  t.like(node.job('j-f47c6974c3815870'), { name: 'main', nodes: 2, outcome: { cause: 'succeeded' } })
  t.like(node.job('j-7cc94d14591979d4'), { phase: 'ended', outcome: { cause: 'failed', exitCode: 3 } })
  const receipts = await Array.fromAsync(node.receipts())
  t.is(receipts.length, 9)
  for (const { signed, bytes } of receipts) t.true(signed === 'both' && node.verifyReceipt(bytes).valid)
  t.like((await node.data.list()).sets[0], { name: 'corpus', path: '/home/ann/project/corpus.txt' })

  const studies = new Studies({ node, dataDir: config.dataDir, maxArchiveBytes: () => 2 ** 20 })
  t.teardown(async () => await studies.close())
  const before = await studies.view('rates')
  t.deepEqual([before.state, before.trials.length, before.best], ['stopped', 4, 0])
  let view = await studies.resume('rates')
  while (view.trials[4]?.job === undefined)
    view = await studies.wait('rates', view.version, AbortSignal.timeout(60_000))
  t.deepEqual(view.trials.slice(0, 4), before.trials)
  t.is(node.job(view.trials[4].job).name, 'rates-4')
  const unknown = readdirSync(config.dataDir).filter((name) => !isNodeFileName(name))
  t.deepEqual(unknown, [], 'store/node-files.ts has to know it')
})

/** Writes the snapshot that an older version would have written, whose state had no memory of failures. */
async function writeOldSnapshot(dir: string): Promise<void> {
  const stateMachine = createPeer({ self: '', hash: (data) => data, commitDigest: () => '' })
  const store = await openStore({ dir })
  const { state } = await store.recover<PeerState>({
    initial: stateMachine.initial,
    apply: (before, record) => stateMachine.apply(before, record as PeerRecord)
  })
  const { pastFailures: _, ...requester } = state.requester
  await store.snapshot({ ...state, requester })
  await store.close()
}

test('a job that waited for busy providers in an older version runs after the update', async (t) => {
  const first = Promise.withResolvers<number>()
  const network = await TestNetwork.create(t, { program: async () => await first.promise })
  await network.start('one', 'provider')
  await network.start('two', 'provider')
  const before = await network.start('asker', 'requester')
  const running = await before.submit(await network.submission())
  await before.wait(running.job, { until: 'running' })
  const { job } = await before.submit(
    await network.submission({}, { output: join(network.dir, 'second'), waitMs: 600_000 })
  )
  while (before.job(job).phase !== 'waiting') await sleep(50)
  await network.crash('asker')
  await writeOldSnapshot(join(network.dir, 'asker'))
  const updated = await network.start('asker', 'requester')
  first.resolve(0)
  t.like(await updated.wait(job), { phase: 'ended', outcome: { cause: 'succeeded' } })
})
