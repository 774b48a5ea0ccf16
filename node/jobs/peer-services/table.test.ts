import { duplexPair } from 'node:stream'
import test from 'ava'
import * as z from 'zod'
import { TransferError, TransferErrorCode } from '../../files/transfer/errors.ts'
import { type PeerServiceParts, routePeerRequests } from './table.ts'
import { askPeer } from '../peer-requests/request.ts'

const CALLERS = ['owner', 'pool', 'member', 'friend', 'stranger']

function routerWith(changes: object = {}): ReturnType<typeof routePeerRequests> {
  return routePeerRequests({
    isPrivate: true,
    membership: { owner: 'owner' },
    managed: { isNonMember: (peer: string) => peer !== 'member' },
    isOwnOrFriend: (peer: string) => peer === 'friend',
    poolRole: { about: { poolOf: 'pool' } },
    reporter: { isAuthorized: (peer: string) => peer === 'friend' },
    usageReporter: { isAuthorized: (peer: string) => peer === 'member' },
    peerServices: { admit: () => undefined },
    people: { admit: () => undefined },
    invited: { admit: async () => await Promise.reject(new TransferError(TransferErrorCode.refused, 'no')) },
    ...changes
  } as unknown as PeerServiceParts)
}

for (const [key, where, changes, expected] of [
  ['token-check-in', 'any node', {}, CALLERS],
  ['token-prompt', 'a node with a token', {}, ['owner']],
  ['token-prompt', 'a node without a token', { membership: undefined }, []],
  ['pool-report', 'a pool', { poolRole: { about: {}, handleReport: () => {} } }, CALLERS],
  ['pool-report', "a pool's provider", {}, []],
  ['pool-prompt', "a pool's provider", {}, ['pool']],
  ['pool-prompt', 'a node without a pool', { poolRole: undefined }, []],
  ['pool-needed', 'any node', {}, CALLERS],
  ['channel-refund', 'any node', {}, CALLERS],
  ['project', 'any node', {}, CALLERS],
  ['member-name', 'a node of a managed network', {}, ['member', 'friend']],
  ['member-name', 'a node of an open network', { isPrivate: false }, []],
  ['machine-report', 'any node', {}, ['friend']],
  ['network-usage', 'any node', {}, ['member']],
  ['constructor', 'any node', {}, []]
] as const)
  test(`who may call ${key} at ${where}`, async (t) => {
    const route = routerWith(changes)
    const admitted: string[] = []
    for (const caller of CALLERS)
      await route(key, caller).then(
        () => admitted.push(caller),
        (error: TransferError) => t.is(error.code, TransferErrorCode.refused)
      )
    t.deepEqual(admitted, [...expected])
  })

test('only a valid request within its size limit reaches its component, with its true sender', async (t) => {
  const route = routerWith({ tokens: { handleCheckIn: (_: unknown, from: string) => ({ from }) } })
  const service = async (_: string, key: string) => {
    const [near, far] = duplexPair()
    const handle = await route(key, 'stranger')
    handle(far.once('close', () => near.destroy()))
    return near
  }
  const ask = async (body: object): Promise<unknown> =>
    await askPeer({ service }, { peer: 'owner', key: 'token-check-in', body, schema: z.unknown() })
  const checkIn = { token: 'x'.repeat(30_000), name: 'desk', addrs: [] }
  t.deepEqual(await ask(checkIn), { from: 'stranger' })
  await t.throwsAsync(ask({ ...checkIn, token: 'x'.repeat(40_000) }))
  await t.throwsAsync(ask({ ...checkIn, name: 7 }))
})
