import test from 'ava'
import { memberOf, withMember } from './json-member.ts'

const set = (json: string, name: string, value: string): string => withMember(Buffer.from(json), name, value).toString()

test('a member changes, and every other byte stays', (t) => {
  const others = '"seed":6687881544318117707, "a" : [1.0,-0,1e400,{"model":"x"}] ,"a":"\\"model\\":\\\\","ü":"😀"'
  t.is(set(`{${others}, "model" : "chat" }`, 'model', '"tiny"'), `{${others}, "model" : "tiny" }`)
  t.is(set(`{"model":"chat",${others}}`, 'model', '"tiny"'), `{"model":"tiny",${others}}`)
  t.is(set(`{${others} }`, 'model', '"tiny"'), `{${others},"model":"tiny" }`)
})

test('a member that is there twice, or with another spelling, changes everywhere', (t) => {
  t.is(set('{"model":"a","n":1,"mod\\u0065l":{"b":[2]}}', 'model', '3'), '{"model":3,"n":1,"mod\\u0065l":3}')
  t.is(memberOf(Buffer.from('{"n":1, "n": {"m": [2, "}"]} }'), 'n')?.toString(), '{"m": [2, "}"]}')
})

test('an empty object gets its first member', (t) => {
  t.is(set(' { } ', 'model', '"tiny"'), ' {"model":"tiny" } ')
  t.is(memberOf(Buffer.from('{}'), 'model'), undefined)
})

test('long texts with quotes and backslashes end where they end', (t) => {
  for (const length of [60, 61, 62, 63, 64, 65, 66, 67, 500]) {
    const text = JSON.stringify({ a: `${'x'.repeat(length)}\\\\","model":"\\`, model: 'chat' })
    t.is(set(text, 'model', '"tiny"'), text.replace(/chat/, 'tiny'))
  }
})
