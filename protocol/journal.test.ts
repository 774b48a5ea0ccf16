import test from 'ava'
import { decodeRecords, encodeRecords, fold, isDurable } from './journal.ts'

const records = [
  {
    type: 'a',
    bytes: Uint8Array.from([0, 1, 255]),
    nothing: undefined,
    list: [1, undefined, { deep: new Uint8Array(0) }]
  },
  { type: 'b', text: 'ü', odd: { $bytes: 'not bytes', $x: 1 }, none: null },
  { type: 'c', metrics: { loss: NaN, high: Infinity, low: -Infinity, $number: 1 } }
]

test('records are decoded as they were: bytes, undefined, NaN, and keys that look like tags', (t) => {
  t.deepEqual(decodeRecords(encodeRecords(records)), records)
})

test('a newer version is refused with its number, and anything else as no journal line', (t) => {
  t.throws(() => decodeRecords('{"version":2,"records":[]}'), { instanceOf: RangeError, message: /version 2/ })
  for (const line of ['{}', '{"version":1}', '[', '{"version":"1","records":[]}']) {
    t.throws(() => decodeRecords(line), { instanceOf: SyntaxError }, line)
  }
})

test('a fold applies records in order; volatile records are not durable', (t) => {
  const stateMachine = { initial: () => '', apply: (state: string, record: { type: string }) => state + record.type }
  t.is(fold(stateMachine, records), 'abc')
  t.is(fold(stateMachine, records, 'z'), 'zabc')
  t.deepEqual([{ type: 'x' }, { type: 'y', volatile: true as const }].map(isDurable), [true, false])
})
