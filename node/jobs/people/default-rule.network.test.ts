/** Where jobs go while the user has chosen no rule. */
import { mkdirSync } from 'node:fs'
import { join } from 'node:path'
import test, { type ExecutionContext } from 'ava'
import { OPEN_NETWORK } from '../../../protocol/network/names.ts'
import { type Membership, saveMembership } from '../../core/config/membership.ts'
import { newSecret, saveNetworkSecret } from '../../core/networks/networks.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import type { JobSubmission } from '../job.ts'
import type { SwarmNode } from '../node.ts'
import { needs, TestNetwork } from '../running/_network.ts'
import { readToken } from '../tokens/token.ts'

const WAIT_MS = 60_000
const DEFAULTS = { only: '' }

async function setUp(t: ExecutionContext) {
  t.timeout(300_000)
  const network = await TestNetwork.create(t, { program: async () => 0 })
  const submit = async (from: SwarmNode, more: Partial<JobSubmission> = {}): Promise<string> =>
    (await from.submit(await network.submission(undefined, { needs: { ...needs, nodes: 1 }, ...more }))).job
  return {
    network,
    submit,
    run: async (from: SwarmNode, more: Partial<JobSubmission> = {}) => await from.wait(await submit(from, more)),
    async stop(name: string): Promise<void> {
      await network.nodes.get(name)?.close()
      network.nodes.delete(name)
    }
  }
}

async function befriend(me: SwarmNode, friend: SwarmNode): Promise<void> {
  await me.people.join(friend.people.invite('me', Date.now() + WAIT_MS), 'anna')
}

test('a stranger gets a job only if the user says so, and the refusal says how', async (t) => {
  const { network, run } = await setUp(t)
  const stranger = await network.start('stranger', 'provider')
  const me = await network.start('me', 'requester', {}, DEFAULTS)
  const refused = await run(me, { waitMs: 0 })
  t.is(refused.outcome?.cause, 'no-provider')
  t.regex(refused.outcome?.restriction ?? '', /swarm invite NAME.*--only anyone/)
  t.deepEqual(await stranger.history(refused.job), [])
  t.like(await run(me, { only: 'anyone' }), { members: [{ peer: stranger.peer }] })

  const anna = await network.start('anna', 'provider', {}, { priceMicroPerGpuHour: '1000' })
  await befriend(me, anna)
  const placed = await run(me)
  t.like(placed, { members: [{ peer: anna.peer }], restrictedBy: undefined })
  t.deepEqual(await stranger.history(placed.job), [])
  const origin = me.datasetRules.rulesToStore({})
  me.people.only = 'anyone'
  t.deepEqual((await me.datasetRules.check({ origin })).audience, [me.peer, anna.peer], 'a workload keeps the default')
  t.like(await run(me), { members: [{ peer: stranger.peer }] })
})

test('a friend wins equal bids where strangers are allowed', async (t) => {
  const { network, run } = await setUp(t)
  await network.start('stranger', 'provider')
  const anna = await network.start('anna', 'provider')
  const me = await network.start('me', 'requester')
  await befriend(me, anna)
  for (let round = 0; round < 6; round++) {
    // A dry run waits longest for bids, so the load of the test machine does not decide.
    const { members } = await run(me, { dryRun: true })
    t.is(members[0]?.peer, anna.peer)
  }
})

test("a job that allows strangers waits for a friend's paused machine, which has no advert and no topic", async (t) => {
  const { network, submit } = await setUp(t)
  const anna = await network.start('anna', 'provider', {}, { allow: 'friends' })
  const me = await network.start('me', 'requester')
  anna.provider.pause()
  await befriend(me, anna)
  const job = await submit(me, { waitMs: WAIT_MS })
  const isAnswered = async (): Promise<boolean> => (await me.history(job)).some(({ event }) => event === 'job:refused')
  t.true(await until(async () => me.job(job).outcome !== undefined || (await isAnswered()), WAIT_MS))
  anna.provider.resume()
  t.like(await me.wait(job), { members: [{ peer: anna.peer }] })
})

for (const kind of ['private', 'open'])
  test(`in the ${kind} network, offers are gossiped to everybody`, async (t) => {
    const { network, run } = await setUp(t)
    const secret = newSecret()
    if (kind === 'private')
      for (const name of ['other', 'me'])
        saveNetworkSecret(join(network.dir, name), network.name, { secret, addresses: [] })
    const flags = { ...DEFAULTS, network: kind === 'open' ? OPEN_NETWORK : network.name }
    const other = await network.start('other', 'provider', {}, flags)
    const me = await network.start('me', 'requester', {}, flags)
    const { job, members } = await run(me)
    t.is(members[0]?.peer, other.peer)
    const offered = (await me.history(job)).find(({ event }) => event === 'job:offered')
    t.notDeepEqual(offered?.['topics'], [])
  })

test("the machines of a friend's token count until she revokes it, also while she is offline", async (t) => {
  const { network, run, stop } = await setUp(t)
  let anna = await network.start('anna', 'requester')
  const { id, token } = anna.tokens.create({ mine: false, expiresAt: Date.now() + 3_600_000 })
  mkdirSync(join(network.dir, 'pod'), { mode: 0o700 })
  saveMembership(join(network.dir, 'pod'), readToken(token) as Membership)
  const pod = await network.start('pod', 'provider', {}, { allow: 'friends' })
  let me = await network.start('me', 'requester', {}, DEFAULTS)
  await befriend(me, anna)
  t.true(await until(() => me.people.relationOf(pod.peer) === 'friend', WAIT_MS))
  t.true(await until(() => pod.provider.view().settings.friends?.includes(me.peer) === true, WAIT_MS))

  await stop('anna')
  await stop('me')
  me = await network.start('me', 'requester', {}, DEFAULTS)
  t.like(await run(me), { members: [{ peer: pod.peer, relation: 'friend' }] })
  // A rule that the user has written does not grow.
  t.is((await run(me, { only: 'friends', waitMs: 0 })).outcome?.cause, 'no-provider')
  me.people.ban('anna')
  t.is(me.people.relationOf(pod.peer), 'stranger')
  me.people.unban('anna')
  t.is(me.people.relationOf(pod.peer), 'friend')

  anna = await network.start('anna', 'requester')
  await anna.tokens.revoke(id)
  t.true(await until(() => me.people.relationOf(pod.peer) === 'stranger', WAIT_MS))
})

test('a job that was queued without a rule gets the default, unless it allows anyone', async (t) => {
  const { network, submit, stop } = await setUp(t)
  const flags = { ...DEFAULTS, network: OPEN_NETWORK }
  await network.start('other', 'provider', {}, flags)
  let me = await network.start('me', 'requester', {}, flags)
  const queued = { confirm: true, waitMs: 3_600_000 }
  const plain = await submit(me, queued)
  const open = await submit(me, { ...queued, only: 'anyone' })
  // A job that has seen a fitting provider waits for one.
  for (const job of [plain, open]) await me.wait(job, { until: 'planned' })
  await stop('me')
  await stop('other')

  const stranger = await network.start('stranger', 'provider')
  // A setting that was chosen meanwhile must not lift the default.
  me = await network.start('me', 'requester', {}, { only: 'friends' })
  t.true(
    await until(async () => (await stranger.history(open)).length > 0, WAIT_MS),
    me.job(open).outcome?.detail ?? me.job(open).phase
  )
  await me.stop(open)
  t.true(
    await until(
      async () => (await me.history(plain)).filter(({ event }) => event === 'job:offered').length > 1,
      WAIT_MS
    )
  )
  t.deepEqual(await stranger.history(plain), [])
})

test('work of a private network does not follow its node to the strangers of the open one', async (t) => {
  const { network, submit, stop } = await setUp(t)
  const secret = newSecret()
  for (const name of ['other', 'me'])
    saveNetworkSecret(join(network.dir, name), network.name, { secret, addresses: [] })
  await network.start('other', 'provider', {}, DEFAULTS)
  let me = await network.start('me', 'requester', {}, DEFAULTS)
  const origin = me.datasetRules.rulesToStore({})
  const queued = await submit(me, { confirm: true, waitMs: 3_600_000 })
  await me.wait(queued, { until: 'planned' })
  await stop('me')
  await stop('other')

  const flags = { ...DEFAULTS, network: OPEN_NETWORK }
  const stranger = await network.start('stranger', 'provider', {}, flags)
  me = await network.start('me', 'requester', {}, flags)
  t.deepEqual((await me.datasetRules.check({ origin })).audience, [me.peer])
  t.like(await me.wait(await submit(me)), { members: [{ peer: stranger.peer }] })
  const offers = async () => (await me.history(queued)).filter(({ event }) => event === 'job:offered')
  t.true(await until(async () => (await offers()).length > 1, WAIT_MS))
  t.deepEqual(await stranger.history(queued), [])
})
