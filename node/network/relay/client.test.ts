import type { Stream } from '@libp2p/interface'
import { streamPair } from '@libp2p/utils'
import test from 'ava'
import { sendFrame } from '../p2p/frames.ts'
import { relayJoiner } from './client.ts'
import { COOKIE_BYTES, encodeRelayResponse } from './wire.ts'

test('joining a relay fails if it starts anew before its port has answered', async (t) => {
  // The timers of the client keep no process alive. In a node, sockets do.
  const alive = setInterval(() => {}, 1000)
  t.teardown(() => clearInterval(alive))
  const { signal } = new AbortController()
  let seats = 0
  const openRelayStream = async (): Promise<Stream> => {
    const [near, far] = await streamPair()
    const cookie = Buffer.alloc(COOKIE_BYTES, ++seats)
    await sendFrame(far, encodeRelayResponse({ port: 20_000, cookie }), signal)
    if (seats === 1) await far.close()
    return near
  }
  const silent = { send: () => {}, listen: () => () => {} }
  const relay = { peer: 'relay', address: '127.0.0.1', port: 20_000, rttUs: 0 }
  const join = relayJoiner({ openRelayStream, learn: () => {} }, new Uint8Array())
  await t.throwsAsync(
    join(relay, 'other', silent, () => {}),
    { message: /no UDP response/ }
  )
})
