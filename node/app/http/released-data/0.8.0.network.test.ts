/**
 * Opens the data folders of three nodes of release 0.8.0 in the managed network `lab`. Its admin Ann has removed Eve, and
 * invited Carl. On Olga's machine she has run jobs, a map, a pipeline, a study and a service, and has applied the result
 * of `train`. Two jobs went through a payment channel, which is still open. `overnight` ran through Ann's
 * deputy on Hal's machine, which still has its result.
 *
 * Ann then wrote `printed/ann.age` with `swarm backup`, and stopped her node while `uncollected` ran and `queued` waited.
 * `uncollected` has ended since. `printed/chain.json` is the state of their local chain.
 */
import { hash } from 'node:crypto'
import { globSync, readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import { type Anvil, startAnvil } from '../../../core/chain/_anvil.ts'
import { isNodeFileName } from '../../../core/state/node-files.ts'
import { confirmRecoveries } from '../../../core/state/recoveries.ts'
import { readRecord as readDeputyRecord } from '../../../deputies/host/record.ts'
import { clockOf, moveProject, startOld, unpackOld } from '../../../jobs/_released.ts'
import { needs, TestNetwork } from '../../../jobs/running/_network.ts'
import { undoResult } from '../../apply/apply.ts'
import { readRecord } from '../../apply/record.ts'
import { restore } from '../../backup/_backups.ts'
import { answered, openOld } from '../_released.ts'
import { callOperation } from '../client.ts'

const FUNDS_MICRO = 10_000_000
const WITHDRAWAL_MS = 8 * 86_400_000
const ROUTES = {
  ann: ['receipts', 'network/members', 'maps/squares', 'steps/steps', 'studies/rates', 'services/chat'],
  olga: ['receipts', 'earnings', 'provider/history']
}
/** A restart changes these. Olga claimed the second job when she stopped her node. */
const TRANSIENT = /^(version|url|figures|slots)$|claimed[A-Z]/

async function unpack(t: ExecutionContext): Promise<{ dir: string; anvil: Anvil }> {
  const dir = await unpackOld(t, '0.8.0')
  const anvil = await startAnvil()
  t.teardown(anvil.close)
  await anvil.call('anvil_loadState', answered(dir, 'chain'))
  for (const name of ['ann', 'olga']) moveChain(join(dir, name), anvil)
  return { dir, anvil }
}

/** The chain listens on another port now. */
function moveChain(dataDir: string, anvil: Anvil): void {
  const file = join(dataDir, 'wallet.json')
  writeFileSync(file, readFileSync(file, 'utf8').replace(/http:\/\/127\.0\.0\.1:\d+/, anvil.url))
}

async function open(t: ExecutionContext, dataDir: string) {
  const { socket } = await openOld(t, '0.8.0', dataDir)
  return async (operation: string, request = {}): Promise<unknown> => await callOperation(socket, operation, request)
}

function lasting(dir: string, name: string) {
  return JSON.parse(JSON.stringify(answered(dir, name), (field, value) => (TRANSIENT.test(field) ? undefined : value)))
}

async function answersAsBefore(t: ExecutionContext, dir: string, name: keyof typeof ROUTES, dataDir: string) {
  const call = await open(t, dataDir)
  for (const path of ROUTES[name])
    t.like(await call(`GET /v1/${path}`), lasting(dir, `${name}-${path.replace('/', '-')}`), path)
  const { address, balanceMicro, channels } = lasting(dir, `${name}-wallet`)
  t.like(await call('GET /v1/wallet'), { address, balanceMicro, channels })
  t.deepEqual(globSync(['**/*.damaged', 'recovered.json'], { cwd: dataDir }), [])
  return call
}

test('nodes of 0.8.0 keep their jobs, receipts, members, workloads and channel', async (t) => {
  const { dir } = await unpack(t)
  const files = ['ann', 'olga', 'hal'].flatMap((name) => readdirSync(join(dir, name)))
  const unknown = files.filter((file) => !isNodeFileName(file))
  t.deepEqual(unknown, [], 'state/node-files.ts has to list these, so that they are never uploaded')
  await answersAsBefore(t, dir, 'olga', join(dir, 'olga'))
  const ann = await answersAsBefore(t, dir, 'ann', join(dir, 'ann'))
  const [_queued, _uncollected, ...ended] = answered(dir, 'ann-jobs').jobs
  const { jobs } = (await ann('GET /v1/jobs')) as { jobs: object[] }
  t.like(
    jobs.slice(2),
    ended.map(({ progress: _, ...job }: Record<string, unknown>) => job)
  )
})

test('a result that waited on a provider of 0.8.0 is downloaded, and a queued job runs', async (t) => {
  // A provider's queue does not survive its restart, and the job may ask again only after a minute.
  t.timeout(240_000)
  const { dir } = await unpack(t)
  async function program(print: (line: string) => Promise<void>): Promise<number> {
    const [input = ''] = globSync(join(dir, 'olga', 'double-*', 'work', 'numbers', 'a.txt'))
    await print(readFileSync(input, 'utf8').trim())
    return 0
  }
  const network = await TestNetwork.create(t, { program }, { clock: clockOf('0.8.0') })
  await network.start('olga', 'provider', {}, { network: 'lab', dataDir: join(dir, 'olga') })
  const ann = await network.start('ann', 'requester', {}, { network: 'lab', dataDir: join(dir, 'ann') })
  const [queued, uncollected] = answered(dir, 'ann-jobs').jobs
  for (const { job, name } of [uncollected, queued]) {
    await ann.wait(job)
    t.like(ann.job(job), { outcome: { cause: 'succeeded' } }, name)
  }
  t.is(readFileSync(join(uncollected.output, 'olga', 'late.txt'), 'utf8'), 'late\n')
  t.is(readFileSync(join(uncollected.output, 'log.txt'), 'utf8'), 'finished\n')
  t.is(readFileSync(join(queued.output, 'log.txt'), 'utf8'), '2\n')
})

test('a file of `swarm backup` of 0.8.0 restores the node', async (t) => {
  const { dir, anvil } = await unpack(t)
  const dataDir = join(dir, 'restored')
  const { workloads } = await restore(join(dir, 'printed', 'ann.age'), dataDir)
  t.deepEqual(workloads.map(({ name }) => name).sort(), ['chat', 'rates', 'squares', 'steps'])
  moveChain(dataDir, anvil)
  await moveProject(join(dataDir, 'store'), join(dir, 'project'))
  confirmRecoveries(dataDir)
  const ann = await answersAsBefore(t, dir, 'ann', dataDir)
  const jobs = answered(dir, 'ann-jobs').jobs.map(({ job, outcome }: Record<string, unknown>) => ({ job, outcome }))
  t.like(await ann('GET /v1/jobs'), { jobs })
})

test('a channel of 0.8.0 pays for another job, and the rest of its deposit is withdrawn', async (t) => {
  t.timeout(240_000)
  const { dir, anvil } = await unpack(t)
  const { payout } = answered(dir, 'olga-wallet')
  const { address } = answered(dir, 'ann-wallet')
  const network = await TestNetwork.create(t, { program: async () => await sleep(300, 0) }, { clock: clockOf('0.8.0') })
  const start = async (name: string, role: 'provider' | 'requester', flags: Record<string, string>) =>
    await network.start(name, role, {}, { network: 'lab', dataDir: join(dir, name), ...flags })
  const olga = await start('olga', 'provider', { price: '3.60TEST', chargeFriends: 'true' })
  const ann = await start('ann', 'requester', { monthlyLimit: '5TEST' })
  await ann.stop(answered(dir, 'ann-jobs').jobs[0].job)
  const { job } = await ann.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
  t.like(await ann.wait(job), { outcome: { cause: 'succeeded' } })
  for await (const { event } of olga.events({ job, sinceAt: 0 })) if (event === 'receipt:countersigned') break
  const [{ amountMicro = 0 } = {}] = await Array.fromAsync(ann.receipts({ job }))
  t.true(amountMicro > 0)
  t.is(await anvil.call('eth_getTransactionCount', address, 'latest'), '0x1', 'there is no second deposit')

  const [{ claimedMicro, unclaimedMicro }] = answered(dir, 'olga-wallet').channels
  const earnedMicro = claimedMicro + unclaimedMicro + amountMicro
  await olga.wallet.claim()
  t.is(await anvil.tokensOf(payout), earnedMicro)
  await Promise.all([olga.close(), ann.close()])
  const call = await open(t, join(dir, 'ann'))
  await call('POST /v1/wallet/withdraw', { body: {} })
  await anvil.skip(WITHDRAWAL_MS)
  await call('POST /v1/wallet/withdraw', { body: {} })
  t.is(await anvil.tokensOf(address), FUNDS_MICRO - earnedMicro)
})

test('a result that 0.8.0 applied is undone', async (t) => {
  const dir = await unpackOld(t, '0.8.0')
  const dataDir = join(dir, 'ann')
  const { job, files } = answered(dir, 'undo')
  // 0.8.0 named the replaced file after its path, and the project has moved.
  const saved = (project: string): string =>
    join(
      dataDir,
      'submissions',
      'applied',
      job,
      hash('sha256', JSON.stringify([job, `${project}/model.txt`])).slice(0, 32)
    )
  renameSync(saved('/home/ann/project'), saved(join(dir, 'project')))
  t.like(await undoResult({ dataDir, record: readRecord(dataDir, job)!, onWait: () => {} }, false), files)
  t.deepEqual(readdirSync(join(dir, 'project')), ['model.txt'])
  t.is(readFileSync(join(dir, 'project', 'model.txt'), 'utf8'), 'first weights\n')
})

test('the user, the host and the deputy of 0.8.0 all know of the result that waits', async (t) => {
  const { dir } = await unpack(t)
  const { since, host, report } = answered(dir, 'ann-deputy').deputy
  const ann = await open(t, join(dir, 'ann'))
  t.like(await ann('GET /v1/deputy'), { deputy: { since, host, report: { uncollected: report.uncollected } } })

  const [{ user, createdAt }] = answered(dir, 'hal-provider-deputies').deputies
  const folder = join(dir, 'hal', 'deputies', user)
  const { key } = JSON.parse(readFileSync(join(folder, 'home', 'node', 'mandate.json'), 'utf8'))
  t.like(readDeputyRecord(folder, 'lab', 0), {
    createdAt,
    mandate: { key },
    report: { uncollected: report.uncollected }
  })

  const { node } = await startOld(t, '0.8.0', join(folder, 'home', 'node'), '', { projectKey: key })
  t.is(node.peer, report.peer)
  const [{ job, outcome, members }] = answered(dir, 'deputy-jobs').jobs
  t.like(node.job(job), { outcome, members })
})

test('a network file of 0.8.0 starts a node, which serves it unchanged', async (t) => {
  const dir = await unpackOld(t, '0.8.0')
  const settings = { network: 'our-net', networkFile: join(dir, 'printed', 'our-net-1.network') }
  const { node } = await startOld(t, '0.8.0', join(dir, 'new'), '', settings)
  t.is(Buffer.from(node.maintainers.pack()).toString('base64'), answered(dir, 'served-network-file').file)
})
