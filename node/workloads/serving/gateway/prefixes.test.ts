import test from 'ava'
import { digestsOf, Prefixes } from './prefixes.ts'

test('the replica with the longest common beginning is found', (t) => {
  const known = new Prefixes()
  const system = 'You are a helpful assistant. '.repeat(20)
  known.remember(digestsOf(`${system}${'first question '.repeat(40)}`), 'a')
  known.remember(digestsOf(`${system}${'second question '.repeat(40)}`), 'b')
  t.is(known.find(digestsOf(`${system}${'first question '.repeat(40)} and more`)), 'a')
  t.is(known.find(digestsOf(`${system}${'third question '.repeat(40)}`)), 'b', 'the last one with this system prompt')
  t.is(known.find(digestsOf('something else '.repeat(100))), undefined)
  t.is(known.find(digestsOf('short')), undefined)
})
