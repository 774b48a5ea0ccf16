import { globSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { withoutVolatile } from '../../../protocol/peer.ts'
import { swarmVersion } from '../../core/installation.ts'
import { confirmRecoveries } from '../../core/state/recoveries.ts'
import { startOld, unpackOld } from '../../jobs/_released.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { needs, TestNetwork } from '../../jobs/running/_network.ts'
import { forgotten, markers, partsOf, search } from '../../jobs/running/deletion/_markers.ts'
import { createIdentity } from '../../network/p2p/identity.ts'
import { responseJson, apiClient, callOperation } from '../http/client.ts'
import { serveApi } from '../http/server.ts'
import { socketPath } from '../http/socket.ts'
import { backUp, restore } from './_backups.ts'

async function serve(t: ExecutionContext, node: SwarmNode) {
  const socket = socketPath((await node.status()).dataDir)
  const { close } = await serveApi(node, {
    socket,
    version: swarmVersion(),
    explain: async () => [],
    shutdown: async () => {},
    onFault: (error) => t.fail(String(error))
  })
  t.teardown(close)
  const get = async (...paths: string[]): Promise<unknown[]> =>
    await Promise.all(paths.map(async (path) => await callOperation(socket, `GET /v1/${path}`, {})))
  return { socket, client: apiClient(socket), get, close }
}

test('a restored node neither offers nor places jobs until it is confirmed', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const file = join(network.dir, 'node.age')
  const fresh = join(network.dir, 'new')
  const data = join(network.dir, 'p.csv')
  await network.start('olga', 'provider')
  const old = await network.start('old', 'provider')
  const run = async (node: SwarmNode, more = {}) => {
    const { job } = await node.submit(await network.submission(undefined, more))
    return await node.wait(job)
  }
  writeFileSync(data, 'name,diagnosis\nanna,flu\n')
  t.like(await run(old, { data: [{ name: 'p', path: data }] }), { outcome: { cause: 'succeeded' } })
  const before = await serve(t, old)
  await callOperation(before.socket, 'POST /v1/data', { body: { name: 'patients', path: data, only: 'mine' } })
  old.people.ban(createIdentity().peer)
  const known = await before.get('people', 'data')
  const { holders } = await old.audit.where('patients')
  t.is(holders.length, 2)
  const { createdAt } = await backUp(join(network.dir, 'old'), file)
  await network.crash('old')

  await restore(file, fresh)
  const node = await network.start('new', 'provider')
  const { client, get } = await serve(t, node)
  t.is(node.peer, old.peer)
  t.deepEqual(await get('people', 'data'), known)
  t.is((await responseJson(client.jobs.$get({ query: {} }))).jobs.length, 1)
  t.like(await node.audit.where('patients'), { holders, gaps: [{ fromAt: createdAt }] })
  t.false(node.provider.view().settings.offering)
  t.regex((await node.status()).warnings.join(), /restored from a backup/)
  const refused = await run(node, { needs: { ...needs, nodes: 1 }, waitMs: 0, times: { bidsMs: 200 } })
  t.regex(JSON.stringify(refused), /swarm friend confirm/)

  confirmRecoveries(fresh)
  await responseJson(client.provider.$patch({ json: {} }))
  t.like(await run(node), { outcome: { cause: 'succeeded' } })
  const path = join(network.dir, 'moved.csv')
  renameSync(data, path)
  t.regex((await node.datasetRules.check({ data: [{ name: 'moved', path }] })).restrictedBy.join(), /patients/)
})

test('friends, network, receipts and workloads are restored, and workloads wait for the confirmation', async (t) => {
  const dir = await unpackOld(t, '0.3.0')
  const file = join(dir, 'node.age')
  const fresh = join(dir, 'new')
  const { node: old } = await startOld(t, '0.3.0', join(dir, 'ann'))
  const before = await serve(t, old)
  const records = ['people', 'people/projects', 'receipts', 'sharing/keys']
  const workloads = ['maps', 'steps']
  const known = [await before.get(...records), await before.get(...workloads)]
  const { key } = await responseJson(before.client.services.$get())
  const { peer, networkMark } = await old.status()
  await backUp(join(dir, 'ann'), file)
  await before.close()
  await old.close()

  await restore(file, fresh)
  const { node } = await startOld(t, '0.3.0', fresh)
  const { client, get } = await serve(t, node)
  t.like(await node.status(), { peer, network: 'lab', networkMark })
  t.deepEqual(await get(...records), known[0])
  for (const path of [...workloads, 'services', 'studies'])
    await t.throwsAsync(get(path), { code: 'ERR_RESTORE_UNCONFIRMED' })
  confirmRecoveries(fresh)
  t.deepEqual(await get(...workloads), known[1])
  t.not(key, '')
  t.like(await responseJson(client.services.$get()), { key })
})

test("a backup has the receipts of other people's jobs, but not their text, even while they run", async (t) => {
  const planted = markers('name', 'command', 'log')
  let exit = Promise.resolve(0)
  const network = await TestNetwork.create(t, { program: async (print) => await print(planted.log).then(() => exit) })
  const file = join(network.dir, 'node.age')
  const dir = join(network.dir, 'old')
  const fresh = join(network.dir, 'new')
  const anna = await network.start('anna', 'requester')
  const old = await network.start('old', 'provider')
  const runUntil = async (node: SwarmNode, awaited: string): Promise<string> => {
    const more = { name: planted.name, command: ['python', planted.command], needs: { ...needs, nodes: 1 } }
    const { job } = await anna.submit(await network.submission(undefined, more))
    for await (const { event } of node.events({ job, sinceAt: 0, signal: AbortSignal.timeout(60_000) }))
      if (event === awaited) return job
    throw new Error(`no ${awaited}`)
  }
  const ended = await runUntil(old, 'receipt:countersigned')
  await anna.wait(ended)
  const { store, interpreter, events } = partsOf(old)
  await store.snapshot(withoutVolatile(interpreter.state))
  exit = new Promise(() => {})
  const running = await runUntil(anna, 'job:started')
  events.emit({ event: 'work:unready', job: running, lastLines: [planted.log] })
  events.flush()
  await serve(t, old)
  await backUp(dir, file)
  await network.crash('old')
  await restore(file, fresh)
  t.deepEqual(Object.keys(await search(dir, planted)).sort(), ['command', 'log', 'name'])
  // The test's stand-ins for working directories lie outside `work`.
  for (const folder of globSync(join(fresh, 'double-*'))) rmSync(folder, { recursive: true, force: true })
  t.deepEqual(await search(fresh, planted), {})

  confirmRecoveries(fresh)
  const node = await network.start('new', 'provider')
  const { receipts, hosted } = partsOf(node)
  t.like(await Array.fromAsync(receipts.list({ job: ended })), [{ signed: 'both' }])
  t.like((await hosted.list(0, Date.now() + 60_000))[0], { job: ended, name: '' })
  t.regex((await anna.wait(running)).outcome?.cause ?? '', /lost|restarted/)
  for (const job of [ended, running]) t.deepEqual((await forgotten(anna, node.peer, job)).remaining, [])
})

test('a requester that was away learns the exit code from the restored provider', async (t) => {
  const exit = Promise.withResolvers<number>()
  const network = await TestNetwork.create(t, { program: async () => await exit.promise })
  const file = join(network.dir, 'node.age')
  const fresh = join(network.dir, 'new')
  await network.start('bootstrap', 'requester')
  const old = await network.start('old', 'provider')
  const anna = await network.start('anna', 'requester')
  const { job } = await anna.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
  const signal = AbortSignal.timeout(60_000)
  for await (const { event } of anna.events({ sinceAt: 0, signal })) if (event === 'job:started') break
  await network.crash('anna')
  exit.resolve(3)
  for await (const { event } of old.events({ sinceAt: 0, signal })) if (event === 'lease:ended') break
  await network.crash('old')
  await backUp(join(network.dir, 'old'), file)
  await restore(file, fresh)
  await network.start('new', 'provider')
  const back = await network.start('anna', 'requester')
  for await (const event of back.events({ job, sinceAt: 0, signal }))
    if (event.event === 'job:finishing') return void t.like(event, { cause: 'failed', exitCode: 3 })
})
