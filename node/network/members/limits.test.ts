import test from 'ava'
import { wire } from '../../../proto/wire.ts'
import { appoint, historyOf, KEYS, keyOf, listWith, NOW, RECOVERY_KEY } from '../../../protocol/network/members/_lab.ts'
import { evidenceFor } from '../../../protocol/network/members/access.ts'
import { MemberList } from '../../../protocol/network/members/list.ts'
import { MAX_ADMINS, MAX_KEPT_RECORDS, signRecord } from '../../../protocol/network/members/records.ts'
import { MAX_HELLO_BYTES } from './handshake.ts'
import { decodeSync, respond, SYNC_LIMITS } from './sync.ts'

const anna = keyOf('anna')
const ben = keyOf('ben')
/** For a ticket, a pass, and the admissions and removals of two peers and their issuers. */
const HELLO_ROOM_BYTES = 64 * 1024

test('a lab of 1,000 machines with ten years of history fits, and can replace its only admin', (t) => {
  const list = listWith(anna)
  const history = historyOf(anna, { joined: 4000, left: 3000 })
  t.is(list.merge(history).length, 11_000)
  const request = decodeSync(wire.MemberSync.encode({ network: KEYS.id, whole: true }).finish())
  const response = respond(list, request, true)
  t.is(decodeSync(response).have.length, 11_001)
  t.true(response.length < SYNC_LIMITS.maxBytes / 10)

  const charter = appoint(list, [ben])
  t.is(list.roll.members.size, 1001)
  t.is(list.roll.removals.length, 3000)
  const { peer } = keyOf('machine 3999')
  const records = [charter, ...evidenceFor(list.roll, peer)].map(({ bytes }) => bytes)
  t.true(wire.MemberHello.encode({ records }).finish().length < MAX_HELLO_BYTES / 4)
  t.true(new MemberList(KEYS, records).roll.members.has(peer))
})

test('the largest charter fits in a hello, and a larger one cannot be signed', (t) => {
  const admins = Array.from({ length: MAX_ADMINS }, (_, index) => ({ peer: keyOf(`admin ${index}`).peer, since: 1 }))
  const charterWith = (count: number): Uint8Array => {
    const kept = Array.from({ length: count }, (_, index) => index.toString(16).padStart(32, '0'))
    return signRecord({ kind: 'charter', version: 1, madeAt: NOW, admins, kept }, RECOVERY_KEY, KEYS).bytes
  }
  t.true(charterWith(MAX_KEPT_RECORDS).length + HELLO_ROOM_BYTES < MAX_HELLO_BYTES)
  t.throws(() => charterWith(MAX_KEPT_RECORDS + 1), { instanceOf: RangeError })
})
