import { streamPair } from '@libp2p/utils'
import test from 'ava'
import { parseTransferResponse, sendBytes, StreamReader } from './wire.ts'

test('short pieces are read without a copy of all that waits behind them', async (t) => {
  const [near, far] = await streamPair()
  await sendBytes(near, new Uint8Array(65_536))
  const reader = new StreamReader(far)
  const first = await reader.exactly(1)
  const second = await reader.exactly(1)
  t.true(first.buffer === second.buffer)
  near.abort(new Error('the test is over'))
})

test('an answer that is not valid is a failure, and long reasons are cut', (t) => {
  const failure = { ok: false, code: 'failed', message: 'no reason given' } as const
  for (const value of [[], {}, { ok: true, sizeBytes: -1 }, { code: 'none', message: 1 }])
    t.deepEqual(parseTransferResponse(value), failure)
  t.is(parseTransferResponse({ ok: true, sizeBytes: 5 }).ok, true)
  const refusal = parseTransferResponse({ ok: false, code: 'busy', message: 'x'.repeat(4000) })
  t.deepEqual(refusal, { ok: false, code: 'busy', message: 'x'.repeat(500) })
})
