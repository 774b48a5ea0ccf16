import { appendFile, mkdir, readdir, rm, symlink, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import test from 'ava'
import type { SwarmNode } from '../../node.ts'
import { needs, TestNetwork } from '../_network.ts'
import { forgotten, markers, partsOf, search } from './_markers.ts'

const ONE = { ...needs, nodes: 1 }
const soon = (): AbortSignal => AbortSignal.timeout(60_000)

async function happened(node: SwarmNode, name: string): Promise<void> {
  for await (const { event } of node.events({ sinceAt: 0, signal: soon() })) if (event === name) return
  throw new Error(`no ${name}`)
}

async function cached(node: SwarmNode, dir: string, name: string): Promise<string> {
  const { bulk, library } = partsOf(node)
  await writeFile(join(dir, name), name)
  const { sealed } = await library.hash(join(dir, name))
  await bulk.openCache()
  await bulk.cache.keep(sealed, dir, 0)
  return sealed.digest
}

test('members and spares delete a job once it has ended, only for its requester, and keep the receipts', async (t) => {
  const planted = markers('name', 'command', 'log')
  const end = Promise.withResolvers<number>()
  const network = await TestNetwork.create(t, {
    program: async (print) => await print(planted.log).then(() => end.promise)
  })
  const names = ['a', 'b', 'c']
  for (const name of names) await network.start(name, 'provider')
  const providers = [...network.nodes.values()]
  const anna = await network.start('anna', 'requester')
  const { job } = await anna.submit(
    await network.submission(undefined, { name: planted.name, command: ['python', planted.command] })
  )
  await happened(anna, 'job:started')
  const member = providers.find((node) =>
    partsOf(node)
      .events.recent({ job })
      .some(({ event }) => event === 'lease:granted')
  )!
  const scope = { job, digests: [] }
  t.like(await partsOf(anna).client.forget(member.peer, scope, soon()), { status: 'not-yet' })
  end.resolve(0)
  t.is((await anna.wait(job)).outcome?.cause, 'succeeded')
  await happened(member, 'receipt:countersigned')
  const { config, events, receipts, hosted } = partsOf(member)
  events.emit({ event: 'work:unready', job, lastLines: [planted.log] })
  await appendFile(join(config.dataDir, 'node.log.1'), `ended ${job}: ${planted.log}\nanother line\n`)

  const other = providers.find((node) => node !== member)!
  await t.throwsAsync(partsOf(other).client.forget(member.peer, scope, soon()), { code: 'refused' })
  t.deepEqual(Object.keys(await search(config.dataDir, planted)).sort(), ['command', 'log', 'name'])

  for (const { peer } of [...providers, member]) t.deepEqual((await forgotten(anna, peer, job)).remaining, [])
  for (const name of names) t.deepEqual(await search(join(network.dir, name), planted), {})
  t.truthy((await search(config.dataDir, { other: 'another line' }))['other'])
  t.like(await Array.fromAsync(receipts.list({ job })), [{ signed: 'both' }])
  t.like(await hosted.list(0, Date.now() + 60_000), [{ job, name: '' }])
  t.true((await events.history(job)).some(({ event }) => event === 'lease:ended'))
})

test('a job from before claims were recorded is deleted, also by a node that no longer offers anything', async (t) => {
  const planted = markers('name')
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const anna = await network.start('anna', 'requester')
  const first = await network.start('a', 'provider')
  const { job } = await anna.submit(await network.submission(undefined, { name: planted.name, needs: ONE }))
  await happened(first, 'gang:closed')
  const { interpreter, store, claims } = partsOf(first)
  for (const kind of ['phase', 'gang']) interpreter.input({ type: 'timer', key: `provider/${kind}/${job}/1` })
  t.deepEqual(interpreter.state.provider.table.leases, {})
  await Promise.all([interpreter.written(), claims.close()])
  await store.claims.clear()
  await network.crash('a')
  const again = await network.start('a', 'requester')
  t.truthy((await search(join(network.dir, 'a'), planted))['name'])
  await partsOf(again).local.forget?.({ job, digests: [] }, anna.peer)
  t.deepEqual(await search(join(network.dir, 'a'), planted), {})
})

test('a provider deletes a --forget job by itself when the retention ends', async (t) => {
  const planted = markers('name', 'log')
  const end = Promise.withResolvers<number>()
  const network = await TestNetwork.create(t, {
    program: async (print) => await print(planted.log).then(() => end.promise)
  })
  const first = await network.start('a', 'provider')
  const anna = await network.start('anna', 'requester', { stateMachine: { terms: { retentionMs: 200 } } })
  await anna.submit(await network.submission(undefined, { name: planted.name, needs: { ...ONE, forget: true } }))
  await happened(first, 'program:running')
  await network.crash('anna')
  end.resolve(0)
  await happened(first, 'gang:closed')
  await network.crash('a')
  await happened(await network.start('a', 'provider'), 'deletion:done')
  t.deepEqual(await search(join(network.dir, 'a'), planted), {})
})

test('a node deletes a job that it ran for itself', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const anna = await network.start('anna', 'provider')
  const { job } = await anna.submit(await network.submission(undefined, { needs: ONE }))
  await anna.wait(job)
  t.like(await forgotten(anna, anna.peer, job), { provider: anna.peer, requester: anna.peer })
  t.like(await anna.wait(job), { name: 'test' })
})

test('a kept result is deleted only with the job that produced it', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const provider = await network.start('a', 'provider')
  const anna = await network.start('anna', 'requester')
  const run = async (result: 'both' | 'here'): Promise<string> => {
    const { job } = await anna.submit(
      await network.submission(undefined, { needs: ONE, result, output: join(network.dir, result) })
    )
    return (await anna.wait(job)).job
  }
  const producer = await run('both')
  const twin = await run('both')
  const consumer = await run('here')
  const digest = partsOf(anna).files.get(producer)?.unpacked[0]?.kept?.manifest.sha256 ?? ''
  const { cache } = partsOf(provider).bulk
  t.deepEqual((await forgotten(anna, provider.peer, consumer, [digest])).remaining, [
    { kind: 'data', digest, reason: 'in-use' }
  ])
  t.like((await forgotten(anna, provider.peer, twin)).remaining, [{ reason: 'in-use' }])
  t.truthy(await cache.findKept(digest))
  t.deepEqual((await forgotten(anna, provider.peer, producer)).remaining, [])
  t.false(cache.has(digest))
})

test('cached data of a job without any record is deleted, or listed if another requester has it too', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = await network.start('a', 'provider')
  const { bulk, claims } = partsOf(node)
  const own = await cached(node, network.dir, 'own')
  const shared = await cached(node, network.dir, 'shared')
  await claims.add({ job: 'j-other', requester: 'ben' }, { data: [shared] })
  for (const digests of [[shared], [own, shared]])
    t.deepEqual((await forgotten(node, node.peer, 'j-old', digests)).remaining, [
      { kind: 'data', digest: shared, reason: 'other-requester' }
    ])
  t.deepEqual([bulk.cache.has(own), bulk.cache.has(shared)], [false, true])
})

test('nothing is signed while a manifest, an environment or the trash cannot be read', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const node = await network.start('a', 'provider')
  const { bulk, claims, client, config, events } = partsOf(node)
  const other = await cached(node, network.dir, 'other')
  const [folder = ''] = await readdir(bulk.cache.dir)
  const envs = join(network.dir, 'envs')
  const lock = 'a'.repeat(64)
  const claim = { environmentDirs: [envs], locks: [lock], requirements: [lock] }
  await claims.add({ job: 'j-old', requester: node.peer }, claim)
  for (const path of [
    join(bulk.cache.dir, folder, 'manifest'),
    join(envs, 'locks', lock),
    join(envs, 'requirements', `${lock}-py.json`),
    join(config.dataDir, 'host', 'removed')
  ]) {
    const digests = [await cached(node, network.dir, 'own')]
    await mkdir(join(path, '..'), { recursive: true })
    await rm(path, { force: true })
    // Unlike a mode, a loop also stops root.
    await symlink(path, path)
    const answer = await client.forget(node.peer, { job: 'j-old', digests }, soon())
    t.is(answer.status, 'not-yet', path)
    t.false(JSON.stringify(answer).includes(other))
    // On a slow disk, the answer comes before the deletion gets to this path.
    for await (const event of node.events({ sinceAt: 0, signal: soon() }))
      if (JSON.stringify(event).includes(path)) break
    t.true(JSON.stringify(events.recent({})).includes(path), path)
    await rm(path)
    t.deepEqual((await forgotten(node, node.peer, 'j-old', digests)).remaining, [])
  }
})

test('deletions that arrive together share a compaction, and none is signed if it fails', async (t) => {
  const planted = markers('first', 'second', 'third')
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const provider = await network.start('a', 'provider')
  const anna = await network.start('anna', 'requester')
  const { store, local, config } = partsOf(provider)
  const jobs: string[] = []
  for (const name of Object.values(planted)) {
    const { job } = await anna.submit(await network.submission(undefined, { name, needs: ONE }))
    for await (const { event } of provider.events({ job, sinceAt: 0, signal: soon() }))
      if (event === 'gang:closed') break
    jobs.push(job)
  }
  const askAll = () => jobs.map(async (job) => await local.forget?.({ job, digests: [] }, anna.peer))
  const purge = store.purge.bind(store)
  store.purge = async () => await Promise.reject(new Error('EIO'))
  await Promise.all(askAll().map(async (answer) => await t.throwsAsync(answer)))
  let purges = 0
  store.purge = async (stateOf) => await purge(stateOf).then(() => void purges++)
  await Promise.all(askAll())
  t.is(purges, 1)
  t.deepEqual(await search(config.dataDir, planted), {})
})

test('a repeated request settles shared content once its other requester has had it deleted', async (t) => {
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const provider = await network.start('a', 'provider')
  const anna = await network.start('anna', 'requester')
  const ben = await network.start('ben', 'requester')
  const digest = await cached(provider, network.dir, 'p.csv')
  const data = [{ name: 'p', path: join(network.dir, 'p.csv') }]
  for (const node of [anna, ben])
    await node.wait((await node.submit(await network.submission(undefined, { needs: ONE, data }))).job)
  const forget = async ({ audit }: SwarmNode): Promise<string | undefined> => {
    await audit.forget('p')
    for (const signal = soon(); ; await delay(50, undefined, { signal })) {
      const deletion = (await audit.where('p')).holders[0]?.deletion
      if (deletion !== 'open' && deletion !== 'deferred') return deletion
    }
  }
  t.deepEqual([await forget(anna), await forget(anna)], ['shared', 'shared'])
  t.deepEqual([await forget(ben), await forget(anna)], ['confirmed', 'confirmed'])
  t.false(partsOf(provider).bulk.cache.has(digest))
})
