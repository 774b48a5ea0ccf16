import test from 'ava'
import type { Message, Signed } from '../../../protocol/messages/messages.ts'
import type { Access } from '../../../protocol/network/members/access.ts'
import { mayReceive, type RoleContext } from './roles.ts'

const PEERS: Record<string, Access> = {
  member: { role: 'member', name: 'anna' },
  "a friend's machine": { role: 'provider', issuer: 'friend' },
  "another's machine": { role: 'provider', issuer: 'member' },
  guest: { role: 'runner', issuer: 'friend' },
  "another's runner": { role: 'runner', issuer: 'member' }
}

const context: RoleContext = {
  self: 'self',
  managed: { id: 'lab', accessOf: (peer) => PEERS[peer], isRemoved: () => false },
  isOwnOrFriend: (peer) => peer === 'friend',
  isGuest: (peer) => peer === 'guest'
}

function sendersOf(body: { type: Message['type']; payment?: object }): string[] {
  return [...Object.keys(PEERS), 'outsider'].filter((from) => mayReceive(context, { from, body } as Signed<Message>))
}

test('only members and guests submit jobs', (t) => {
  for (const type of ['jobOffer', 'poolDemand', 'award'] as const) t.deepEqual(sendersOf({ type }), ['member', 'guest'])
})

test("only members and friends' machines provide", (t) => {
  for (const type of ['bid', 'poolStatus', 'leaseGrant'] as const)
    t.deepEqual(sendersOf({ type }), ['member', "a friend's machine"])
})

test('only members charge money', (t) => {
  for (const type of ['bid', 'leaseGrant'] as const)
    t.deepEqual(sendersOf({ type, payment: { currency: 'USD' } }), ['member'])
})
