import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { type Duplex, duplexPair } from 'node:stream'
import test, { type ExecutionContext } from 'ava'
import { DAY_MS } from '../../core/text/duration.ts'
import type { SwarmNode } from '../../jobs/node.ts'
import { encodeJsonLine, readOneLine } from '../../jobs/peer-requests/one-line.ts'
import { until } from '../../machine/privileged/host/wait.ts'
import type { DeputyReport } from '../report.ts'
import type { HostRequest, HostResponse } from '../wire.ts'
import { OwnDeputy } from './own-deputy.ts'

const WAIT_MS = 10_000
const TERMS = { memoryMib: 1, quotaBytes: 1 }
const RESULT = { kind: 'job', id: 'j-1', name: 'train', deletesAt: 14 * DAY_MS } as const
const reportWith = (fields: object): DeputyReport =>
  ({ at: 1, peer: 'deputy', isBusy: false, uncollected: [], list: {}, ...fields }) as DeputyReport

/** A host that keeps one deputy, and a user whose node can be restarted. */
function setUp(t: ExecutionContext) {
  const dataDir = mkdtempSync(join(tmpdir(), 'swarm-deputy-'))
  t.teardown(() => rmSync(dataDir, { recursive: true }))
  const world = {
    now: 0,
    isOnline: true,
    isFrozen: false,
    isStopped: false,
    exists: false,
    timesGone: 0,
    report: reportWith({}),
    log: [] as string[]
  }
  const respond = ({ type }: HostRequest): HostResponse => {
    world.log.push(type)
    if (world.isStopped) return { refusal: { code: 'failed', message: 'cannot run your deputy' } }
    if (type === 'use' || type === 'remove') world.exists = type === 'use'
    if (type === 'offer' || type === 'remove') return { terms: TERMS }
    return world.exists ? { terms: TERMS, report: world.report } : { refusal: { code: 'unknown', message: 'has none' } }
  }
  const open = async (): Promise<Duplex> => {
    if (!world.isOnline) throw new Error('offline')
    const [near, far] = duplexPair()
    const request = readOneLine(far, AbortSignal.timeout(WAIT_MS))
    if (!world.isFrozen) void request.then((line) => far.write(encodeJsonLine(respond(line as HostRequest))))
    return near
  }
  const machines = ['tower', 'desk', 'twin', 'twin'].map((name, index) => ({
    name,
    peer: `peer-of-${index}`,
    isOnline: true
  }))
  const node = {
    people: { known: [] },
    machines: { list: async () => machines },
    peerServices: { open },
    facilities: { p2p: { outdated: new Map() } },
    mandates: {
      issue: () => ({ key: 'key' }),
      revoke: async () => void world.log.push('revoke'),
      onChange: () => () => {}
    }
  } as unknown as SwarmNode
  const restart = (): OwnDeputy => {
    const deputy = new OwnDeputy({ node, dataDir, now: () => world.now, onGone: async () => void world.timesGone++ })
    t.teardown(() => deputy.close())
    return deputy
  }
  return { world, deputy: restart(), restart }
}

test('the last report outlasts a restart, and a frozen host only makes it old', async (t) => {
  const { world, deputy, restart } = setUp(t)
  world.report = reportWith({ isBusy: true })
  await deputy.use('tower')
  Object.assign(world, { isFrozen: true, now: 5000 })
  t.like(await restart().view(1), { state: 'silent', seenAt: 0, report: { isBusy: true }, warnings: [] })
})

test('a name that two machines claim is refused, and so is a second host', async (t) => {
  const { deputy } = setUp(t)
  await t.throwsAsync(deputy.use('twin'), { message: /several machines.*peer-of-2.*peer-of-3/ })
  await deputy.use('peer-of-3')
  await t.throwsAsync(deputy.use('desk'), { message: /your deputy is on twin.*swarm deputy remove/ })
})

test('the user is warned a week before results are deleted, and told afterwards', async (t) => {
  const { world, deputy } = setUp(t)
  world.report = reportWith({ uncollected: [RESULT] })
  await deputy.use('tower')
  const warningsAt = async (days: number): Promise<string> => {
    world.now = days * DAY_MS
    return String((await deputy.view())?.warnings)
  }
  t.is(await warningsAt(6), '')
  t.regex(await warningsAt(11), /results of train, the first in 3 days; download it: swarm job result j-1/)
  t.regex(await warningsAt(14), /no longer keeps the uncollected results of train/)
})

test('a deleted deputy is created again by the next session, and its loss is reported until the user confirms it', async (t) => {
  const { world, deputy } = setUp(t)
  world.report = reportWith({ isBusy: true, uncollected: [RESULT] })
  await deputy.use('tower')
  Object.assign(world, { exists: false, report: reportWith({ peer: 'second' }) })
  const loss = /was deleted, with its unfinished work and the results of train/
  t.regex(String((await deputy.view(WAIT_MS))?.warnings), loss)
  t.false(world.exists)
  await once((await deputy.openSession()).destroy(), 'close')
  t.true(world.exists)
  t.regex(String((await deputy.view(WAIT_MS))?.warnings), loss)
  await deputy.use('tower')
  t.deepEqual((await deputy.view())?.warnings, [])
})

test('a removal revokes the key at once, and reaches an offline host before it gets a new deputy', async (t) => {
  const { world, deputy, restart } = setUp(t)
  await deputy.use('tower')
  world.isOnline = false
  t.like(await deputy.remove(), { isDeleted: false })
  t.is(await deputy.view(), undefined)
  world.isOnline = true
  await restart().use('tower')
  t.deepEqual(world.log, ['use', 'revoke', 'remove', 'use'])
})

test('a host that did not confirm the deputy loses its key, and is told to delete it', async (t) => {
  const { world, deputy } = setUp(t)
  world.isOnline = false
  await t.throwsAsync(deputy.use('tower'), { message: 'tower does not respond' })
  world.isOnline = true
  await deputy.use('tower')
  t.deepEqual(world.log, ['revoke', 'remove', 'use'])
})

test('lost work is listed until the user confirms it, and the deletion is remembered', async (t) => {
  const { world, deputy, restart } = setUp(t)
  const queued = { kind: 'map', id: 'render', name: 'render' }
  world.report = reportWith({ isBusy: true, unfinished: [queued], uncollected: [RESULT] })
  await deputy.use('tower')
  Object.assign(world, { exists: false, now: 7, report: reportWith({ peer: 'second' }) })
  await deputy.view(WAIT_MS)
  t.deepEqual((await restart().view(WAIT_MS))?.lost, [
    { ...queued, hasEnded: false },
    { kind: 'job', id: 'j-1', name: 'train', hasEnded: true }
  ])
  await deputy.use('tower')
  t.like(await deputy.view(), { lost: undefined, deletedAt: 7 })
})

test('a former host is told within seconds of its return, also after a restart', async (t) => {
  const { world, deputy, restart } = setUp(t)
  await deputy.use('tower')
  world.isOnline = false
  await deputy.remove()
  restart().start()
  world.isOnline = true
  t.true(await until(() => !world.exists, 60_000))
})

test('a logout names a host that has stopped the deputy, until that host confirms', async (t) => {
  const { world, deputy } = setUp(t)
  await deputy.use('tower')
  world.isStopped = true
  t.like(await deputy.logOut(), [{ name: 'tower', isConfirmed: false }])
  t.regex(String((await deputy.view())?.warnings), /tower has not confirmed your logout/)
  world.isStopped = false
  t.like(await deputy.logOut(), [{ name: 'tower', isConfirmed: true }])
})

test('a deputy is gone when it is replaced, deleted or removed, and not while its host is silent', async (t) => {
  const { world, deputy } = setUp(t)
  await deputy.use('tower')
  const changes: Array<[change: Partial<typeof world>, timesGone: number]> = [
    [{ isOnline: false }, 0],
    [{ isOnline: true, report: reportWith({ peer: 'another' }) }, 1],
    [{ exists: false }, 2]
  ]
  for (const [change, timesGone] of changes) {
    Object.assign(world, change)
    await deputy.view(WAIT_MS)
    t.is(world.timesGone, timesGone)
  }
  await deputy.remove()
  t.is(world.timesGone, 3)
})
