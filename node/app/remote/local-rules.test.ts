import test from 'ava'
import { onlyToSend } from './local-rules.ts'

test("the setting is sent only if it is stricter than the host's", (t) => {
  t.is(onlyToSend('anyone', '', 'lab'), undefined)
  t.is(onlyToSend('friends', 'mine', 'lab'), undefined)
  t.is(onlyToSend('friends', 'friends', 'lab'), undefined)
  t.is(onlyToSend('mine', 'friends', 'lab'), 'mine')
  t.is(onlyToSend('mine', '', 'lab'), 'mine')
  t.throws(() => onlyToSend('ann', 'bob', 'lab'), { message: /conflicts/ })
})
