import { streamPair } from '@libp2p/utils'
import test from 'ava'
import { createMetrics } from '../../core/events/prometheus.ts'
import { TransferClient } from './client.ts'
import type { LocalResources } from './local.ts'
import { sendBytes, sendLine } from './wire.ts'

test('a requester that stops following a log ends the stream for its provider too', async (t) => {
  const [near, far] = await streamPair()
  const openStream = async () => near
  const network = { self: 'requester', openStream, openBlobStream: openStream }
  const client = new TransferClient(network, {} as LocalResources, createMetrics())
  const closed = new Promise((resolve) => far.addEventListener('close', resolve))
  await sendLine(far, { ok: true, sizeBytes: 0 })
  await sendBytes(far, Buffer.from('\0\0\0\u0004line'))
  for await (const piece of client.followLog('provider', 'j-0123456789abcdef', 1, 0, new AbortController().signal)) {
    t.is(piece.toString(), 'line')
    break
  }
  await closed
})
