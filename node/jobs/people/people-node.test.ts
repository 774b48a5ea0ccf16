import { join } from 'node:path'
import { duplexPair } from 'node:stream'
import test, { type ExecutionContext } from 'ava'
import { noteRecovery } from '../../core/state/recoveries.ts'
import { scratch } from '../../files/data/_sets.ts'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { PeopleNode, type PeopleNodeOptions } from './people-node.ts'
import { People } from './people.ts'

const [ME = '', ANNA = '', BEN = ''] = ['A', 'B', 'C'].map((letter) => `12D3KooW${letter.padEnd(44, 'x')}`)
const ADDRS = ['/ip4/192.0.2.1/tcp/4001']
const MACHINES = [
  { peer: 'desk', name: 'desk', token: 'home', mine: true },
  { peer: 'rented', name: 'rented', token: 'cloud', mine: false }
]
const roster = { name: 'olga', own: ['owner'], friends: ['her friend'], banned: ['her ban'] }

/** A node whose connections all lead to `inviter`. */
async function open(t: ExecutionContext, self = ME, inviter?: PeopleNode, changes: object = {}) {
  const dataDir = await scratch(t)
  const file = join(dataDir, 'people.json')
  const people = new People({ file, now: () => 0, onChange: () => {} })
  const readmitted: string[] = []
  const addresses = new Map<string, string[]>()
  const peers: object[] = []
  const service = async (_: string, key: string) => {
    const handle = inviter?.admit(key, self)
    if (handle === undefined) throw new TransferError(TransferErrorCode.refused, 'refused')
    const [near, far] = duplexPair()
    handle(far)
    return near
  }
  const projects: Record<string, { name: string; owner: string }> = {
    'her ci': { name: 'ci', owner: ANNA },
    'my ci': { name: 'ci', owner: ME },
    'his ci': { name: 'ci', owner: BEN }
  }
  const node = new PeopleNode({
    isPrivate: false,
    tickets: { id: undefined, isNonMember: () => false },
    people,
    members: { all: new Map() },
    config: { dataDir, only: '' },
    network: 'lab',
    name: () => 'anna',
    p2p: { self, addrs: () => ADDRS, learn: addresses.set.bind(addresses), peers: () => peers },
    client: { service },
    guests: {
      peers: [],
      deputies: [],
      userOf: () => undefined,
      peersOf: (owners: string[]) =>
        Object.keys(projects).filter((peer) => owners.includes(projects[peer]?.owner ?? '')),
      projectOf: (peer: string) => projects[peer]
    },
    ownerLink: { roster, checkMayInvite: () => {} },
    ownTokens: { machines: MACHINES, revoked: ['revoked'], readmit: (peer: string) => readmitted.push(peer) },
    attested: () => [],
    hosts: () => [],
    ...changes
  } as unknown as PeopleNodeOptions)
  return { node, people, file, readmitted, addresses, peers }
}

test('only machines that have joined count as attested', async (t) => {
  for (const [peer, expected] of [
    ['rented', { rented: 'locked' }],
    ['revoked', undefined]
  ] as const) {
    const { node } = await open(t, ME, undefined, { attested: () => [{ peer, image: 'locked' }] })
    t.deepEqual(node.contacts.attested, expected)
  }
})

test('contacts follow tokens, marks, bans and lost lists', async (t) => {
  const { node, people, file } = await open(t)
  t.deepEqual(node.contacts, {
    mine: [ME, 'desk'],
    friends: { desk: 'home', rented: 'cloud' },
    banned: ['her ban', 'revoked']
  })
  t.throws(() => node.checkRule('anna'))
  people.befriend('anna', { peer: ANNA, addrs: [] })
  for (const isOwn of [true, false]) {
    node.setOwn(ANNA, isOwn)
    t.is(node.relationOf(ANNA), isOwn ? 'mine' : 'friend')
  }
  t.throws(() => node.setOwn(ME, false), { message: /always yours/ })
  t.throws(() => node.setOwn('desk', false), { message: /token revoke home/ })
  t.deepEqual(
    [ANNA, 'her ci', 'my ci', 'his ci', 'owner', 'her friend', 'rented', BEN].map(
      (peer) => node.friendWith(peer).friend
    ),
    ['anna', 'anna (ci)', 'you (ci)', undefined, 'olga', 'a friend of olga', 'you (cloud)', undefined]
  )
  node.ban('anna')
  t.deepEqual(node.banned, [ANNA, 'her ci', 'her ban'])
  noteRecovery(file, 'lost')
  t.is(node.contacts.confinedTo, ME)
})

test('a ban from a list of jobs finds the person, and never the owner', async (t) => {
  const { node, people } = await open(t)
  people.befriend('anna', { peer: ANNA, addrs: [] })
  t.like(node.banUserOf('her ci'), { name: 'anna', peers: [ANNA, 'her ci'] })
  t.like(node.banUserOf('his ci'), { name: BEN })
  for (const peer of [ME, 'my ci', 'rented', 'owner']) t.throws(() => node.banUserOf(peer), { code: 'ERR_PERSON_OWN' })
})

test('an invitation makes friends of two machines, and of no third', async (t) => {
  const anna = await open(t, ANNA)
  const me = await open(t, ME, anna.node)
  const invitation = anna.node.invite('max', 1000)
  await me.node.join(invitation)
  for (const [{ node, readmitted, addresses }, name, peer] of [
    [me, 'anna', ANNA],
    [anna, 'max', ME]
  ] as const) {
    t.like(node.view.friends, [{ name, machines: [{ peer, addrs: ADDRS }] }])
    t.deepEqual(readmitted, [peer])
    t.deepEqual(addresses.get(peer), ADDRS)
  }
  await me.node.join(invitation)
  t.deepEqual(anna.readmitted, [ME], 'a used invitation does not undo a revocation')
  const checkMayInvite = () => {
    throw new Error('joined with a token')
  }
  for (const [self, changes, message] of [
    [BEN, {}, /no longer valid/],
    [ANNA, {}, /created by this node/],
    [ME, { network: 'other' }, /and this one in other/],
    [ME, { isPrivate: true, secret: new Uint8Array(32) }, /both called lab/],
    [ME, { ownerLink: { checkMayInvite } }, /joined with a token/]
  ] as const)
    await t.throwsAsync((await open(t, self, anna.node, changes)).node.join(invitation), { message })
  const joined = await open(t, ME, undefined, { ownerLink: { checkMayInvite } })
  t.throws(() => joined.node.invite('ben', 1000), { message: /joined with a token/ })
})

test('a ban or a reserved name refuses an invitation before it is used', async (t) => {
  for (const [banned, name] of [
    [ANNA, undefined],
    ['ben', 'ben'],
    ['ben', 'attested']
  ] as const) {
    const anna = await open(t, ANNA)
    const { node, people } = await open(t, ME, anna.node)
    people.befriend('ben', { peer: BEN, addrs: [] })
    node.ban(banned)
    await t.throwsAsync(node.join(anna.node.invite('max', 1000), name))
    t.deepEqual(anna.node.view.friends, [])
  }
})

test('a new friend cannot choose a name that a rule already allows', async (t) => {
  for (const [claimed, given] of Object.entries({
    ben: 'ben-2',
    carl: 'carl-2',
    mine: 'mine-2',
    attested: 'attested-2',
    'a,b': 'friend'
  })) {
    const anna = await open(t, ANNA, undefined, { name: () => claimed })
    const { node, people } = await open(t, ME, anna.node)
    people.befriend('ben', { peer: BEN, addrs: [] })
    people.befriend('carl', { peer: 'gone', addrs: [] })
    people.remove('carl')
    t.is((await node.join(anna.node.invite('max', 1000))).name, given)
  }
})

test("a friend's address is remembered only from an open outbound connection", async (t) => {
  const { node, people, peers, addresses } = await open(t)
  people.befriend('anna', { peer: ANNA, addrs: [] })
  for (const [connected, direction, count] of [
    [false, 'outbound', 0],
    [true, 'inbound', 0],
    [true, 'outbound', 1]
  ] as const) {
    peers[0] = { peer: ANNA, addrs: ADDRS, connected, direction }
    node.renew()
    node.restoreAddresses()
    t.is(addresses.get(ANNA)?.length, count)
    t.is(node.connected.length, Number(connected))
  }
})

// A job that allows strangers asks these directly, since a paused one has neither an advert nor a topic.
test("the connected machines include those of a friend's tokens", async (t) => {
  const { node, people, peers } = await open(t)
  people.befriend('anna', { peer: ANNA, addrs: [] })
  people.setProviders(ANNA, ['her pod'])
  peers.push({ peer: 'her pod', connected: true }, { peer: 'stranger', connected: true })
  t.deepEqual(node.connected, [{ peer: 'her pod', name: 'anna' }])
})
