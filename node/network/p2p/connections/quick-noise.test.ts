import { generateKeyPair } from '@libp2p/crypto/keys'
import type { MessageStream } from '@libp2p/interface'
import { defaultLogger } from '@libp2p/logger'
import { peerIdFromPrivateKey } from '@libp2p/peer-id'
import { multiaddrConnectionPair } from '@libp2p/utils'
import test from 'ava'
import { quickNoise } from './quick-noise.ts'

async function encrypter() {
  const privateKey = await generateKeyPair('Ed25519')
  const upgrader = { getStreamMuxers: () => new Map() }
  const components = { privateKey, peerId: peerIdFromPrivateKey(privateKey), logger: defaultLogger(), upgrader }
  return quickNoise({})(components as unknown as Parameters<ReturnType<typeof quickNoise>>[0])
}

/** Two ends of an encrypted connection, and the one that carries what the first end sends. */
async function connected(): Promise<{ near: MessageStream; far: MessageStream; line: MessageStream }> {
  const [outbound, inbound] = multiaddrConnectionPair()
  const [near, far] = await Promise.all([
    (await encrypter()).secureOutbound(outbound),
    (await encrypter()).secureInbound(inbound)
  ])
  return { near: near.connection, far: far.connection, line: outbound }
}

const received = async (stream: MessageStream, bytes: number): Promise<string> => {
  const parts: Uint8Array[] = []
  for await (const part of stream) {
    parts.push(part.subarray())
    if (parts.reduce((sum, { length }) => sum + length, 0) >= bytes) break
  }
  return Buffer.concat(parts).toString()
}

test('messages are read whole, at whatever place the line cuts them', async (t) => {
  const { near, far, line } = await connected()
  const send = line.send.bind(line)
  line.send = (data) => {
    for (let at = 0; at < data.byteLength; at++) send(data.subarray(at, at + 1))
    return true
  }
  const all = received(far, 'hello world'.length)
  near.send(Buffer.from('hello '))
  near.send(Buffer.from('world'))
  t.is(await all, 'hello world')
})

test.serial('no error is made to find out that nothing more has come', async (t) => {
  const { near, far } = await connected()
  let errors = 0
  const { RangeError: Original } = globalThis
  t.teardown(() => (globalThis.RangeError = Original))
  globalThis.RangeError = new Proxy(Original, {
    apply: (target, self, args) => {
      errors += 1
      return Reflect.apply(target, self, args) as RangeError
    }
  })
  const all = received(far, 'hello'.length)
  near.send(Buffer.from('hello'))
  t.is(await all, 'hello')
  t.is(errors, 0)
})
