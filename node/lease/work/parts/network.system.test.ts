import { randomBytes } from 'node:crypto'
import test, { type ExecutionContext } from 'ava'
import type { Endpoint } from '../../../../protocol/messages/messages.ts'
import { unavailableReason } from '../../../machine/privileged/_lab.ts'
import { HomeMember, Homes, type Router } from '../_homes.ts'

const reason = await unavailableReason()
const real = reason === '' ? test.serial : test.serial.skip
const NEEDS = `[needs root, wireguard, bubblewrap${reason === '' ? '' : `: ${reason}`}]`

/** The relay is for the first two members. */
function relayOf({ relay }: Homes, home: number): { relay?: Endpoint } {
  return relay[home] === undefined ? {} : { relay: relay[home] }
}

/** Cuts the direct line between the first two homes, or mends it. */
async function cut(homes: Homes, isCut: boolean): Promise<void> {
  await Promise.all([homes.cut(0, 1, isCut), homes.cut(1, 0, isCut)])
}

/** Makes a member at each home, and opens the tunnels between all of them. */
async function gang(
  t: ExecutionContext,
  routers: Router[],
  options: { withoutProbes?: number[]; isCut?: boolean } = {}
) {
  const { withoutProbes = [], isCut = false } = options
  const homes = await Homes.create(t, routers)
  if (isCut) await cut(homes, true)
  const members = routers.map((_, home) => new HomeMember(homes, home))
  await Promise.all(
    members.map((member, home) =>
      member.make({
        ...(routers[home] === 'hard' ? { udp: 'hard' } : {}),
        stunServers: [homes.stunServer],
        ...relayOf(homes, home),
        lacksProbes: withoutProbes.includes(home)
      })
    )
  )
  await Promise.all(members.map((member) => member.join(members)))
  const pairs = members.flatMap((one, index) => members.slice(index + 1).map((other) => [one, other] as const))
  await Promise.all(
    pairs.map(async ([one, other]) => {
      const presharedKey = randomBytes(32)
      await other.open(one, presharedKey)
      await one.open(other, presharedKey)
    })
  )
  return { homes, members }
}

real(`${NEEDS} two members behind ordinary routers reach each other directly`, async (t) => {
  const { homes, members } = await gang(t, ['easy', 'easy'])
  const [a, b] = members as [HomeMember, HomeMember]
  // A relay can answer first. Then the direct path follows.
  await Promise.all([a.up(b), b.up(a), a.uses(b, 'mapped')])
  const pair = await a.pair(b)
  t.is(pair.state, 'up')
  t.like(pair.candidates[pair.used ?? -1], { kind: 'mapped', address: homes.publicAddress(1) })
})

real(`${NEEDS} a member whose router hides its port reaches one with a public address`, async (t) => {
  const { homes, members } = await gang(t, ['none', 'hard'])
  const [open, hard] = members as [HomeMember, HomeMember]
  await Promise.all([open.up(hard), hard.up(open), open.uses(hard, 'mapped')])
  const pair = await open.pair(hard)
  t.like(pair.candidates[pair.used ?? -1], { kind: 'mapped', address: homes.publicAddress(1) })
})

real(`${NEEDS} two members whose routers hide their ports reach each other over a relay`, async (t) => {
  const { members } = await gang(t, ['hard', 'hard'])
  const [a, b] = members as [HomeMember, HomeMember]
  t.log(await Promise.all([a.up(b), b.up(a)]))
  await a.uses(b, 'relay')
  const pair = await a.pair(b)
  t.like(pair.candidates[pair.used ?? -1], { kind: 'relay', relay: 'relay' })
})

real(`${NEEDS} no packet is lost when a tunnel changes from a relay to the direct path`, async (t) => {
  const { homes, members } = await gang(t, ['easy', 'easy'], { isCut: true })
  const [a, b] = members as [HomeMember, HomeMember]
  await Promise.all([a.uses(b, 'relay'), a.up(b), b.up(a)])
  await a.beginPings(b, 100)
  await cut(homes, false)
  await Promise.all([a.uses(b, 'mapped'), b.uses(a, 'mapped')])
  await a.answers(20)
  const { sent, lost } = await a.endPings()
  t.true(sent >= 20)
  t.is(lost, 0)
})

real(`${NEEDS} if the direct path is cut, data flows again within seconds`, async (t) => {
  const { homes, members } = await gang(t, ['easy', 'easy'])
  const [a, b] = members as [HomeMember, HomeMember]
  await Promise.all([a.up(b), b.up(a)])
  await a.beginPings(b, 20)
  await a.answers(20)
  await cut(homes, true)
  const silentMs = await a.answers(50)
  t.log(`${silentMs} ms of silence`)
  t.true(silentMs < 10_000)
  await a.uses(b, 'relay')
})

real(`${NEEDS} a member that cannot reach another one says what is wrong at its side`, async (t) => {
  const { members } = await gang(t, ['none', 'blocked'])
  const [open, blocked] = members as [HomeMember, HomeMember]
  await t.throwsAsync(blocked.up(open), { message: /UDP is blocked here/ })
  await t.throwsAsync(open.up(blocked), { message: /no path/ })
  t.like(await blocked.pair(open), {
    state: 'failed',
    why: 'UDP is blocked here: allow outbound UDP in the router or firewall'
  })
})

real(`${NEEDS} two members reach each other over IPv6 if IPv4 does not work between them`, async (t) => {
  const { members } = await gang(t, ['none', 'none'], { isCut: true })
  const [a, b] = members as [HomeMember, HomeMember]
  await Promise.all([a.up(b), b.up(a)])
  await Promise.all([a.uses(b, 'public'), b.uses(a, 'public')])
  const pair = await a.pair(b)
  t.is(pair.candidates[pair.used ?? -1]?.address, '2001:db8::2')
  await a.beginPings(b, 20)
  await a.answers(20)
})

real(`${NEEDS} members whose probe socket does not open are joined without probing`, async (t) => {
  const { members } = await gang(t, ['none', 'easy', 'none'], { withoutProbes: [0, 1] })
  const [silent, silentHome, probing] = members as [HomeMember, HomeMember, HomeMember]
  await Promise.all([
    silent.up(probing),
    probing.up(silent),
    silentHome.up(probing),
    probing.up(silentHome),
    silent.up(silentHome)
  ])
  t.like(await probing.pair(silent), { state: 'up', why: 'one of the two cannot probe paths' })
})

for (const [who, router] of [
  ['a public member', 'none'],
  ['another home', 'easy']
] as const)
  real(`${NEEDS} when a home gets another public address, its tunnel to ${who} follows`, async (t) => {
    const { homes, members } = await gang(t, [router, 'easy'])
    const [a, b] = members as [HomeMember, HomeMember]
    await Promise.all([a.up(b), b.up(a)])
    await a.beginPings(b, 20)
    await a.answers(20)
    await homes.changeAddress(1)
    const silentMs = await a.answers(50)
    t.log(`${silentMs} ms of silence`)
    t.true(silentMs < 10_000)
  })
