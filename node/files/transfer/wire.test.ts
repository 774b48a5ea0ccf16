import { mock } from 'node:test'
import { streamPair } from '@libp2p/utils'
import test, { type ExecutionContext } from 'ava'
import { sendTransferRequest } from './ask.ts'
import { parseTransferResponse, sendBytes, sendLine, StreamReader, type TransferRequest } from './wire.ts'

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

const ATTEMPT = { job: 'j-0123456789abcdef', attempt: 1 }
const sha256 = 'a'.repeat(64)
const MINUTE_MS = 60_000

/** Sends a request to a node that sends nothing for a while, and then answers. */
async function ask(t: ExecutionContext, request: TransferRequest, silenceMs: number): Promise<number> {
  const [near, far] = await streamPair()
  t.teardown(() => near.abort(new Error('the test is over')))
  mock.timers.enable({ apis: ['setTimeout'] })
  const response = sendTransferRequest({ openStream: async () => near }, 'peer', request, new AbortController().signal)
  response.catch(() => {})
  try {
    await new Promise(setImmediate)
    mock.timers.tick(silenceMs)
  } finally {
    mock.timers.reset()
  }
  if (near.status === 'open') {
    await new StreamReader(far).json()
    await sendLine(far, { ok: true, sizeBytes: 7 })
  }
  return (await response).sizeBytes
}

const SLOW_REQUESTS: TransferRequest[] = [
  { kind: 'dashboard', ...ATTEMPT },
  { kind: 'shell', ...ATTEMPT },
  { kind: 'ssh', ...ATTEMPT },
  { kind: 'upload', ...ATTEMPT, sha256 },
  { kind: 'patch', ...ATTEMPT, sha256 },
  { kind: 'forget', ...ATTEMPT, digests: [] }
]

for (const request of SLOW_REQUESTS)
  test.serial(`a busy node may take minutes to answer ${request.kind}, but not hours`, async (t) => {
    t.is(await ask(t, request, 5 * MINUTE_MS), 7)
    await t.throwsAsync(ask(t, request, 60 * MINUTE_MS), { message: /no data received/ })
  })

test.serial('a request that takes no work fails after a short silence', async (t) => {
  await t.throwsAsync(ask(t, { kind: 'spans', ...ATTEMPT }, MINUTE_MS), { message: 'no data received for 20 s' })
})
