import test from 'ava'
import { changeAllowed, servesFriends } from './allowed.ts'

const SELF = 'self'
const ANNA = 'anna'
const BEN = 'ben'

test('a word takes the place of the one before it, and single machines stay beside friends', (t) => {
  t.deepEqual(changeAllowed([SELF, '*'], ['friends'], []), [SELF, 'friends'])
  t.deepEqual(changeAllowed([SELF, 'me', ANNA], ['friends'], []), [SELF, ANNA, 'friends'])
  t.deepEqual(changeAllowed([SELF, 'friends'], [ANNA], []), [SELF, 'friends', ANNA])
  t.deepEqual(changeAllowed([SELF, ANNA], ['*'], []), [SELF, ANNA, '*'])
})

test('who says "me" lets nobody else in, also not those who were let in before', (t) => {
  t.deepEqual(changeAllowed([SELF, ANNA, 'friends'], ['me'], []), ['me'])
  t.deepEqual(changeAllowed([SELF, ANNA], ['me', BEN], []), ['me', BEN])
})

test('without friends only the node itself and single machines are left', (t) => {
  const left = changeAllowed([SELF, ANNA, 'friends'], [], ['friends'])
  t.deepEqual(left, [SELF, ANNA, 'me'])
  t.false(servesFriends(left))
})

test('friends are served unless their owner says otherwise', (t) => {
  for (const allow of [[], [SELF], [ANNA], ['friends'], ['me', 'friends'], ['me', '*']]) t.true(servesFriends(allow))
  for (const allow of [['me'], ['me', ANNA]]) t.false(servesFriends(allow))
})
