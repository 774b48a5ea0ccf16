import test from 'ava'
import { wire } from '../../../proto/wire.ts'
import {
  admit,
  appoint,
  dismiss,
  historyOf,
  KEYS,
  keyOf,
  listWith,
  NOW,
  RECOVERY_KEY
} from '../../../protocol/network/members/_lab.ts'
import { authorityFor, evidenceFor } from '../../../protocol/network/members/access.ts'
import { MemberList } from '../../../protocol/network/members/list.ts'
import { MAX_KEPT_RECORDS, type SignedRecord, signRecord } from '../../../protocol/network/members/records.ts'
import { decodeHello, fitInHello, MAX_HELLO_BYTES } from './handshake.ts'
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

  appoint(list, ben)
  dismiss(list, anna)
  t.is(list.roll.members.size, 1001)
  t.is(list.roll.removals.length, 3000)
  const { peer } = keyOf('machine 3999')
  const records = fitInHello([...evidenceFor(list.roll, peer), ...authorityFor(list.roll, [])])
  t.true(wire.MemberHello.encode({ records }).finish().length < MAX_HELLO_BYTES / 4)
  t.true(new MemberList(KEYS, records).roll.members.has(peer))
})

test('the largest dismissal fits in a hello, and a larger one cannot be signed', (t) => {
  const dismissalWith = (count: number): SignedRecord => {
    const discarded = Array.from({ length: count }, (_, index) => index.toString(16).padStart(32, '0'))
    return signRecord({ kind: 'dismiss', key: anna.peer, madeAt: NOW, kept: [], discarded }, RECOVERY_KEY, KEYS)
  }
  const largest = dismissalWith(MAX_KEPT_RECORDS)
  t.true(largest.bytes.length + HELLO_ROOM_BYTES < MAX_HELLO_BYTES)
  t.is(fitInHello([largest, largest]).length, 1)
  t.throws(() => dismissalWith(MAX_KEPT_RECORDS + 1), { instanceOf: RangeError })
})

test('after more uses of the recovery key than a hello has room for, it still proves a membership', (t) => {
  const list = listWith(anna)
  const admins = Array.from({ length: 60 }, (_, index) => keyOf(`admin ${index}`))
  for (const admin of admins) {
    appoint(list, admin)
    admit(list, admin, keyOf(`guest of ${admin.peer}`).peer, 'guest')
    dismiss(list, admin)
  }
  for (const admin of admins) {
    const { peer } = keyOf(`guest of ${admin.peer}`)
    const records = fitInHello([...evidenceFor(list.roll, peer), ...authorityFor(list.roll, [admin.peer])])
    const hello = decodeHello(wire.MemberHello.encode({ records }).finish())
    t.true(new MemberList(KEYS, hello.records).roll.members.has(peer))
  }
})
