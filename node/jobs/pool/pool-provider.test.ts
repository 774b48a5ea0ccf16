import { EventEmitter, on, once } from 'node:events'
import { duplexPair } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import test, { type ExecutionContext } from 'ava'
import * as z from 'zod'
import { POOL_OF_NOTE } from '../../../protocol/pool/types.ts'
import { SETTINGS } from '../../../protocol/provider/_fixtures.ts'
import type { RoleNode } from '../running/pool-role.ts'
import { respondTo } from '../peer-requests/request.ts'
import type { Report } from './messages.ts'
import { PoolProvider, type PoolProviderParts } from './pool-provider.ts'

/** Starts a provider whose pool always gives the same reply. `calls` emits what it asks of its node. */
function start(t: ExecutionContext, { view = {}, settings = {}, reply = {}, isBusy = false }) {
  const calls = new EventEmitter()
  const call = (name: string) => async (value: unknown) => calls.emit(name, value)
  const reports = on(calls, 'report')
  const clock = { now: 0, monoMs: () => clock.now, wallMs: () => 1e12 }
  const service = async () => {
    const [near, far] = duplexPair()
    const respond = (body: unknown): object => {
      calls.emit('report', body)
      return { pass: 'same', drain: false, requesters: [], ...reply }
    }
    respondTo('provider', { schema: z.unknown(), respond })(far)
    return near
  }
  const subscribe = (listener: () => void) => {
    calls.on('event', listener)
    return () => calls.off('event', listener)
  }
  const parts = {
    clock,
    client: { service },
    config: { poolNode: ['/ip4/127.0.0.1/tcp/1', '/ip4/127.0.0.1/tcp/2'] },
    events: { subscribe, emit: call('emit') },
    p2p: {
      dial: async () => 'pool',
      peers: () => [{ peer: 'near', connected: true }, { peer: 'far' }],
      learn: call('learn'),
      connect: call('connect')
    },
    ownerLink: {
      pass: 'same',
      hasSameToken: (_: string, pass: string) => pass === 'same',
      checkInSoon: call('checkIn')
    },
    interpreter: { state: { provider: { table: { leases: {}, gangs: {}, copies: isBusy ? { result: {} } : {} } } } },
    storages: { sentBytes: 0 },
    saved: { sentBytes: 0 }
  }
  const provider = new PoolProvider(parts as unknown as PoolProviderParts, 0, 1000)
  provider.start({
    close: call('close'),
    provider: {
      view: () => ({ settings: { ...SETTINGS, ...settings }, ...view }),
      drain: call('drain'),
      refreshPeople: call('refresh')
    }
  } as unknown as RoleNode)
  t.teardown(async () => await provider.stop())
  const called = async (...names: string[]) =>
    (await Promise.all(names.map(async (name) => (await once(calls, name)) as unknown[]))).flat()
  return { provider, calls, called, clock, nextReport: async () => ((await reports.next()).value as [Report])[0] }
}

test('a pool learns the phase of a provider, and its capabilities unless it withholds a GPU', async (t) => {
  const nccl = { together: ['GPU-0'], withoutNccl: ['GPU-1'] }
  for (const [options, report] of [
    [{}, { phase: 'idle', offer: { units: SETTINGS.units } }],
    [
      { isBusy: true, settings: nccl },
      { phase: 'busy', offer: nccl }
    ],
    [{ settings: { withheld: [{}] } }, { phase: 'idle', offer: undefined }],
    [{ settings: { testing: ['GPU-0'] } }, { phase: 'starting', reason: 'it is testing its GPUs' }],
    [
      { view: { notOffered: 'disk full' }, isBusy: true },
      { phase: 'busy', offer: undefined }
    ],
    [{ view: { draining: true }, isBusy: true }, { phase: 'draining' }],
    [{ view: { draining: true } }, { phase: 'drained' }]
  ] as const)
    t.like(await start(t, options).nextReport(), report)
})

test('a provider takes jobs once it has reached its pool, and reports each lease once', async (t) => {
  const requesters = ['near', 'far'].map((peer) => ({ peer, addrs: [] }))
  const { provider, calls, called, nextReport } = start(t, { reply: { requesters } })
  t.truthy(provider.notOffered)
  t.deepEqual(provider.settings(SETTINGS), SETTINGS)
  t.like(await called('learn', 'connect', 'refresh', 'checkIn'), ['far', 'far'])
  t.is(provider.notOffered, undefined)
  t.deepEqual(provider.warnings, [])
  t.is(provider.settings(SETTINGS).notes?.[POOL_OF_NOTE], 'pool')
  await nextReport()
  for (const event of ['hold:granted', 'lease:granted'])
    calls.emit('event', { event, job: 'job', attempt: 1, peer: 'far' })
  t.deepEqual((await nextReport()).leases, [{ job: 'job', attempt: 1, requester: 'far' }])
  t.is(provider.about.poolOf, 'pool', 'the only peer that may prompt it')
  provider.reportSoon()
  t.deepEqual((await nextReport()).leases, [])
})

test('a provider drains when its pool asks', async (t) => {
  await t.notThrowsAsync(start(t, { reply: { drain: true } }).called('drain'))
})

test('without a pool of its own token, a provider exits after the timeout, unless it still holds a result', async (t) => {
  for (const isBusy of [false, true]) {
    const { provider, called, clock, nextReport } = start(t, { reply: { pass: 'other' }, isBusy })
    await nextReport()
    await nextReport()
    t.regex(provider.warnings.join(), /not joined with the same token/)
    clock.now = 1001
    t.is(await Promise.race([nextReport().then(() => true), called('close', 'emit').then(() => false)]), isBusy)
  }
})

test('a provider that was suspended for longer than the timeout answers its pool at once', async (t) => {
  const { provider, called, clock } = start(t, {})
  await called('refresh')
  clock.now = 1001
  provider.reportSoon()
  t.like(await Promise.race([called('report'), setImmediate([])]), [{ phase: 'idle' }])
})
