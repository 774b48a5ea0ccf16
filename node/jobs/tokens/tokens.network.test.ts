import { mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { systemClock } from '../../core/clock.ts'
import { type Membership, readMembership, saveMembership } from '../../core/config/membership.ts'
import { saveNetworkSecret, newSecret } from '../../core/networks/networks.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import type { SwarmNode } from '../node.ts'
import { needs, TestNetwork } from '../running/_network.ts'
import { OwnTokens } from './own-tokens.ts'
import { readToken, writeToken } from './token.ts'

const HOUR_MS = 3_600_000
const FRIENDS = { allow: 'friends' }

/** With the default period, only prompts make machines check in again. */
async function setUp(t: ExecutionContext, { checkInMs = HOUR_MS, isPrivate = false } = {}) {
  const network = await TestNetwork.create(t, { program: async () => 0 }, { checkInMs })
  const dir = (name: string): string => join(network.dir, name)
  if (isPrivate) saveNetworkSecret(dir('owner'), network.name, { secret: newSecret(), addresses: [] })
  const time = { aheadMs: 0 }
  const clock = { ...systemClock, wallMs: () => Date.now() + time.aheadMs }
  const owner = await network.start('owner', 'requester', { clock }, FRIENDS)
  return {
    network,
    owner,
    dir,
    time,
    create: (mine = false) =>
      readToken(owner.tokens.create({ mine, expiresAt: Date.now() + HOUR_MS }).token) as Membership,
    async machine(name: string, membership?: Membership) {
      mkdirSync(dir(name), { recursive: true, mode: 0o700 })
      if (membership !== undefined) saveMembership(dir(name), membership)
      return await network.start(name, 'provider', {}, FRIENDS)
    },
    async stop(name: string) {
      await network.nodes.get(name)?.close()
      network.nodes.delete(name)
    },
    soon: async (holds: () => boolean) => t.true(await until(holds, 30_000, 20), String(holds))
  }
}

const listed = (owner: SwarmNode): string[] =>
  owner.tokens.view.flatMap(({ machines }) => machines.map(({ name }) => name)).sort()
const served = (node: SwarmNode): readonly string[] => node.provider.view().settings.friends ?? []

test('a token keeps DNS and WebSocket addresses, and no mistyped one is read', (t) => {
  const peer = '12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA'
  const addrs = [`/dns4/gpu.example.org/tcp/443/tls/ws/p2p/${peer}`, '/dnsaddr/example.org']
  const text = writeToken({ network: 'lab', peer, addrs, key: 'k'.repeat(16) })
  t.like(readToken(` ${text}\r\n`), { owner: peer, network: 'lab', bootstrap: addrs })
  for (let at = 0; at < text.length; at++) t.is(readToken(text.slice(0, at) + text.slice(at + 1)), undefined)
})

test("machines serve the owner and her friends, and get none of the owner's rights", async (t) => {
  const { network, owner, create, machine, soon, dir, stop } = await setUp(t)
  const token = create(true)
  const own = await machine('own', token)
  const rented = await machine('rented', create())
  t.deepEqual(listed(owner), ['own', 'rented'])
  t.deepEqual(owner.people.contacts.mine, [owner.peer, own.peer])
  t.is(owner.people.relationOf(rented.peer), 'friend')
  t.deepEqual([owner, own, rented].map(served), [[], [owner.peer], [owner.peer]])
  t.throws(() => own.people.invite('eve', Date.now() + HOUR_MS), { message: /cannot add friends/ })
  t.throws(() => own.tokens.create({ mine: true, expiresAt: Date.now() + HOUR_MS }), { message: /cannot add/ })
  for (const file of ['own/owner.json', 'owner/tokens.json'])
    t.false(readFileSync(dir(file), 'utf8').includes(token.key ?? ''))

  const anna = await network.start('anna', 'requester')
  await anna.people.join(owner.people.invite('anna', Date.now() + HOUR_MS))
  await soon(() => served(rented).includes(anna.peer))
  await own.provider.set({ allow: ['me'] })
  t.deepEqual(served(own), [owner.peer])
  owner.people.ban('anna')
  await soon(() => rented.provider.view().settings.banned?.includes(anna.peer) === true)

  t.like(await owner.tokens.revoke(token.token), { untold: [] })
  t.is(own.ownerLink.view, undefined, 'it knows already, so the owner may disconnect it')
  t.regex((await own.ownerLink.refused).message, /revoked/)
  t.deepEqual([served(own), listed(owner), owner.people.own], [[], ['rented'], []])
  await t.throwsAsync(machine('late', token), { message: /revoked/ })
  await stop('own')
  await t.throwsAsync(machine('own'), { message: /revoked/ })
  owner.people.ban(rented.peer)
  t.regex((await rented.ownerLink.refused).message, /banned/)
})

test('a revoked machine gets no job as a stranger, until it has a new token or invitation', async (t) => {
  const { network, owner, create, machine, stop, dir } = await setUp(t)
  const token = create()
  const next = create()
  const peers = [(await machine('absent', token)).peer, (await machine('present', token)).peer]
  await stop('absent')
  await owner.tokens.revoke(token.token)
  await stop('present')
  t.deepEqual(new OwnTokens(dir('owner/tokens.json'), () => {}, Date.now).revoked, peers, 'it holds after a restart')

  rmSync(dir('absent/owner.json'))
  const stranger = await network.start('absent', 'provider')
  const run = async (more = {}) => {
    const job = await network.submission(undefined, { needs: { ...needs, nodes: 1 }, ...more })
    return await owner.wait((await owner.submit(job)).job)
  }
  await t.throwsAsync(run({ only: stranger.peer }), { message: /no provider is allowed/ })
  t.regex(String((await run({ waitMs: 0, times: { bidsMs: 2000 } })).outcome?.detail), /revoked were not asked/)
  await stranger.people.join(owner.people.invite('anna', Date.now() + HOUR_MS))
  t.like((await run()).members, [{ peer: stranger.peer }])
  await machine('present', next)
  t.deepEqual(owner.people.contacts.banned, [])
})

test('two machines share a job, and leave the list after it', async (t) => {
  const { network, owner, create, machine, stop } = await setUp(t)
  const token = create(true)
  for (const name of ['a', 'b']) await machine(name, token)
  const { job } = await owner.submit(await network.submission(undefined, { only: 'mine' }))
  t.is((await owner.wait(job)).members.length, 2)
  await stop('a')
  t.deepEqual(listed(owner), ['b'])
})

test('an expired token admits only the machines that have joined before', async (t) => {
  const { owner, create, machine, stop, time, dir } = await setUp(t)
  const token = create()
  await machine('early', token)
  await t.throwsAsync(machine('copy', readMembership(dir('early'))), { message: /another identity key/ })
  await stop('early')
  t.deepEqual(listed(owner), [])
  time.aheadMs = 2 * HOUR_MS
  await t.throwsAsync(machine('late', token), { message: /expired/ })
  await t.throwsAsync(machine('late'), { message: /expired.*delete .*owner\.json/ }, 'a restart is refused too')
  await machine('early')
  t.deepEqual(listed(owner), ['early'])
})

test('machines wait for an owner who is offline, and serve her meanwhile if they have joined', async (t) => {
  const { network, owner, create, machine, stop, soon } = await setUp(t, { checkInMs: 100 })
  const token = create()
  const first = await machine('first', token)
  await soon(() => served(first).length > 0)
  await stop('owner')
  await stop('first')
  t.deepEqual(served(await machine('first')), [owner.peer])
  const second = await machine('second', token)
  t.regex((await second.status()).warnings.join(), /offline or unreachable; this machine has not joined yet/)
  t.deepEqual(served(second), [])
  await stop('first')
  const back = await network.start('owner', 'requester')
  // The first one left without a word to her.
  await soon(() => listed(back).join() === 'second')
})

test('a machine enters a private network, but submits no jobs there', async (t) => {
  const { network, owner, create, machine } = await setUp(t, { isPrivate: true })
  const rented = await machine('rented', create())
  t.deepEqual(listed(owner), ['rented'])
  await t.throwsAsync(rented.submit(await network.submission()), { message: /no right to submit jobs/ })
  await owner.provider.set({ allow: ['*'] })
  await owner.status()
  t.throws(create, { message: /accepts jobs from everyone/ })
})
