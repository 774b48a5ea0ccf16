import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { swarmVersion } from '../../core/installation.ts'
import { saveMembership } from '../../core/config/membership.ts'
import { saveNetworkSecret, saveShownName, newSecret } from '../../core/networks/networks.ts'
import { HOUR_MS } from '../../core/text/duration.ts'
import type { MachineView, NetworkQueue } from '../machine-schema.ts'
import type { SwarmNode } from '../node.ts'
import { needs, type Stage, TestNetwork, unit } from '../running/_network.ts'
import { readToken } from '../tokens/token.ts'

const GPU = { ...unit, unit: 'gpu:0', model: 'rtx4090', vramMib: 24_000, memoryGb: 24 }
const VERSIONS = { swarm: swarmVersion(), ray: '2.60.0', python: '3.11', arch: 'x64' }
const IDLE: Stage = { program: async () => 0 }

/** Waits until the viewer's list has this machine in the wanted state. Each call waits for the machines' answers. */
async function rowOf(
  viewer: SwarmNode,
  peer: string,
  isSo = (row: MachineView): boolean => row.isOnline && row.version !== ''
) {
  const deadline = AbortSignal.timeout(60_000)
  for (;;) {
    const row = (await viewer.machines.list()).find((one) => one.peer === peer)
    if (row !== undefined && isSo(row)) return row
    if (deadline.aborted) throw new Error(`the list has ${JSON.stringify(row)}`)
    await new Promise((resolve) => setTimeout(resolve, 100))
  }
}

async function befriend(guest: SwarmNode, host: SwarmNode, name: string): Promise<void> {
  await guest.people.join(host.people.invite(name, Date.now() + HOUR_MS))
}

async function privateNetwork(t: ExecutionContext, names: readonly string[], stage = IDLE): Promise<TestNetwork> {
  const network = await TestNetwork.create(t, stage)
  const secret = newSecret()
  for (const name of names) {
    mkdirSync(join(network.dir, name), { mode: 0o700 })
    saveNetworkSecret(join(network.dir, name), network.name, { secret, addresses: [] })
  }
  return network
}

async function stop(network: TestNetwork, name: string): Promise<void> {
  await network.nodes.get(name)?.close()
  network.nodes.delete(name)
}

test('the owner gets details, a friend gets the use, and a stranger gets nothing', async (t) => {
  const started = Promise.withResolvers<void>()
  const done = Promise.withResolvers<number>()
  t.teardown(() => done.resolve(0))
  const network = await TestNetwork.create(t, { program: async () => (started.resolve(), await done.promise) })
  const tower = await network.start('tower', 'provider')
  const laptop = await network.start('laptop', 'requester')
  const anna = await network.start('anna', 'requester')
  const stranger = await network.start('stranger', 'requester')
  await befriend(anna, tower, 'anna')
  tower.people.setOwn(laptop.peer, true)
  laptop.people.setOwn(tower.peer, true)
  // Only the reporting machine decides who its owner is.
  anna.people.setOwn(tower.peer, true)
  stranger.people.setOwn(tower.peer, true)
  const submission = await network.submission(undefined, { name: 'secret-plan', needs: { ...needs, nodes: 1 } })
  const { job } = await anna.submit(submission)
  await started.promise

  const asOwner = await rowOf(laptop, tower.peer, (row) => row.use?.busy === 1)
  t.deepEqual(asOwner.details?.jobs, [{ job, name: 'secret-plan', requester: 'anna', units: 1 }])
  const asFriend = await rowOf(anna, tower.peer, (row) => row.use?.busy === 1)
  t.like(asFriend, { name: 'tower', version: swarmVersion(), details: undefined })
  t.false(JSON.stringify(asFriend).includes('secret-plan'))
  t.like((await anna.machines.queue()).jobs, [{ state: 'running', own: { job }, user: undefined }])
  t.like((await laptop.machines.queue()).jobs, [{ state: 'running', own: undefined, user: undefined }])
  t.deepEqual((await stranger.machines.queue()).jobs, [])

  tower.provider.pause()
  t.like(await rowOf(anna, tower.peer, (row) => row.notOffered !== undefined), { notOffered: 'paused' })
  const asStranger = await rowOf(stranger, tower.peer, (row) => row.notOffered === 'no-advert')
  t.like(asStranger, { use: undefined, details: undefined })
  t.deepEqual(
    (await tower.machines.list()).map(({ name, relation }) => `${name} ${relation}`),
    ['tower self', 'laptop mine', 'anna friend']
  )
})

test('the queue names only those who agreed, and says which time limit would start now', async (t) => {
  const done = Promise.withResolvers<number>()
  t.teardown(() => done.resolve(0))
  const network = await privateNetwork(t, ['tower', 'daniel', 'eva'], { program: async () => await done.promise })
  const units = [GPU, { ...GPU, unit: 'gpu:1' }, { ...GPU, unit: 'gpu:2' }]
  const tower = await network.start('tower', 'provider', { settings: { units, diskMib: 100_000, versions: VERSIONS } })
  const daniel = await network.start('daniel', 'requester')
  const eva = await network.start('eva', 'requester')
  saveShownName(join(network.dir, 'daniel'), network.name, 'Dan')
  const submit = async (node: SwarmNode, count: number, hours: number, fields = {}): Promise<string> => {
    const gpus = { count, models: [], minMemoryGb: 0, maxMemoryGb: 0 }
    const job = { name: 'secret', needs: { ...needs, nodes: 1, gpus, termMs: hours * HOUR_MS }, waitMs: HOUR_MS }
    return (await node.submit(await network.submission(undefined, { ...job, ...fields }))).job
  }
  const queueWith = async (expected: string): Promise<NetworkQueue> => {
    const deadline = AbortSignal.timeout(90_000)
    for (;;) {
      const queue = await eva.machines.queue()
      const rows = queue.jobs.map((job) => `${job.user ?? '?'} ${job.isReserved ? 'reserved' : job.state}`).join(', ')
      if (rows === expected) return queue
      if (deadline.aborted) throw new Error(`the queue has ${rows}`)
      await new Promise((resolve) => setTimeout(resolve, 100))
    }
  }
  await rowOf(daniel, tower.peer)
  const jobs = [await submit(daniel, 1, 2), await submit(daniel, 1, 3, { only: tower.peer })]
  await queueWith('Dan running, ? running')
  jobs.push(await submit(tower, 3, 1))
  const queue = await queueWith('Dan running, ? running, ? reserved')
  t.is(queue.jobs[2]?.startAt, queue.jobs[1]?.untilAt)
  for (const secret of [...jobs, 'secret', daniel.peer]) t.false(JSON.stringify(queue.jobs).includes(secret))
  const refused = await eva.wait(await submit(eva, 1, 5, { waitMs: 0 }))
  for (const source of [queue.machines.find(({ peer }) => peer === tower.peer), refused.funnel])
    t.is(Math.round((source?.backfillMs ?? 0) / HOUR_MS), 3)
  saveShownName(join(network.dir, 'daniel'), network.name, '')
  await queueWith('? running, ? running, ? reserved')
  done.resolve(0)
  t.like((await daniel.wait(jobs[0] ?? '')).members, [{ relation: 'stranger', isNetworkMember: true }])
})

test('the price is the one that the viewer would pay', async (t) => {
  const network = await privateNetwork(t, ['tower', 'anna', 'member'])
  const tower = await network.start('tower', 'provider', {}, { price: '0.40USD' })
  const anna = await network.start('anna', 'requester')
  const member = await network.start('member', 'requester')
  await befriend(anna, tower, 'anna')
  const charged = { microPerHour: 400_000, currency: 'USD' }
  t.deepEqual((await rowOf(member, tower.peer)).price, charged)
  t.deepEqual((await rowOf(anna, tower.peer, (row) => row.price?.microPerHour === 0)).price, { microPerHour: 0 })
  await tower.provider.set({ chargeFriends: true, allow: ['friends'] })
  t.deepEqual((await rowOf(anna, tower.peer, (row) => row.price?.microPerHour !== 0)).price, charged)
  const refused = await rowOf(member, tower.peer, (row) => row.price === undefined)
  t.is(refused.notOffered, 'not-allowed')
})

test('members see the reason as a code, unless the owner has turned that off', async (t) => {
  const network = await privateNetwork(t, ['admin', 'full', 'shy', 'laptop'])
  const admin = await network.start('admin', 'requester')
  const fullDisk = { settings: { units: [GPU], diskMib: 10, versions: VERSIONS } }
  const full = await network.start('full', 'provider', fullDisk)
  const shy = await network.start('shy', 'provider', fullDisk, { shareStatus: 'false' })
  const laptop = await network.start('laptop', 'provider', {}, { offer: 'false' })
  const row = await rowOf(admin, full.peer)
  t.like(row, { relation: 'member', notOffered: 'disk-full', units: [{ model: 'rtx4090', memoryGb: 24 }] })
  t.false(JSON.stringify(row).includes(network.dir))
  t.like(await rowOf(admin, shy.peer), { name: 'shy', notOffered: 'no-advert', use: undefined })
  t.is((await admin.machines.queue()).machines.find(({ peer }) => peer === shy.peer)?.unknown, 'not-shared')
  const privateHardware = await rowOf(admin, laptop.peer)
  t.is(privateHardware.notOffered, 'disabled')
  t.deepEqual(privateHardware.units, [])
})

test('an offline member stays listed across a restart, until it is forgotten or banned', async (t) => {
  const network = await privateNetwork(t, ['admin', 'gone', 'banned'])
  const before = await network.start('admin', 'requester')
  const gone = await network.start('gone', 'provider')
  const banned = await network.start('banned', 'provider')
  const seen = await rowOf(before, gone.peer)
  await rowOf(before, banned.peer)
  await t.throwsAsync(before.machines.forget(gone.peer), { message: /is online/ })
  await stop(network, 'gone')
  const stoppedAt = Date.now()
  await stop(network, 'admin')

  const admin = await network.start('admin', 'requester')
  const offline = await rowOf(admin, gone.peer, (row) => !row.isOnline)
  t.like(offline, { name: 'gone', version: swarmVersion(), units: seen.units, use: undefined })
  t.true((seen.lastContactAt ?? Infinity) <= (offline.lastContactAt ?? 0) && (offline.lastContactAt ?? 0) <= stoppedAt)
  await admin.machines.forget(gone.peer)
  admin.people.ban(banned.peer)
  t.deepEqual(
    (await admin.machines.list()).map(({ name }) => name),
    ['admin']
  )
  const back = await network.start('gone', 'provider')
  t.is((await rowOf(admin, back.peer)).name, 'gone')
})

test('small CPU jobs do not make the GPUs look busy', async (t) => {
  const started = Promise.withResolvers<void>()
  const done = Promise.withResolvers<number>()
  t.teardown(() => done.resolve(0))
  const network = await TestNetwork.create(t, { program: async () => (started.resolve(), await done.promise) })
  const settings = { units: [GPU, unit], diskMib: 10_000, versions: VERSIONS }
  const tower = await network.start('tower', 'provider', { settings })
  await tower.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 } }))
  await started.promise
  const row = await rowOf(tower, tower.peer)
  t.deepEqual([row.units.length, row.use, row.details?.jobs.length], [1, { busy: 0 }, 1])
})

test("a token's machine stays listed after the token has dropped it, and so does a friend's that ran with --for", async (t) => {
  const network = await TestNetwork.create(t, IDLE, { checkInMs: 200 })
  const admin = await network.start('admin', 'requester')
  const { token } = admin.tokens.create({ mine: true, expiresAt: Date.now() + HOUR_MS })
  mkdirSync(join(network.dir, 'rack'), { mode: 0o700 })
  saveMembership(join(network.dir, 'rack'), readToken(token)!)
  const rack = await network.start('rack', 'provider')
  const anna = await network.start('anna', 'provider', {}, { for: '8h' })
  await befriend(anna, admin, 'anna')
  await rowOf(admin, rack.peer, (row) => row.details !== undefined)
  await rowOf(admin, anna.peer, (row) => row.name !== '')
  await stop(network, 'rack')
  await stop(network, 'anna')
  const isDropped = (): boolean => admin.tokens.view[0]?.machines.length === 0
  t.like(await rowOf(admin, rack.peer, (row) => !row.isOnline && isDropped()), { name: 'rack', relation: 'mine' })
  t.like(await rowOf(admin, anna.peer, (row) => !row.isOnline), { name: 'anna', version: swarmVersion() })
  await admin.machines.forget(rack.peer)
  t.is((await admin.machines.list()).length, 2)
})

test('a damaged file costs only the offline machines', async (t) => {
  const network = await privateNetwork(t, ['admin', 'tower'])
  const tower = await network.start('tower', 'provider')
  await network.start('admin', 'requester')
  await stop(network, 'admin')
  writeFileSync(join(network.dir, 'admin', 'machines.json'), '{"network": "')
  t.is((await rowOf(await network.start('admin', 'requester'), tower.peer)).name, 'tower')
})
