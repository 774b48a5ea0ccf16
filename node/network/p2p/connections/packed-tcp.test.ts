import { Writable } from 'node:stream'
import { setImmediate } from 'node:timers/promises'
import type { MultiaddrConnection } from '@libp2p/interface'
import test from 'ava'
import { coalesceWrites } from './packed-tcp.ts'

test('the pieces of small messages that are sent at one time go out together, and large ones at once', async (t) => {
  const packets: string[] = []
  const socket = new Writable({
    write(chunk, _encoding, done) {
      packets.push(String(chunk))
      done()
    },
    writev(chunks, done) {
      packets.push(chunks.map(({ chunk }) => String(chunk)).join('+'))
      done()
    }
  })
  // libp2p writes each piece of a message alone.
  const send = (data: Uint8Array): boolean =>
    [...data.subarray(0, 2)].map((byte) => socket.write(String(byte))).every(Boolean)
  const connection = coalesceWrites({ socket, send } as unknown as MultiaddrConnection)
  connection.send(Uint8Array.of(1, 2))
  connection.send(Uint8Array.of(3))
  await setImmediate()
  connection.send(Uint8Array.of(4, 5))
  connection.send(new Uint8Array(20_000).fill(6))
  t.deepEqual(packets, ['1+2+3', '4+5', '6', '6'])
  connection.send(Uint8Array.of(7, 8))
  await setImmediate()
  t.deepEqual(packets.slice(4), ['7+8'])
})
